//! Playing without a session, and in a session for one player.

use synced_harness::{
    Outcome, folder,
    game_session::{GameSession, open_players, wait_for_same_tree},
    godot::Godot,
    lockstep::in_lockstep,
    player::Player,
};

/// Plays a short game, and keeps the record of its signals and results. Sequence numbers are left
/// out, because automatic proposals use some.
const GAME: &str = r#"var record := []
var note := func(...words: Array) -> void: record.append(str(words))
var watch := func(node: SyncedNode) -> void:
	for signal_name in Journal.NODE:
		node.connect(signal_name, note.bind(signal_name, node.get_root().name))
var settle := func() -> void:
	await player.get_tree().process_frame
	while not is_settled():
		await player.get_tree().process_frame
SyncedSession.mutation_confirmed.connect(func(_seq: int) -> void: note.call("confirmed"))
SyncedSession.mutation_rejected.connect(
	func(_seq: int, code: String, _text: String) -> void: note.call("rejected", code))
SyncedSession.player_team_changed.connect(note.bind("team"))
spawner().spawned.connect(func(node: Node) -> void: note.call("spawned", node.label))
spawner().despawned.connect(func(node: Node) -> void: note.call("despawned", node.label))
var cup := synced("Cup1")
var facts := func() -> void:
	note.call(me, SyncedSession.is_host(), SyncedSession.get_host_id(),
			SyncedSession.get_players().keys(), cup.is_owner(), cup.is_authority(),
			cup.get_owner_id(), thing("Cup1").rung, thing("Board").label)
facts.call()
var version := synced("Board").get_property_version("label")
# Joining is over, with its entered_view signals.
synced_nodes().map(watch)
var made: Thing = spawner().spawn("res://things/thing.tscn", {label = "made"})
watch.call(made.synced)
note.call(made.synced.is_owner(), cup.request_ownership() > 0)
cup.call_synced("ring", ["all"])
cup.call_synced("ring", ["at once"], true)
cup.call_synced_to(me, "ring", ["me"])
thing("Cup1").label = "written"
facts.call()
await settle.call()
cup.call_synced("tap", ["unreliable"])
for label in ["first", "stale"]:
	SyncedTransaction.new().require_version(synced("Board"), "label", version).require_owner(cup, me) \
			.set_property(synced("Board"), "label", label).call_method(cup, "ring", [label]).commit()
await settle.call()
facts.call()
SyncedSession.set_player_team(me, 2)
note.call(SyncedSession.send_message(PackedByteArray([1])))
cup.reparent_synced(world.get_node("Left"))
cup.teleport()
cup.release_ownership()
made.synced.despawn()
synced("Cup2").despawn()
await settle.call()
await settle.call()
note.call(cup.get_root().get_path(), cup.get_owner_id(), has_thing("Cup2"), labelled("made"))
player.set_meta(&"record", record.duplicate())
for signal_name in [&"mutation_confirmed", &"mutation_rejected"]:
	SyncedSession.disconnect(signal_name,
			SyncedSession.get_signal_connection_list(signal_name)[-1].callable)"#;

const SESSION_SIGNALS: &str =
    r#"["player_joined", "session_joined", "host_changed", "session_left"].map(journal.count)"#;
const SPAWN: &str = r#"spawner().spawn("res://things/thing.tscn", {label = "alone"})"#;

fn alone(name: &str) -> Outcome<Player> {
    let folder = folder::fresh(name)?;
    Ok(open_players(&Godot::find()?, &folder, &["ann"], "things")?.remove(0))
}

#[test]
fn one_script_gives_the_same_record_hosted_and_without_a_session() -> Outcome {
    in_lockstep();
    let folder = folder::fresh("alone-record")?;
    let names = ["hosted", "without"];
    let players = open_players(&Godot::find()?, &folder, &names, "things")?;
    let starts = [Some("host({port = 0})"), None];
    let mut records = Vec::new();
    for (mut player, start) in players.into_iter().zip(starts) {
        if let Some(start) = start {
            player.run(&format!("SyncedSession.{start}"))?;
            player.until("SyncedSession.is_joined() and is_settled()")?;
        }
        player.run(GAME)?;
        records.push(player.get::<Vec<String>>("player.get_meta(&\"record\")")?);
        assert_eq!(
            player.get::<bool>("SyncedSession.is_joined()")?,
            start.is_some()
        );
        player.run("SyncedSession.leave()")?;
        player.until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
        let counts: [usize; 4] = player.get(SESSION_SIGNALS)?;
        assert_eq!(counts, [usize::from(start.is_some()); 4]);
        player.quit()?;
    }
    for expected in [
        "ownership_changed",
        "property_confirmed",
        "guard_failed",
        "despawned",
    ] {
        let is_recorded = records[0].iter().any(|line| line.contains(expected));
        assert!(is_recorded, "{expected}: {:#?}", records[0]);
    }
    assert_eq!(records[1], records[0]);
    Ok(())
}

#[test]
fn a_session_replaces_what_was_played_alone_and_play_continues_after_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("alone-transitions")?;
    let mut both = [
        session.open("ann", "things")?,
        session.open("ben", "things")?,
    ];
    for (player, name) in both.iter_mut().zip(["ann", "ben"]) {
        player.run(&format!(
            "{SPAWN}; thing(\"Board\").label = \"{name}\"; synced(\"Cup1\").request_ownership(); \
             synced(\"Cup2\").despawn()"
        ))?;
        player.until("synced(\"Cup1\").is_owner() and not has_thing(\"Cup2\")")?;
        session.connect(player)?;
        player
            .until("has_thing(\"Cup2\") and is_settled() and thing(\"Board\").label == \"ann\"")?;
        assert!(
            player
                .get::<bool>("one(\"alone\") == null and synced(\"Cup1\").get_owner_id() == 0")?
        );
    }
    both[0].run("spawner().spawn(\"res://things/thing.tscn\", {label = \"shared\"})")?;
    both[1].until("one(\"shared\") != null")?;
    wait_for_same_tree(&mut both)?;

    // The host's spawn is not freed yet, and has the first id of player 1.
    let ben = &mut both[1];
    ben.run(&format!(
        "SyncedSession.leave(); await SyncedSession.session_left; {SPAWN}; await seconds(0.1)"
    ))?;
    ben.until("is_settled() and one(\"shared\") == null")?;
    assert!(ben.get::<bool>("me == 1 and one(\"alone\").synced.is_owner()")?);
    ben.run("SyncedSession.leave()")?;
    ben.until("one(\"alone\") == null")?;
    session.end(both)
}

#[test]
fn requests_fail_while_connecting_and_work_again_after_a_failure() -> Outcome {
    in_lockstep();
    let mut ann = alone("alone-connecting")?;
    ann.run(&format!(
        "{SPAWN}
SyncedSession.connect_to_server(\"synced://127.0.0.1:1\", {{timeout_msec = 200}})
player.set_meta(&\"seen\", [me, SyncedSession.is_host(), {SPAWN} == null, \
journal.last(\"mutation_rejected\")[1]])
await SyncedSession.session_failed
{SPAWN}"
    ))?;
    let seen: (u32, bool, bool, String) = ann.get("player.get_meta(&\"seen\")")?;
    assert_eq!(seen, (0, false, true, "session_ended".to_owned()));
    ann.until("is_settled() and labelled(\"alone\").size() == 1")?;
    assert!(ann.get::<bool>("SyncedSession.get_error_code() != \"\"")?);
    ann.quit_expecting(&["the session has not joined yet"])
}

#[test]
fn a_scene_can_spawn_while_it_becomes_ready_and_the_peer_stays_alone() -> Outcome {
    in_lockstep();
    let mut ann = alone("alone-ready")?;
    ann.run(
        r#"player.multiplayer.multiplayer_peer = SyncedSession.get_multiplayer_peer()
world.free()
world = scripted(load("res://things/things.tscn").instantiate(),
	"extends Node3D\n" +
	"func _ready(): $SyncedSpawner.spawn('res://things/thing.tscn', {label = 'alone'})")
player.add_child(world)"#,
    )?;
    ann.until("is_settled()")?;
    assert!(ann.get::<bool>("one(\"alone\").synced.is_owner()")?);
    assert!(ann.get::<bool>("player.multiplayer.is_server()")?);
    ann.run("SyncedSession.host({port = 0}); await SyncedSession.session_joined")?;
    assert!(ann.get::<bool>(
        "player.multiplayer.multiplayer_peer.get_connection_status() == \
         MultiplayerPeer.CONNECTION_CONNECTED"
    )?);
    ann.quit()
}

#[test]
fn a_world_that_was_played_alone_can_be_hosted_again() -> Outcome {
    in_lockstep();
    let mut ann = alone("alone-saved")?;
    ann.run(
        r#"SyncedSession.host({port = 0})
await SyncedSession.session_joined
spawner().spawn("res://things/thing.tscn", {label = "kept"}, false)
SyncedSession.save_world("user://alone.json")
await SyncedSession.world_saved
SyncedSession.leave()
await SyncedSession.session_left
await seconds(0.05)
SyncedSession.host({port = 0, world_file = "user://alone.json"})"#,
    )?;
    ann.until("SyncedSession.is_joined() and one(\"kept\") != null")?;
    ann.quit()
}
