//! Servers that require signed tokens.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    path::Path,
    sync::Arc,
    thread,
};

use rustls::{
    ServerConfig, ServerConnection, Stream,
    pki_types::{PrivateKeyDer, pem::PemObject as _},
};
use serde_json::Value;
use synced_client::event::EndReason;
use synced_protocol::message::{Refusal, TokenFault};
use synced_transport::crypto_provider;

use crate::support::{
    error_text, folder,
    joining::{join, with_token},
    log, run, serve_by, stop, synced,
};

/// A key set with tokens that expire in 2100.
const KEYS: &str = include_str!("../../src/auth/signed_by_others.json");

/// Runs `synced token player`, and returns the token.
pub(crate) fn token(folder: &Path, arguments: &[&str]) -> String {
    let output = run(synced(folder, &["token", "player"]).args(arguments));
    assert!(output.status.success(), "{}", error_text(&output));
    String::from_utf8(output.stdout)
        .unwrap()
        .trim_end()
        .to_owned()
}

fn refused(fault: TokenFault) -> Option<EndReason> {
    Some(EndReason::Refused(Refusal::Token(fault)))
}

#[test]
fn only_tokens_signed_by_the_servers_key_are_accepted() {
    let folder = folder("a_token_of_the_developer");
    let anna = token(&folder, &["--player", "anna", "--role", "admin,referee"]);
    let for_lobby = token(&folder, &["--player", "ben", "--audience", "lobby"]);
    let stranger = token(&folder, &["--player", "anna", "--keys", "others"]);
    let mut command = synced(
        &folder,
        &["serve", "--game", "cups", "--listen", "127.0.0.1:0"],
    );
    command.args(["--tokens", "synced-tokens/public.pem"]);
    let server = serve_by(&mut command);
    for (token, end) in [
        ("", refused(TokenFault::Missing)),
        (&stranger, refused(TokenFault::Invalid)),
        (&for_lobby, refused(TokenFault::OtherSession)),
        (&anna, None),
    ] {
        assert_eq!(join(server.invitation(), with_token(token)).err(), end);
    }
    stop(server);
    let log = log(&folder);
    for part in [
        "requires a signed token",
        "remote=127.0.0.1:",
        "account=\"anna\"",
    ] {
        assert!(log.contains(part), "{part}: {log}");
    }
    assert!(!log.contains(&anna), "a token is a secret");
}

#[test]
fn keys_are_fetched_from_a_url_while_the_first_player_waits() {
    let folder = folder("keys_are_fetched");
    let port = serve_keys(&folder);
    let address = format!("https://localhost:{port}/keys.json");
    let mut command = synced(
        &folder,
        &["serve", "--game", "cups", "--listen", "127.0.0.1:0"],
    );
    command
        .args(["--tokens", &address])
        .env("SSL_CERT_FILE", folder.join("roots.pem"));
    let server = serve_by(&mut command);
    let keys: Value = serde_json::from_str(KEYS).unwrap();
    let _player = join(
        server.invitation(),
        with_token(keys["tokens"]["RS256"].as_str().unwrap()),
    )
    .unwrap();
    stop(server);
}

#[test]
fn a_server_without_tokens_warns_unless_it_listens_on_loopback() {
    let folder = folder("a_server_for_everybody");
    for (listen, message) in [("0.0.0.0:0", true), ("127.0.0.1:0", false)] {
        let mut command = synced(&folder, &["serve", "--game", "cups", "--listen", listen]);
        stop(serve_by(&mut command));
        let log = log(&folder);
        assert_eq!(log.contains("can join under any name"), message, "{log}");
    }
}

#[test]
fn a_server_without_its_keys_does_not_start() {
    let folder = folder("a_server_without_its_keys");
    token(&folder, &["--player", "anna"]);
    for (keys, reason) in [
        ("nowhere.pem", "synced token"),
        ("synced-tokens/private.pem", "found a private key"),
        ("http://example.org/keys", "https://"),
    ] {
        let arguments = [
            "serve",
            "--game",
            "cups",
            "--listen",
            "127.0.0.1:0",
            "--tokens",
            keys,
        ];
        let output = run(&mut synced(&folder, &arguments));
        let text = error_text(&output);
        assert!(!output.status.success() && text.contains(keys), "{text}");
        assert!(text.contains(reason), "{text}");
    }
}

/// Serves one HTTPS request, with a certificate that is written to `roots.pem` in `folder`. Returns
/// the port.
fn serve_keys(folder: &Path) -> u16 {
    let certificate = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    fs::write(folder.join("roots.pem"), certificate.cert.pem()).unwrap();
    let key = PrivateKeyDer::from_pem_slice(certificate.signing_key.serialize_pem().as_bytes());
    let config = ServerConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.cert.der().clone()], key.unwrap())
        .unwrap();
    let listener = TcpListener::bind("localhost:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        let (mut socket, _) = listener.accept().unwrap();
        let mut connection = ServerConnection::new(Arc::new(config)).unwrap();
        let mut stream = Stream::new(&mut connection, &mut socket);
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            let mut byte = [0];
            stream.read_exact(&mut byte).unwrap();
            request.extend(byte);
        }
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", KEYS.len());
        stream.write_all(head.as_bytes()).unwrap();
        stream.write_all(KEYS.as_bytes()).unwrap();
        stream.flush().unwrap();
    });
    port
}
