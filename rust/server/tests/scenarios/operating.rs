//! Admin commands for a standalone server.

use std::{
    assert_matches, fs,
    net::{Ipv4Addr, UdpSocket},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

use jiff::{SignedDuration, Timestamp};
use synced_client::event::EndReason;
use synced_harness::attack::{Attacker, Ending, Target};
use synced_protocol::{link::CloseCode, message::Refusal};
use synced_transport::cluster::AUTHORITY_FILE;
use tokio::task::spawn_blocking;

use crate::{
    support::{
        error_text, folder,
        joining::{ann, join, with_token},
        run, serve, serve_by, stop, synced,
    },
    tokens::token,
};

/// Runs a command, and returns its output and exit code.
pub(crate) fn ask(folder: &Path, arguments: &[&str]) -> (String, Option<i32>) {
    let output = run(&mut synced(folder, arguments));
    let text = String::from_utf8(output.stdout.clone()).unwrap() + &error_text(&output);
    (text, output.status.code())
}

#[test]
fn a_ban_reports_its_reason_and_survives_a_restart_until_lifted() {
    let folder = folder("a_removed_player");
    let anna = token(&folder, &["--player", "anna", "--role", "guest"]);
    let flags = [
        "--tokens",
        "synced-tokens/public.pem",
        "--world-dir",
        "world",
    ];
    let server = serve(&folder, &flags);
    let mut player = join(server.invitation(), with_token(&anna)).unwrap();
    let (status, code) = ask(&folder, &["status", "--players"]);
    assert!(
        status.contains("players: 1;") && status.contains("1       anna  127.0.0.1  guest"),
        "{status}"
    );
    assert_eq!(code, Some(0));

    let kick = [
        "players", "kick", "anna", "--ban", "30m", "--reason", "Be kind.",
    ];
    let before = Timestamp::now();
    let (text, _) = ask(&folder, &kick);
    let end = text.strip_prefix("kicked and banned: player 1 (anna)\nbanned until ");
    let end: Timestamp = end.unwrap().trim().parse().unwrap();
    let start = end - SignedDuration::from_mins(30);
    assert!((before.as_second()..=Timestamp::now().as_second()).contains(&start.as_second()));
    let removed = || {
        EndReason::Refused(Refusal::Removed {
            reason: "Be kind.".to_owned(),
            minutes: 30,
        })
    };
    assert_eq!(player.wait_for_end(), Ok(removed()));
    stop(server);

    let server = serve(&folder, &flags);
    assert_eq!(
        join(server.invitation(), with_token(&anna)).err(),
        Some(removed())
    );
    let (status, _) = ask(&folder, &["status"]);
    let row = status
        .lines()
        .find(|line| line.starts_with("anna"))
        .unwrap();
    let row = Vec::from_iter(row.split_whitespace());
    assert_matches!(row[..], ["anna", "30", _, "account", "all", "Be", "kind."]);
    let (shorter, _) = ask(
        &folder,
        &["players", "kick", "--account", "anna", "--ban", "1m"],
    );
    assert!(shorter.starts_with("nothing has changed"), "{shorter}");
    assert!(ask(&folder, &["players", "bans"]).0.contains(row[2]));
    ask(&folder, &["players", "unban", row[2]]);
    let _player = join(server.invitation(), with_token(&anna)).unwrap();
    stop(server);
}

/// An honest client hangs up by itself.
#[test]
fn the_server_closes_the_connection_of_a_kicked_player() {
    let folder = folder("a_kick_closes");
    let server = serve(&folder, &[]);
    let target = Target {
        server: server.address(),
        certificate: folder.join("synced-data").join(AUTHORITY_FILE),
        game: ann().game,
    };
    let attacker = Attacker::new(Ipv4Addr::LOCALHOST, &target).unwrap();
    let ending = attacker.block_on(async {
        let mut mallory = attacker.join("Mallory").await?;
        let kick = spawn_blocking(move || ask(&folder, &["players", "kick", "Mallory"]));
        assert_eq!(kick.await.unwrap().1, Some(0));
        mallory.raw().ending().await
    });
    assert_eq!(ending, Ok(Ending::CutOff(CloseCode::Refused)));
    stop(server);
}

#[test]
#[cfg(target_os = "linux")]
fn an_admin_command_waits_for_a_stalled_server() {
    let folder = folder("a_stalled_server");
    let mut server = serve(&folder, &[]);
    server.freeze().unwrap();
    let resume = std::thread::spawn(move || {
        std::thread::sleep(3 * synced_transport::limits::PEER_IDLE_TIMEOUT);
        server.unfreeze().unwrap();
        server
    });
    let (text, code) = ask(&folder, &["status"]);
    let server = resume.join().unwrap();
    assert_eq!(code, Some(0), "{text}");
    stop(server);
}

#[test]
fn failed_admin_commands_explain_the_reason() {
    let folder = folder("who_cannot_be_removed");
    let (text, code) = ask(&folder, &["players", "kick", "anna"]);
    assert!(text.contains("synced cluster init"), "{text}");
    assert_eq!(code, Some(3));
    let server = serve(&folder, &[]);
    let _player = join(server.invitation(), ann()).unwrap();
    for (arguments, reason) in [
        (
            &["players", "kick", "Ben"][..],
            "Ben is not in the default room",
        ),
        (
            &["players", "kick", "--address", "192.0.2.1"],
            "no player in any room",
        ),
        (
            &["players", "kick", "Ann", "--ban", "1h"],
            "kick the player instead",
        ),
        (
            &["players", "kick", "--account", "ann"],
            "requires no tokens",
        ),
        (&["players", "unban", "Ann"], "is not banned"),
        (
            &["players", "unban", "Ann", "--room", "default"],
            "has no bans",
        ),
    ] {
        let (text, code) = ask(&folder, arguments);
        assert!(text.contains(reason), "{text}");
        assert_eq!(code, Some(9));
    }
    assert_eq!(ask(&folder, &["players", "kick", "1"]).1, Some(0));
    stop(server);
    let (text, code) = ask(&folder, &["status"]);
    assert!(text.contains("is not running"), "{text}");
    assert_eq!(code, Some(8));
}

#[test]
#[cfg(target_os = "linux")]
fn the_status_of_a_server_that_cannot_write_its_world_is_an_error_with_the_reason() {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};

    let folder = folder("a_full_disk");
    let serve = [
        "serve",
        "--game",
        "cups",
        "--listen",
        "127.0.0.1:0",
        "--world-dir",
        "world",
    ];
    // With SIGXFSZ ignored, a write beyond the file size limit fails as on a full disk. The
    // limit would also apply to the log file.
    let shell = ["sh", "-c", "trap '' XFSZ; exec \"$@\" 2>/dev/null", "sh"];
    let server = serve_by(&mut crate::support::wrapped(
        &shell,
        &synced(&folder, &serve),
    ));
    let _player = join(server.invitation(), ann()).unwrap();
    assert_eq!(ask(&folder, &["status"]).1, Some(0));
    let nothing = Rlimit {
        current: Some(0),
        maximum: Some(0),
    };
    let process = Pid::from_raw(server.process_id().cast_signed()).unwrap();
    prlimit(Some(process), Resource::Fsize, nothing).unwrap();
    ask(&folder, &["players", "kick", "1"]);
    let mut answers = (0..500).map(|_| {
        std::thread::sleep(std::time::Duration::from_millis(20));
        ask(&folder, &["status"])
    });
    let (text, code) = answers.find(|(_, code)| *code != Some(0)).unwrap();
    assert!(
        text.contains("File too large") && text.contains("restart"),
        "{text}"
    );
    assert_eq!(code, Some(7));
    let (json, code) = ask(&folder, &["status", "--json"]);
    assert!(json.contains("\"failure\"") && code == Some(7), "{json}");
}

#[test]
fn admin_requests_need_the_private_credentials_of_the_current_run() {
    let folder = folder("admin_credentials");
    let file = folder.join("synced-data/operator");
    let earlier_run = serve(&folder, &[]);
    let earlier = fs::read_to_string(&file).unwrap();
    stop(earlier_run);

    let server = serve(&folder, &[]);
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o077, 0);
    let current = fs::read_to_string(&file).unwrap();
    let (address, _) = current.split_once('\n').unwrap();
    assert!(address.starts_with("127.0.0.1:"), "{address}");
    assert!(UdpSocket::bind(address).is_err(), "the endpoint uses UDP");
    let _player = join(server.invitation(), ann()).unwrap();

    let (_, stale_credentials) = earlier.split_once('\n').unwrap();
    fs::create_dir(folder.join("stranger")).unwrap();
    fs::write(
        folder.join("stranger/operator"),
        format!("{address}\n{stale_credentials}"),
    )
    .unwrap();
    let (text, code) = ask(
        &folder,
        &["players", "kick", "1", "--directory", "stranger"],
    );
    assert_eq!(code, Some(8), "{text}");
    let (text, code) = ask(&folder, &["status"]);
    assert!(code == Some(0) && text.contains("players: 1;"), "{text}");
    stop(server);
}

#[test]
fn restore_rejects_invalid_backups_and_existing_worlds() {
    let folder = folder("a_file_that_is_no_backup");
    fs::write(folder.join("backup"), "{}").unwrap();
    let restore = ["rooms", "restore", "backup", "--world-dir", "world"];
    let (text, code) = ask(&folder, &restore);
    assert!(text.contains("missing field `game`"), "{text}");
    assert_eq!(code, Some(7));
    for parts in ["", "\"0g\""] {
        let damaged = format!("{{\"game\": \"g\", \"log_index\": 1, \"parts\": [{parts}]}}");
        fs::write(folder.join("backup"), damaged).unwrap();
        let (text, code) = ask(&folder, &restore);
        assert!(text.contains("not a complete backup"), "{text}");
        assert_eq!(code, Some(7));
    }
    let server = serve(&folder, &["--world-dir", "world"]);
    assert_eq!(ask(&folder, &["rooms", "backup", "backup"]).1, Some(0));
    stop(server);
    assert_eq!(ask(&folder, &restore).1, Some(7));
}
