//! `synced rooms record` and `synced rooms state` on a cluster.

use std::{
    fs::File,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use serde_json::Value as Json;
use synced_events::recording::{Recording, RoomState};
use synced_harness::{Outcome, bot::Bot, cluster::SyncedCluster, folder, process::Process};
use synced_protocol::{
    id::PropertyId,
    mutation::{Lane, Mutation, Spawn},
    value::Value,
};
use synced_testbed::builders::{property, scene_instance, set};

use crate::{CLUSTER_COMMAND_TIME, GAME, follower, options};

#[test]
fn a_recording_has_the_live_values_of_other_servers_and_survives_the_leader() -> Outcome {
    let folder = folder::fresh("cluster-recording")?;
    let mut cluster = SyncedCluster::start(&folder, &options().servers(3))?;
    let (leader, follower) = (cluster.leader()?, follower(&mut cluster)?);
    let config = Bot::config(GAME.0, GAME.1, "Ann\x1b[2J");
    let mut ann = Bot::join(&cluster.url_of(follower)?, config)?;
    let cup = ann.new_node();
    let properties = vec![
        property("score", Lane::Confirmed, Value::Nil),
        property("height", Lane::Live, Value::Nil),
    ];
    let spawn = Spawn {
        name: "Cup".to_owned(),
        properties,
        ..scene_instance(cup, ann.player())
    };
    ann.confirm(Mutation::Spawn(spawn))?;

    let file = folder.join("room.synrec");
    let mut recorder = record(&cluster, &file, &["--live"])?;
    for score in [1, 2] {
        ann.confirm(set(cup, PropertyId(0), Value::Int(score)))?;
        // The values of this round are at least this high.
        let mut height = 1_000_000 * score;
        let is_new =
            |value: &Value| matches!(value, Value::Int(value) if value / 1_000_000 == score);
        let deadline = Instant::now() + CLUSTER_COMMAND_TIME;
        while !last_state(&file).values().any(|live| is_new(&live.value)) {
            assert!(Instant::now() < deadline, "{}", recorder.output());
            height += 1;
            ann.set_live(cup, PropertyId(1), Value::Int(height));
            ann.flush();
            thread::sleep(Duration::from_millis(20));
        }
        if score == 1 {
            cluster.kill(leader)?;
        }
    }
    recorder.stop(CLUSTER_COMMAND_TIME)?;
    assert!(recorder.output().contains("the recording continues"));
    assert_eq!(open(&file).warning(), None);

    let path = file.to_str().unwrap();
    let running: Json =
        serde_json::from_str(&cluster.run_command(&["rooms", "state", "--json"])?).unwrap();
    let digest = format!("{:016x}", last_state(&file).world().digest());
    assert_eq!(running["digest"], digest);
    let tree = cluster.run_command(&["rooms", "state"])?;
    let expected = "  1 Ann\u{fffd}[2J (host)\n\nnodes\n  Cup (owner 1)\n    .score = 2\n";
    assert!(tree.contains(expected), "{tree}");
    let refusal = cluster.run_command(&["rooms", "record", path]).unwrap_err();
    assert!(refusal.to_string().contains("exists"), "{refusal}");
    drop(ann);
    assert_other_endings_are_complete(&cluster, &folder)?;
    cluster.end()
}

fn assert_other_endings_are_complete(cluster: &SyncedCluster, folder: &Path) -> Outcome {
    const CODE: &str = "BCDFGH";
    let (timed, closed) = (folder.join("timed.synrec"), folder.join("closed.synrec"));
    let arguments = ["rooms", "record", timed.to_str().unwrap(), "--room", CODE];
    let refusal = cluster.run_command(&arguments).unwrap_err();
    assert!(
        refusal.to_string().contains(CODE) && !timed.exists(),
        "{refusal}"
    );

    cluster.run_command(&["rooms", "create", "--code", CODE, "--persistent"])?;
    let mut until_closed = record(cluster, &closed, &["--room", CODE])?;
    let mut timer = record(cluster, &timed, &["--room", CODE, "--duration", "1s"])?;
    assert!(timer.wait(CLUSTER_COMMAND_TIME)?.success());
    cluster.run_command(&["rooms", "close", CODE])?;
    assert!(until_closed.wait(CLUSTER_COMMAND_TIME)?.success());
    for file in [timed, closed] {
        let recording = open(&file);
        assert_eq!(recording.warning(), None);
        assert_eq!(recording.description().game.name, GAME.0);
    }
    Ok(())
}

fn record(cluster: &SyncedCluster, file: &Path, flags: &[&str]) -> Outcome<Process> {
    let mut command = cluster.command(&["rooms", "record"]);
    let log = file.with_extension("log");
    let mut recorder = Process::spawn("synced rooms record", command.arg(file).args(flags), &log)?;
    let has_begun = |line: &str| line.starts_with("recording").then_some(());
    recorder.wait_for_line("it recorded", CLUSTER_COMMAND_TIME, has_begun)?;
    Ok(recorder)
}

fn open(file: &Path) -> Recording<File> {
    Recording::open(File::open(file).unwrap(), || false).unwrap()
}

fn last_state(file: &Path) -> RoomState {
    let mut recording = open(file);
    recording.seek(recording.end(), || false).unwrap();
    recording.state().clone()
}
