//! Runs `synced-bench` with a few players and real servers.

#![expect(clippy::panic, clippy::unwrap_used, reason = "a panic fails the test")]

use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::Value;
use synced_harness::server::{ServerOptions, SyncedServer, bench_program};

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
    let mut command = Command::new(bench_program().unwrap());
    command
        .args(rest.chain(flags).flatten())
        .env("TMPDIR", folder);
    command
}

fn folder(test: &str) -> PathBuf {
    synced_harness::folder::fresh(&format!("bench-{test}")).unwrap()
}

fn run(command: &mut Command) -> Output {
    command.output().unwrap()
}

fn error_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn start_server(folder: &Path, players_max: u32) -> SyncedServer {
    let options = ServerOptions::new("cups", "").set("players_max", players_max);
    SyncedServer::start(folder, &options).unwrap()
}

fn count(times: &Value) -> u64 {
    let pairs = times.as_array().unwrap().iter();
    pairs.map(|pair| pair[1].as_u64().unwrap()).sum()
}

fn bytes(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("{value}"))
}

/// Runs a benchmark that must succeed and returns its results.
fn figures(folder: &Path, flags: &[[&str; 2]]) -> Value {
    let output = run(bench(folder, flags).arg("--json"));
    assert!(output.status.success(), "{}", error_text(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn every_stage_is_measured_and_every_write_arrives_in_order() {
    let figures = figures(&folder("a_crowd_is_measured"), &[["--seconds", "4"]]);
    let (crowd, servers) = (&figures["crowd"], &figures["servers"]);
    assert_eq!(crowd["players"], 5);
    for none in [
        "rejected",
        "undecided",
        "out_of_order",
        "unseen",
        "reconnects",
    ] {
        assert_eq!(crowd[none], 0, "{none}");
    }
    let seen = count(&crowd["confirmed"]["whole"]);
    assert!(seen > 0 && count(&crowd["live"]) > 0 && count(&crowd["own"]) > 0);
    for stage in ["order", "commit", "apply"] {
        assert_eq!(count(&crowd["confirmed"][stage]), seen, "{stage}");
    }
    assert_eq!(servers["servers"], 3);
    for stage in ["leader", "replication", "propagation"] {
        assert!(servers[stage]["count"].as_u64().unwrap() > 0, "{stage}");
    }
    assert_eq!(figures["broken"], Value::Null);
    traffic_adds_up(&figures["traffic"]);
    memory_is_reported(&figures["memory"]);
}

/// Checks that the servers send roughly as much as the players receive. Their measurement windows
/// differ slightly.
fn traffic_adds_up(traffic: &Value) {
    let (servers, players) = (&traffic["servers"], &traffic["players"]);
    let rate = |side: &Value, name: &str| side[name].as_f64().unwrap();
    for (sent, received) in [(servers, players), (players, servers)] {
        let sent_bytes = rate(sent, "bytes_sent_per_s");
        let received_bytes = rate(received, "bytes_received_per_s");
        let ratio = received_bytes / sent_bytes;
        assert!((0.5..2.0).contains(&ratio), "{ratio} in {traffic}");
        let headers = rate(sent, "ip_bytes_sent_per_s") - sent_bytes;
        let datagrams = rate(sent, "datagrams_sent_per_s");
        assert!((headers - 28.0 * datagrams).abs() < 1.0, "{traffic}");
    }
    assert!(rate(&traffic["server_peers"], "datagrams_sent_per_s") > 0.0);
    assert!(rate(traffic, "join_s") > 0.0);
}

fn memory_is_reported(memory: &Value) {
    for who in ["leader_bytes", "follower_bytes", "players_bytes"] {
        assert!(
            bytes(&memory["before"][who]) > 1_000_000,
            "{who} in {memory}"
        );
        assert!(bytes(&memory["end"][who]) > 1_000_000, "{who} in {memory}");
    }
    let players = |when: &str| bytes(&memory[when]["players_bytes"]);
    assert!(players("end") > players("before"), "{memory}");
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
    let empty = figures(&folder, &IDLE);
    let full = figures(&folder, &[&WORLD[..], &IDLE[..]].concat());
    for figures in [&empty, &full] {
        assert_eq!(count(&figures["crowd"]["confirmed"]["whole"]), 0);
        assert_eq!(count(&figures["crowd"]["live"]), 0);
        assert!(count(&figures["crowd"]["frame_late"]) > 0);
    }
    assert_eq!(full["world"]["nodes"], 3_000);
    for (when, who) in [("before", "leader_bytes"), ("end", "players_bytes")] {
        let held = |figures: &Value| bytes(&figures["memory"][when][who]);
        assert!(held(&full) > held(&empty) + 1_000_000, "{when} {who}");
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
    let output = run(&mut bench(&folder, &flags));
    assert!(output.status.success(), "{}", error_text(&output));
    let text = String::from_utf8(output.stdout).unwrap();
    let heading = "5 players and 70 static nodes with 1 property each, 2 s: ";
    assert!(text.starts_with(heading), "{text}");
    assert!(!text.contains("replication"), "{text}");
    let stats = server.stop_with_stats().unwrap();
    assert_eq!(stats["server"]["nodes"], 0, "{stats}");
}

#[test]
fn failures_are_reported_with_their_reason() {
    let folder = folder("what_cannot_be_measured");
    let fails = |flags: &[[&str; 2]]| {
        let output = run(&mut bench(&folder, flags));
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
    let output = run(bench(&folder, &flags).arg("--json"));
    assert_eq!(output.status.code(), Some(11));
    let lines = String::from_utf8(output.stdout.clone()).unwrap();
    let results: Vec<Value> = lines
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let [three, nine] = &results[..] else {
        panic!("{lines}");
    };
    assert_eq!(
        (&three["players"], &three["broken"]),
        (&3.into(), &Value::Null)
    );
    assert_eq!(
        (&nine["players"], &nine["crowd"]),
        (&9.into(), &Value::Null)
    );
    let reason = nine["broken"]["reason"].as_str().unwrap();
    assert!(reason.contains("players_max: 6"), "{reason}");
    assert!(
        error_text(&output).contains(reason),
        "{}",
        error_text(&output)
    );
}

#[test]
#[ignore = "takes half a minute"]
fn rooms_are_measured_while_a_server_is_killed() {
    let mut command = Command::new(bench_program().unwrap());
    command
        .args([
            "rooms",
            "--json",
            "--only=play",
            "--servers=3",
            "--playing=8",
            "--kills=1",
            "--seconds=2",
        ])
        .env("TMPDIR", folder("rooms"));
    let output = run(&mut command);
    assert!(output.status.success(), "{}", error_text(&output));
    let figures: Value = serde_json::from_slice(&output.stdout).unwrap();
    let pauses = figures["figures"].as_array().unwrap().iter().filter(|it| {
        it["figure"] == "count" && it["subject"].as_str().unwrap().starts_with("pause")
    });
    // Each room is probed once before the kill and once with it.
    assert_eq!(
        pauses.map(|it| it["value"].as_f64().unwrap()).sum::<f64>(),
        16.0
    );
}

#[test]
#[ignore = "starts a cluster, and waits for a killed server"]
fn transactions_between_rooms_add_up_although_a_leader_is_killed() {
    let mut command = Command::new(bench_program().unwrap());
    command
        .args([
            "transactions",
            "--json",
            "--servers=3",
            "--count=200",
            "--kills=1",
            "--timed=3",
        ])
        .env("TMPDIR", folder("transactions"));
    let output = run(&mut command);
    assert!(output.status.success(), "{}", error_text(&output));
    let figures: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(
        value_of(&figures, "committed", "count") >= 100.0,
        "{figures}"
    );
}

#[test]
fn a_small_vr_room_shows_every_tracker_near_its_true_pose() {
    let mut command = Command::new(bench_program().unwrap());
    command.args([
        "vr-crowd",
        "--json",
        "--only=room",
        "--virtual-time",
        "--percent=1",
        "--seconds=1",
    ]);
    let output = run(&mut command);
    assert!(output.status.success(), "{}", error_text(&output));
    let figures: Value = serde_json::from_slice(&output.stdout).unwrap();
    let value = |figure| value_of(&figures, "room", figure);
    assert_eq!(value("not shown"), 0.0);
    assert!((0.01..2.0).contains(&value("visible p99")), "{figures}");
    assert!((1.0..80.0).contains(&value("received max")), "{figures}");
}

#[test]
fn a_return_costs_the_difference_and_misses_as_often_as_epsilon_says() {
    let mut command = Command::new(bench_program().unwrap());
    command
        .args(["anti-entropy", "--json", "--nodes=6000", "--keys=1"])
        .env("TMPDIR", folder("anti-entropy"));
    let output = run(&mut command);
    assert!(output.status.success(), "{}", error_text(&output));
    let figures: Value = serde_json::from_slice(&output.stdout).unwrap();
    let value = |subject, figure| value_of(&figures, subject, figure);
    assert!(
        (0.5..2.0).contains(&value("10 changed of 6000", "sketch")),
        "{figures}"
    );
    assert_eq!(value("10 changed of 6000", "round trips"), 2.0);
    assert!(
        (30.0..60.0).contains(&value("1000 changed of 6000", "sketch")),
        "{figures}"
    );
    assert!(
        (45.0..55.0).contains(&value("epsilon 1/2", "missed")),
        "{figures}"
    );
    assert!(
        (1.0..25.0).contains(&value("sockets: 60 changed of 6000", "share")),
        "{figures}"
    );
}

/// Returns a figure from the output of a subcommand.
fn value_of(figures: &Value, subject: &str, figure: &str) -> f64 {
    let mut all = figures["figures"].as_array().unwrap().iter();
    let found = all.find(|it| it["subject"] == subject && it["figure"] == figure);
    found.unwrap()["value"].as_f64().unwrap()
}
