//! `synced rooms record` records a room, and a game plays the file.

use std::{
    fs,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use serde_json::Value;
use synced_harness::{
    Failure, Outcome,
    code_blocks::CodeBlock,
    game_session::{GameSession, wait_for_same_tree},
    player::Player,
    process::Process,
    server,
};

const TIME_MAX: Duration = Duration::from_secs(60);
/// Adds a body that stays at its height, to the scene `things`.
const BODY: &str = r#"var body: RigidBody3D = load("res://things/body.tscn").instantiate()
body.gravity_scale = 0
body.linear_damp_mode = RigidBody3D.DAMP_MODE_REPLACE
world.add_child(body)"#;
const NOW: &str = "SyncedSession.get_session_time_usec()";
const WORLD_DIGEST: &str =
    r#"String.num_uint64(SyncedSession.debug.get_stats().client.world.digest, 16).lpad(16, "0")"#;
const MOVING: &str = r#"[hand().position.x, thing("Cup2").position.y, thing("Body").position.x]"#;

/// The session times and the trees of a recorded room.
struct Story {
    /// The coin exists, and `Cup3` has not been despawned.
    first: (u64, String),
    /// The hand, `Cup2` and the body are moving.
    moving: u64,
    last_tree: String,
    digest: String,
}

#[test]
fn a_recorded_room_is_replayed_with_pause_seek_and_speed_to_its_digest() -> Outcome {
    let session = GameSession::begin_dedicated("replay")?;
    let file = session.folder().join("room.synrec");
    let mut players = [
        session.open("ann", "things")?,
        session.open("ben", "things")?,
    ];
    let mut viewer = session.open("viewer", "things")?;
    viewer.run(BODY)?;
    for player in &mut players {
        player.run(BODY)?;
        session.connect(player)?;
    }
    let story = record(&session, &mut players, &file)?;
    let folder = session.folder().to_owned();
    session.end(players)?;

    let at_end = state(&folder, &["room.synrec"])?;
    assert_eq!(at_end["digest"], story.digest);
    let guide = CodeBlock::find("addons/synced_node/docs/recording.md", "replay.play")?.node();
    let guide = guide.replace("user://match.synrec", &file.display().to_string());
    viewer.run(&format!(
        "player.add_child({guide})\npress('ui_accept')\npress('ui_left')"
    ))?;
    viewer.until("SyncedSession.is_joined() and SyncedSession.replay.is_active()")?;
    let start: u64 = viewer.get(NOW)?;
    play_to_the_end(&mut viewer, &story)?;

    seek(&mut viewer, story.first.0 - start)?;
    assert_eq!(viewer.get::<u64>(NOW)?, story.first.0);
    viewer.until(&format!("digest() == {:?}", story.first.1))?;
    assert!(viewer.get::<bool>(r#"has_thing("Cup3") and one("coin").value == 7"#)?);
    let at = format!("{}us", story.first.0 - start);
    let then = state(&folder, &["room.synrec", "--at", &at])?;
    assert_eq!(then["digest"], viewer.get::<String>(WORLD_DIGEST)?);
    assert_changes_are_rejected(&mut viewer, &story)?;

    seek(&mut viewer, story.moving - start)?;
    assert_motion_pauses_and_slows(&mut viewer)?;
    seek(&mut viewer, u64::from(u32::MAX))?;
    viewer.until(&format!("digest() == {:?}", story.last_tree))?;
    assert_eq!(viewer.get::<String>(WORLD_DIGEST)?, story.digest);
    assert_eq!(viewer.get::<Vec<u32>>(r#"thing("Board").rung"#)?, [5]);

    assert_bad_files_are_reported(&mut viewer, &file)?;
    viewer.quit()
}

#[test]
fn a_join_and_a_seek_are_spread_over_frames() -> Outcome {
    let session = GameSession::begin_dedicated("replay-budget")?;
    let file = session.folder().join("room.synrec");
    let mut ann = session.join("ann", "things")?;
    let mut ben = session.open("ben", "things")?;
    let mut recorder = start_recorder(&session, &file)?;
    ann.run(r#"for count in 10: spawner().spawn("res://things/thing.tscn")"#)?;
    ann.until("is_settled()")?;
    stop_recorder(&session, &mut recorder)?;

    // Each spawn exceeds the budget.
    ben.run(
        r#"var frames := {}
player.set_meta(&"frames", frames)
spawner().spawned.connect(func(_node: Node) -> void:
	frames[Engine.get_process_frames()] = true
	OS.delay_msec(5))"#,
    )?;
    let frames = r#"player.get_meta(&"frames").size()"#;
    session.connect(&mut ben)?;
    assert_eq!(ben.get::<u32>(frames)?, 10);
    ben.run(&format!(
        "SyncedSession.leave()
await SyncedSession.session_left
SyncedSession.replay.play({file:?})
SyncedSession.replay.paused = true
await SyncedSession.session_joined"
    ))?;
    seek(&mut ben, u64::from(u32::MAX))?;
    assert_eq!(ben.get::<u32>(frames)?, 20);
    ben.quit()?;
    session.end([ann])
}

fn start_recorder(session: &GameSession, file: &Path) -> Outcome<Process> {
    let mut command = Command::new(server::program()?);
    command.args(["rooms", "record", "--live", "--directory", "server"]);
    command.arg(file).current_dir(session.folder());
    let log = session.folder().join("record.log");
    let mut recorder = Process::spawn("synced rooms record", &mut command, &log)?;
    let has_begun = |line: &str| line.starts_with("recording").then_some(());
    recorder.wait_for_line("it recorded", TIME_MAX, has_begun)?;
    Ok(recorder)
}

/// Returns the digest of the room.
fn stop_recorder(session: &GameSession, recorder: &mut Process) -> Outcome<Value> {
    // The recorder has everything once its file has the digest of the running room.
    let digest = |arguments| Ok::<_, Failure>(state(session.folder(), arguments)?["digest"].take());
    let deadline = Instant::now() + TIME_MAX;
    while digest(&["room.synrec"])? != digest(&["--directory", "server"])? {
        assert!(Instant::now() < deadline, "{}", recorder.output());
    }
    recorder.stop(TIME_MAX)?;
    digest(&["--directory", "server"])
}

fn record(session: &GameSession, players: &mut [Player; 2], file: &Path) -> Outcome<Story> {
    let mut recorder = start_recorder(session, file)?;
    players[0].run(r#"spawner().spawn("res://things/thing.tscn", {label = "coin", value = 7})"#)?;
    players[1].run(r#"synced("Cup2").request_ownership()"#)?;
    let first_tree = wait_for_same_tree(players)?;
    let [ann, ben] = players;
    let first = (quiet_time(ann)?, first_tree);

    ann.run(r#"spawner().spawn("res://things/hand.tscn", {label = "hand"})"#)?;
    ben.until("hands().size() == 1")?;
    ann.run(r#"thing("Body").apply_central_impulse(Vector3.RIGHT)"#)?;
    ben.run(
        r#"thing("Cup2").create_tween().tween_property(thing("Cup2"), "position:y", 1000, 1000)"#,
    )?;
    ann.until(r#"thing("Cup2").position.y > 0.5"#)?;
    ben.until(r#"thing("Body").position.x > 0.5"#)?;
    let moving = ann.get(NOW)?;
    ann.run("await seconds(1)")?;

    ben.run(r#"player.get_tree().get_processed_tweens().map(func(it: Tween) -> void: it.kill())"#)?;
    ben.run(r#"synced("Board").call_synced("ring", [5])"#)?;
    // Either player may be the one who simulates the body by now.
    for player in [&mut *ann, &mut *ben] {
        player.run(r#"thing("Body").linear_damp = 20"#)?;
    }
    ann.run(
        r#"hand().synced.despawn()
one("coin").synced.despawn()
synced("Cup3").despawn()
thing("Board").label = "over""#,
    )?;
    ben.until(r#"thing("Board").label == "over" and thing("Body").sleeping"#)?;
    let last_tree = wait_for_same_tree(players)?;

    let digest = stop_recorder(session, &mut recorder)?;
    Ok(Story {
        first,
        moving,
        last_tree,
        digest: digest.as_str().unwrap_or_default().to_owned(),
    })
}

/// Returns a session time that is apart from all changes, even if the player's clock is a bit off.
fn quiet_time(player: &mut Player) -> Outcome<u64> {
    player.run("await seconds(0.3)")?;
    let time = player.get(NOW)?;
    player.run("await seconds(0.3)")?;
    Ok(time)
}

fn state(folder: &Path, arguments: &[&str]) -> Outcome<Value> {
    let mut command = Command::new(server::program()?);
    command.args(["rooms", "state", "--json"]).args(arguments);
    let output = command.current_dir(folder).output();
    let output = output.map_err(Failure::of("run synced rooms state"))?;
    serde_json::from_slice(&output.stdout)
        .map_err(|_| Failure::new(String::from_utf8_lossy(&output.stderr)))
}

fn seek(viewer: &mut Player, position_usec: u64) -> Outcome {
    viewer.run(&format!(
        "SyncedSession.replay.paused = true
SyncedSession.replay.seek({position_usec} / 1e6)
await SyncedSession.replay.seeked"
    ))
}

fn play_to_the_end(viewer: &mut Player, story: &Story) -> Outcome {
    let is_at_start = "SyncedSession.replay.get_position() == 0 and \
        SyncedSession.get_players().size() == 2 and me not in SyncedSession.get_players() and \
        one(\"coin\") == null";
    assert!(viewer.get::<bool>(is_at_start)?);
    viewer.run("SyncedSession.replay.speed_scale = 4\nSyncedSession.replay.paused = false")?;
    viewer.until(r#"journal.count("finished") == 1"#)?;
    assert_eq!(viewer.get::<String>(WORLD_DIGEST)?, story.digest);
    viewer.until(&format!("digest() == {:?}", story.last_tree))?;
    assert_eq!(viewer.get::<Vec<u32>>(r#"thing("Board").rung"#)?, [5]);
    let is_complete = "journal.count(\"truncated\") == 0 and \
        SyncedSession.replay.get_position() == SyncedSession.replay.get_length() and not \
        has_thing(\"Cup3\")";
    assert!(viewer.get::<bool>(is_complete)?);
    Ok(())
}

fn assert_changes_are_rejected(viewer: &mut Player, story: &Story) -> Outcome {
    viewer.run(r#"thing("Board").label = "mine""#)?;
    viewer.until(r#"journal.count("mutation_rejected") == 1"#)?;
    let message: String = viewer.get(r#"journal.last("mutation_rejected")[2]"#)?;
    assert!(
        message.contains("a recording cannot be changed"),
        "{message}"
    );
    viewer.until(&format!("digest() == {:?}", story.first.1))
}

fn assert_motion_pauses_and_slows(viewer: &mut Player) -> Outcome {
    viewer.run("await seconds(0.1)")?;
    let paused: [f64; 3] = viewer.get(MOVING)?;
    assert!(
        paused[0] > 0.09 && paused[1] > 0.4 && paused[2] > 0.4,
        "{paused:?}"
    );
    viewer.run("await seconds(0.2)")?;
    assert_eq!(viewer.get::<[f64; 3]>(MOVING)?, paused);

    // A timer counts the same frames as the playback.
    viewer.run(
        r#"var from := SyncedSession.replay.get_position()
var timer := player.get_tree().create_timer(1000)
SyncedSession.replay.speed_scale = 0.25
SyncedSession.replay.paused = false
while SyncedSession.replay.get_position() < from + 0.3:
	await player.get_tree().process_frame
player.set_meta("took", 1000 - timer.time_left)"#,
    )?;
    let took: f64 = viewer.get(r#"player.get_meta("took")"#)?;
    assert!(took > 0.9, "{took} s of frames");
    let [hand, cup, body] = paused;
    viewer.until(&format!(
        "hands().size() == 1 and absf({MOVING}[0] - {hand}) > 0.01 and {MOVING}[1] > {cup} + \
         0.01 and {MOVING}[2] > {body} + 0.01"
    ))
}

fn assert_bad_files_are_reported(viewer: &mut Player, file: &Path) -> Outcome {
    let length: f64 = viewer.get("SyncedSession.replay.get_length()")?;
    let bytes = fs::read(file).map_err(Failure::of("read the recording"))?;
    let (cut, other) = (file.with_extension("cut"), file.with_extension("other"));
    fs::write(&cut, &bytes[..bytes.len() / 2])
        .and_then(|()| fs::write(&other, "extends Node"))
        .map_err(Failure::of("write the copies"))?;

    viewer.run(&format!(
        "SyncedSession.leave()
await SyncedSession.session_left
SyncedSession.replay.play({cut:?})
SyncedSession.replay.speed_scale = 16"
    ))?;
    viewer.until(r#"journal.count("truncated") == 1"#)?;
    let at_cut = state(Path::new("."), &[&cut.to_string_lossy()])?;
    assert_eq!(at_cut["digest"], viewer.get::<String>(WORLD_DIGEST)?);
    let reason: String = viewer.get(r#"journal.last("truncated")[0]"#)?;
    assert!(reason.contains("is cut off after"), "{reason}");
    assert!(viewer.get::<f64>("SyncedSession.replay.get_position()")? < length);

    viewer.run(&format!(
        "SyncedSession.leave()
await SyncedSession.session_left
SyncedSession.replay.play({other:?})"
    ))?;
    viewer.until(r#"SyncedSession.get_error_code() == "bad_recording""#)?;
    let reason: String = viewer.get(r#"journal.last("session_failed")[1]"#)?;
    assert!(reason.contains("it is not a recording"), "{reason}");
    Ok(())
}
