//! `synced serve` from its start to its stop, with a player.

use std::{fs, net::UdpSocket, path::Path};

use rustix::process::Signal;
use serde_json::Value;
use synced_client::event::EndReason;
use synced_protocol::{
    link::{CloseCode, CloseReason},
    message::{Game, Refusal},
};
use synced_transport::{CERTIFICATE_FILE, KEY_FILE, ServerIdentity};

use crate::support::{
    Server, error_text, folder,
    joining::{ann, join, with_version},
    run, synced,
};

fn stats(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

#[test]
fn a_player_joins_by_the_invitation_and_learns_when_the_server_stops() {
    let folder = folder("a_player_joins");
    let server = Server::start(&folder, &["--stats-file", "stats.json"]);
    let mut player = join(&server.invitation, ann()).unwrap();
    server.stop();
    let stopping = CloseReason::ByPeer(CloseCode::ServerStopping);
    assert_eq!(player.wait_for_end(), Ok(EndReason::Closed(stopping)));
    let stats = stats(&folder.join("stats.json"));
    assert_eq!(stats["server"]["counters"]["players_joined"], 1);
    assert!(stats["server"]["log_index"].as_u64() >= Some(1));
    assert_eq!(stats["server"]["digest"].as_str().unwrap().len(), 16);
    assert!(stats["leader"]["count"].as_u64() >= Some(1));
    assert!(stats["transport"]["bytes_received"].as_u64() > Some(0));
    assert!(stats["uptime_s"].as_f64() > Some(0.0));
}

#[test]
fn players_must_match_the_configured_game() {
    let folder = folder("the_game_given");
    let server = Server::start(&folder, &["--game-version", "2"]);
    let end = join(&server.invitation, with_version("1")).err();
    let game = |version: &str| Game {
        name: "cups".to_owned(),
        version: version.to_owned(),
    };
    let refusal = Refusal::Game {
        server: game("2"),
        client: game("1"),
    };
    assert_eq!(end, Some(EndReason::Refused(refusal)));
    server.stop();
}

#[test]
fn sigterm_and_sigint_stop_the_server_gracefully() {
    let folder = folder("either_signal");
    for signal in [Signal::TERM, Signal::INT] {
        let server = Server::start(&folder, &[]);
        server.signal(signal);
        assert_eq!(server.wait(), (Some(0), String::new()));
    }
}

#[test]
fn the_invitation_contains_the_address_and_a_stable_fingerprint() {
    let folder = folder("the_invitation");
    let first = Server::start(&folder, &[]);
    let expected = format!("synced://{}#sha256={}", first.address, first.fingerprint);
    assert_eq!(first.invitation, expected);
    let fingerprint = first.fingerprint.clone();
    first.stop();
    let second = Server::start(&folder, &["--public-host", "play.example.org"]);
    assert_eq!(second.fingerprint, fingerprint);
    assert!(second.invitation.starts_with("synced://play.example.org:"));
    second.stop();
    assert!(folder.join("synced-data").is_dir());
}

#[test]
fn a_wildcard_listen_address_is_not_used_in_the_invitation() {
    let folder = folder("who_listens_everywhere");
    let server = Server::start(&folder, &["--listen", "0.0.0.0:0"]);
    assert!(server.address.starts_with("0.0.0.0:"));
    assert!(
        !server.invitation.contains("0.0.0.0"),
        "{}",
        server.invitation
    );
    server.stop();
}

#[test]
fn the_default_address_accepts_ipv4_and_ipv6() {
    let folder = folder("the_default_address");
    let defaults = run(&mut synced(&folder, &["serve", "--print-default"])).stdout;
    let free_port = String::from_utf8(defaults).unwrap().replace(":4870", ":0");
    fs::write(folder.join("synced.toml"), free_port).unwrap();
    let arguments = ["serve", "--game", "cups", "--config", "synced.toml"];
    let server = Server::listening(synced(&folder, &arguments));
    let (_, port) = server.address.rsplit_once(':').unwrap();
    let has_ipv6 = UdpSocket::bind("[::1]:0").is_ok();
    for host in ["127.0.0.1"].into_iter().chain(has_ipv6.then_some("[::1]")) {
        let url = format!("synced://{host}:{port}#sha256={}", server.fingerprint);
        assert_eq!(join(&url, ann()).err(), None, "{host}");
    }
    server.stop();
}

#[test]
fn statistics_exist_from_startup_and_leave_no_temporary_file() {
    let folder = folder("statistics_are_there");
    let server = Server::start(&folder, &["--stats-file", "stats.json"]);
    assert_eq!(stats(&folder.join("stats.json"))["server"]["players"], 0);
    server.stop();
    let names = fs::read_dir(&folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    let mut names: Vec<_> = names.collect();
    names.sort();
    assert_eq!(names, ["stats.json", "synced-data"]);
}

#[test]
fn a_world_folder_refuses_a_second_server_and_a_different_game() {
    let folder = folder("a_world_is_kept");
    let first = Server::start(&folder, &["--world-dir", "world"]);
    let fails = |arguments: &[&str]| {
        let basic = ["serve", "--listen", "127.0.0.1:0", "--world-dir", "world"];
        let output = run(synced(&folder, &basic).args(arguments));
        assert_eq!(output.status.code(), Some(7));
        error_text(&output)
    };
    let in_use = fails(&["--game", "cups"]);
    assert!(in_use.contains("another process uses world"), "{in_use}");
    first.stop();
    let other_game = fails(&["--game", "plates"]);
    for part in ["cups", "plates", "world_dir"] {
        assert!(other_game.contains(part), "{other_game}");
    }
    Server::start(&folder, &["--world-dir", "world"]).stop();
}

#[test]
fn a_renewed_certificate_is_presented_without_a_restart() {
    let folder = folder("a_renewed_certificate");
    let [old, new] = ["old", "new"].map(|name| folder.join(name));
    let fingerprint = ServerIdentity::load_or_create(&new).unwrap().fingerprint();
    ServerIdentity::load_or_create(&old).unwrap();
    let install = |from: &Path| {
        for file in [CERTIFICATE_FILE, KEY_FILE] {
            fs::copy(from.join(file), folder.join(file)).unwrap();
        }
    };
    install(&old);
    let settings =
        format!("certificate_file = \"{CERTIFICATE_FILE}\"\nkey_file = \"{KEY_FILE}\"\n");
    fs::write(folder.join("server.toml"), settings).unwrap();
    let server = Server::start(&folder, &["--config", "server.toml"]);
    let mut player = join(&server.invitation, ann()).unwrap();

    install(&new);
    server.signal(Signal::HUP);
    let renewed = format!("synced://{}#sha256={fingerprint}", server.address);
    // The server rejects this game version, which proves that the TLS handshake succeeded.
    while !matches!(
        join(&renewed, with_version("other")),
        Err(EndReason::Refused(_))
    ) {}
    server.stop();
    let stopping = CloseReason::ByPeer(CloseCode::ServerStopping);
    assert_eq!(
        player.wait_for_end(),
        Ok(EndReason::Closed(stopping)),
        "the player stayed"
    );
}
