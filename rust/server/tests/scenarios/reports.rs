//! `synced players reports`.

use std::{assert_matches, fs};

use serde_json::Value as Json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    message::{DeviceKey, Refusal},
    player_report::ReportOutcome,
};

use crate::{
    operating::ask,
    support::{
        STOP_TIME_MAX, folder,
        joining::{ann, join},
        serve, stop,
    },
};

/// Lets one player report another.
pub(crate) fn make_report(invitation: &str) {
    let [mut reporter, reported] = [1, 2].map(|key| {
        let device = Some(DeviceKey([key; 16]));
        join(invitation, SessionConfig { device, ..ann() }).unwrap()
    });
    let outcome = reporter
        .channel()
        .report_player(reported.player(), "Rude\x1b[2J");
    reporter.flush();
    assert_eq!(
        outcome.recv_timeout(STOP_TIME_MAX),
        Ok(ReportOutcome::Stored)
    );
    for bot in [reporter, reported] {
        bot.leave().unwrap();
    }
}

#[test]
fn a_report_outlasts_a_restore_and_a_deletion_of_data_and_leads_to_a_ban() {
    let folder = folder("reports");
    let attempt = |command: &str| ask(&folder, &Vec::from_iter(command.split(' ')));
    let run = |command: &str| {
        let (text, code) = attempt(command);
        assert_eq!(code, Some(0), "{command}: {text}");
        text
    };
    fs::write(folder.join("server.toml"), "trust_localhost = false").unwrap();
    let start = |world| serve(&folder, &["--config", "server.toml", "--world-dir", world]);
    let server = start("world");
    make_report(server.invitation());
    let listed = run("players reports");
    assert!(
        listed.contains("room default") && listed.contains(r"Rude\u{1b}"),
        "{listed}"
    );
    run("rooms backup saved --authority keys");
    stop(server);
    run("rooms restore saved --authority keys --world-dir restored");
    let server = start("restored");
    assert_eq!(run("players reports"), listed);

    let id = listed.split(' ').nth(1).unwrap();
    let shown: Json = run(&format!("players reports show {id}")).parse().unwrap();
    let [reporter, reported] =
        ["reporter", "reported"].map(|party| shown["report"][party]["identity"].as_str().unwrap());
    assert!(listed.contains(reporter) && listed.contains(reported));
    assert!(!run(&format!("players export-data {reported}")).contains(id));
    assert!(run(&format!("players delete-data {reported}")).contains(id));
    assert!(!run(&format!("players delete-data {reporter}")).contains(id));
    let remaining = run("players reports");
    assert!(!remaining.contains(reporter) && remaining.contains(reported));
    assert!(
        attempt(&format!("players reports voice {id} file"))
            .0
            .contains("voice_in_reports")
    );

    run(&format!("players reports ban {id} 1h --reason Enough"));
    assert!(run("players reports").contains("banned"));
    run(&format!("players reports dismiss {id}"));
    assert_ne!(attempt(&format!("players reports dismiss {id}")).1, Some(0));
    assert!(run("players reports").contains("no reports"));
    assert_matches!(
        join(server.invitation(), ann()).err(),
        Some(EndReason::Refused(Refusal::Removed { minutes: 1.., .. }))
    );
    stop(server);
}
