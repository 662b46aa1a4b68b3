//! `synced serve` from its start to its stop, with a player.

use std::{fs, net::UdpSocket, path::Path};

use serde_json::Value;
use synced_client::event::EndReason;
use synced_harness::{bot::Bot, process::Signal};
use synced_protocol::{
    link::{CloseCode, CloseReason},
    message::{Game, Refusal},
};
use synced_transport::cluster::{
    AUTHORITY_FILE, AUTHORITY_KEY_FILE, CertificateFiles, Credentials,
};
use synced_transport::{CERTIFICATE_FILE, ClientEndpointConfig, KEY_FILE, ServerIdentity, Trust};

use crate::support::{
    STOP_TIME_MAX, announcements, error_text, folder,
    joining::{ann, join, with_version},
    run, serve, serve_by, stop, synced,
};

fn stats(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).unwrap()).unwrap()
}

#[test]
fn a_player_joins_by_the_invitation_and_learns_when_the_server_stops() {
    let folder = folder("a_player_joins");
    // With a disk, the hello is not answered in its own batch, which `leader` measures.
    let server = serve(
        &folder,
        &["--stats-file", "stats.json", "--temporary-world"],
    );
    let mut player = join(server.invitation(), ann()).unwrap();
    stop(server);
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
    let server = serve(&folder, &["--game-version", "2"]);
    let end = join(server.invitation(), with_version("1")).err();
    let game = |version: &str| Game {
        name: "cups".to_owned(),
        version: version.to_owned(),
    };
    let refusal = Refusal::Game {
        server: game("2"),
        client: game("1"),
    };
    assert_eq!(end, Some(EndReason::Refused(refusal)));
    stop(server);
}

#[test]
fn sigterm_and_sigint_stop_the_server_gracefully() {
    let folder = folder("either_signal");
    for signal in [Signal::TERM, Signal::INT] {
        let mut server = serve(&folder, &[]);
        server.process().signal(signal).unwrap();
        let status = server.process().wait(STOP_TIME_MAX).unwrap();
        assert_eq!(status.code(), Some(0));
        assert_eq!(announcements(&mut server), ["listening", "invite"]);
    }
}

#[test]
fn the_invitation_contains_the_address_and_a_stable_fingerprint() {
    let folder = folder("the_invitation");
    let first = serve(&folder, &[]);
    let expected = format!(
        "synced://{}#sha256={}",
        first.address(),
        first.fingerprint()
    );
    assert_eq!(first.invitation(), expected);
    let fingerprint = first.fingerprint().to_owned();
    stop(first);
    let second = serve(&folder, &["--public-host", "play.example.org"]);
    assert_eq!(second.fingerprint(), fingerprint);
    assert!(
        second
            .invitation()
            .starts_with("synced://play.example.org:")
    );
    stop(second);
    assert!(folder.join("synced-data").is_dir());
}

#[test]
fn a_wildcard_listen_address_is_not_used_in_the_invitation() {
    let folder = folder("who_listens_everywhere");
    let server = serve(&folder, &["--listen", "0.0.0.0:0"]);
    assert_eq!(server.address().ip().to_string(), "0.0.0.0");
    assert!(
        !server.invitation().contains("0.0.0.0"),
        "{}",
        server.invitation()
    );
    stop(server);
}

#[test]
fn the_default_address_accepts_ipv4_and_ipv6() {
    let folder = folder("the_default_address");
    let defaults = run(&mut synced(&folder, &["serve", "--print-default"])).stdout;
    let free_port = String::from_utf8(defaults).unwrap().replace(":4870", ":0");
    fs::write(folder.join("synced.toml"), free_port).unwrap();
    let arguments = ["serve", "--game", "cups", "--config", "synced.toml"];
    let server = serve_by(&mut synced(&folder, &arguments));
    let port = server.address().port();
    let has_ipv6 = UdpSocket::bind("[::1]:0").is_ok();
    for host in ["127.0.0.1"].into_iter().chain(has_ipv6.then_some("[::1]")) {
        let url = format!("synced://{host}:{port}#sha256={}", server.fingerprint());
        assert_eq!(join(&url, ann()).err(), None, "{host}");
    }
    stop(server);
}

#[test]
fn statistics_exist_from_startup_and_leave_no_temporary_file() {
    let folder = folder("statistics_are_there");
    let server = serve(&folder, &["--stats-file", "stats.json"]);
    assert_eq!(stats(&folder.join("stats.json"))["server"]["players"], 0);
    stop(server);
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
    let first = serve(&folder, &["--world-dir", "world"]);
    let fails = |arguments: &[&str]| {
        let basic = ["serve", "--listen", "127.0.0.1:0", "--world-dir", "world"];
        let output = run(synced(&folder, &basic).args(arguments));
        assert_eq!(output.status.code(), Some(7));
        error_text(&output)
    };
    fs::create_dir(folder.join("copy")).unwrap();
    for key in [AUTHORITY_FILE, AUTHORITY_KEY_FILE] {
        let [from, to] = ["synced-data", "copy"].map(|data| folder.join(data).join(key));
        fs::copy(from, to).unwrap();
    }
    let in_use = fails(&["--game", "cups", "--data-dir", "copy"]);
    assert!(in_use.contains("another process uses world"), "{in_use}");
    stop(first);
    let other_game = fails(&["--game", "plates"]);
    for part in ["cups", "plates", "world_dir"] {
        assert!(other_game.contains(part), "{other_game}");
    }
    stop(serve(&folder, &["--world-dir", "world"]));
}

#[test]
fn a_renewed_certificate_is_presented_without_a_restart() {
    let folder = folder("a_renewed_certificate");
    let [old, new] = ["old", "new"].map(|name| folder.join(name));
    ServerIdentity::load_or_create(&new).unwrap();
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
    let mut server = serve(&folder, &["--config", "server.toml"]);
    let mut player = join(server.invitation(), ann()).unwrap();

    install(&new);
    server.process().signal(Signal::HUP).unwrap();
    server
        .wait_for_log("the public certificate was replaced")
        .unwrap();
    let endpoint = ClientEndpointConfig {
        trust: Trust::Roots(new.join(CERTIFICATE_FILE)),
        ..ClientEndpointConfig::new(server.address().to_string().parse().unwrap())
    };
    Bot::start_with(endpoint, None, ann())
        .unwrap()
        .joined()
        .unwrap();
    stop(server);
    let stopping = CloseReason::ByPeer(CloseCode::ServerStopping);
    assert_eq!(
        player.wait_for_end(),
        Ok(EndReason::Closed(stopping)),
        "the player stayed"
    );
}

#[test]
fn the_certificate_for_commands_outlasts_any_correction_of_the_clock() {
    let folder = folder("lasting_operator");
    let server = serve(&folder, &["--data-dir", "data"]);
    let files = CertificateFiles {
        certificate: "operator",
        key: "operator",
    };
    let operator = Credentials::load(&folder.join("data"), files).unwrap();
    let in_a_century =
        std::time::SystemTime::now() + std::time::Duration::from_secs(100 * 365 * 86_400);
    assert!(
        operator
            .identity()
            .expiry()
            .is_none_or(|at| at > in_a_century)
    );
    stop(server);
}
