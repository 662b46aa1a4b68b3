//! The load test, which runs if no subcommand is given.

use std::{path::Path, process::Command};

use synced_harness::server::{ServerOptions, SyncedServer};

use crate::support::{Printout, error_text, folder, succeeds, synced_bench};

const PLAYERS: &str = "all players";
const SERVERS: &str = "all servers";

/// The default flags: three servers, five players in two processes, two seconds.
const SMALL: [[&str; 2]; 7] = [
    ["--servers", "3"],
    ["--players", "5"],
    ["--processes", "2"],
    ["--confirmed-hz", "10"],
    ["--live-hz", "10"],
    ["--seconds", "2"],
    ["--bytes", "1024"],
];

/// Returns a `synced-bench` command with `flags`, plus the flags of [`SMALL`] that they do not
/// override.
fn bench(folder: &Path, flags: &[[&str; 2]]) -> Command {
    let is_given = |flag: &str| flags.iter().any(|[given, _]| *given == flag);
    let rest = SMALL.iter().filter(|[flag, _]| !is_given(flag));
    let mut command = synced_bench(folder);
    command.args(rest.chain(flags).flatten());
    command
}

fn start_server(folder: &Path, players_max: u32) -> SyncedServer {
    let options = ServerOptions::new("cups", "").set("players_max", players_max);
    SyncedServer::start(folder, &options).unwrap()
}

#[test]
fn every_stage_is_measured_and_every_write_arrives_in_order() {
    let folder = folder("a_crowd_is_measured");
    let printed = Printout::of(&mut bench(&folder, &[["--seconds", "4"]]));
    let count = |subject| printed.value(subject, "count");
    assert_eq!(printed.value(PLAYERS, "finished"), 5.0);
    for none in [
        "rejected",
        "undecided",
        "out of order",
        "unseen",
        "reconnects",
    ] {
        assert_eq!(printed.value("errors", none), 0.0, "{none}");
    }
    let seen = count("confirmed");
    assert!(seen > 0.0 && count("live") > 0.0 && count("own") > 0.0);
    for stage in ["order", "commit", "apply"] {
        assert_eq!(count(stage), seen, "{stage}");
    }
    assert_eq!(count(SERVERS), 3.0);
    for stage in ["leader's batch", "replication", "propagation"] {
        assert!(count(stage) > 0.0, "{stage}");
    }
    assert_eq!(printed.failure, None);
    traffic_adds_up(&printed);
    memory_is_reported(&printed);
    assert_eq!(folder.read_dir().unwrap().count(), 0, "files were left");
}

#[test]
fn both_quorums_are_measured_in_one_run() {
    let flags = [["--servers", "1"], ["--seconds", "1"]];
    let mut command = bench(&folder("both_quorums"), &flags);
    let printed = Printout::of(command.arg("--both-quorums"));
    let mean = |subject| printed.value(subject, "mean");
    let added = mean("confirmed, on disk") - mean("confirmed");
    assert!((mean("confirmed, added by the disk") - added).abs() < 1e-6);
    assert!(mean("live, on disk") > 0.0);
}

/// Checks that the servers send roughly as much as the players receive. Their measurement windows
/// differ slightly.
fn traffic_adds_up(printed: &Printout) {
    for (sender, receiver) in [(SERVERS, PLAYERS), (PLAYERS, SERVERS)] {
        let sent_kb = printed.value(sender, "sent payload");
        let ratio = printed.value(receiver, "received payload") / sent_kb;
        assert!((0.5..2.0).contains(&ratio), "{ratio} in {printed:?}");
        let header_bytes = 1e3 * (printed.value(sender, "sent") - sent_kb);
        let packets = printed.value(sender, "sent packets");
        assert!((header_bytes - 28.0 * packets).abs() < 1.0, "{printed:?}");
    }
    assert!(printed.value("between servers", "sent packets") > 0.0);
    assert!(printed.value(PLAYERS, "join time") > 0.0);
}

fn memory_is_reported(printed: &Printout) {
    let megabytes = |who| ["memory before", "memory"].map(|when| printed.value(who, when));
    for who in ["the leader", "a follower", PLAYERS] {
        assert!(megabytes(who).iter().all(|size| *size > 1.0), "{who}");
    }
    let [before, after] = megabytes(PLAYERS);
    assert!(after > before, "{before} MB, then {after} MB");
}

#[test]
fn an_idle_world_takes_memory_on_servers_and_players() {
    const WORLD: [[&str; 2]; 2] = [["--world-nodes", "3000"], ["--world-properties", "8"]];
    const IDLE: [[&str; 2]; 3] = [
        ["--servers", "1"],
        ["--confirmed-hz", "0"],
        ["--live-hz", "0"],
    ];
    let folder = folder("a_world_at_rest");
    let empty = Printout::of(&mut bench(&folder, &IDLE));
    let full = Printout::of(&mut bench(&folder, &[&WORLD[..], &IDLE[..]].concat()));
    for printed in [&empty, &full] {
        assert_eq!(printed.value("confirmed", "count"), 0.0);
        assert_eq!(printed.value("live", "count"), 0.0);
        assert!(printed.value("frame late", "count") > 0.0);
    }
    assert_eq!(full.value("static world", "nodes"), 3_000.0);
    for (who, when) in [("the leader", "memory before"), (PLAYERS, "memory")] {
        let added_mb = full.value(who, when) - empty.value(who, when);
        assert!(added_mb > 1.0, "{when} of {who}: {added_mb} MB more");
    }
}

#[test]
fn external_servers_are_measured_and_the_static_world_is_removed() {
    let folder = folder("servers_that_run_already");
    let server = start_server(&folder, 128);
    let flags = [
        ["--url", &server.url()],
        ["--game", "cups"],
        ["--world-nodes", "70"],
    ];
    let text = succeeds(&mut bench(&folder, &flags));
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    for line in [
        "all players count 5.000",
        "all players measured time 2.000 s",
        "static world nodes 70.000",
        "static world properties each 1.000",
    ] {
        assert!(words.contains(line), "no {line} in\n{text}");
    }
    assert!(!text.contains("replication"), "{text}");
    let stats = server.stop_with_stats().unwrap();
    assert_eq!(stats.server.nodes, 0, "{stats:?}");
}

#[test]
fn failures_are_reported_with_their_reason() {
    let folder = folder("what_cannot_be_measured");
    let fails = |flags: &[[&str; 2]]| {
        let output = bench(&folder, flags).output().unwrap();
        (output.status.code(), error_text(&output))
    };
    let (code, text) = fails(&[["--url", "nonsense://"]]);
    assert_eq!(code, Some(2));
    assert!(
        text.contains("--url") && text.contains("nonsense://"),
        "{text}"
    );
    let (code, text) = fails(&[["--server-program", "nowhere"]]);
    assert_eq!(code, Some(1));
    assert!(text.contains("cannot run nowhere"), "{text}");
    let server = start_server(&folder, 128);
    let (code, text) = fails(&[["--url", &server.url()], ["--game", "mugs"]]);
    assert_eq!(code, Some(11));
    assert!(text.contains("the session ended"), "{text}");
}

#[test]
fn a_full_server_fails_the_measurement_and_skips_larger_counts() {
    let folder = folder("too_many_players");
    let server = start_server(&folder, 6);
    let flags = [
        ["--url", &server.url()],
        ["--game", "cups"],
        ["--players", "3,9,12"],
    ];
    let output = bench(&folder, &flags).arg("--json").output().unwrap();
    assert_eq!(output.status.code(), Some(11));
    let lines = String::from_utf8(output.stdout.clone()).unwrap();
    let results: Vec<Printout> = lines
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let [three, nine] = &results[..] else {
        panic!("{lines}");
    };
    assert_eq!(
        (three.value(PLAYERS, "count"), &three.failure),
        (3.0, &None)
    );
    assert_eq!(nine.value(PLAYERS, "count"), 9.0);
    assert_eq!(nine.find(PLAYERS, "finished"), None);
    let reason = nine.failure.as_ref().unwrap();
    assert!(reason.contains("players_max: 6"), "{reason}");
    assert!(
        error_text(&output).contains(reason),
        "{}",
        error_text(&output)
    );
}

#[test]
fn the_relay_and_the_players_report_their_time_per_delivery() {
    let arguments = "--servers 1 --players 3 --live-hz 20 --seconds 2 --relay".split(' ');
    let printed = Printout::of(synced_bench(&folder("relay")).args(arguments));
    for subject in ["relay's loop", "relay's clients", "all players"] {
        assert!(printed.value(subject, "per delivery") > 0.0, "{subject}");
    }
}
