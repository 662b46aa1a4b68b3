//! Every player sees writes, calls, spawns and ownership changes in the order of the script.

use synced_harness::{
    Failure, Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player,
};

const PURSE: &str = "\"res://things/purse.tscn\"";

#[test]
fn a_call_sees_the_writes_and_spawns_before_it_and_no_later_write_to_its_node() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("order-calls")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    ben.run(&format!(
        "var count := func() -> void: synced(\"First\").call_synced(\"count\")
synced(\"First\").request_ownership(); synced(\"Second\").request_ownership()
for coins in [1, 2]: purse(\"First\").coins = coins; count.call()
purse(\"Second\").coins = 3; count.call()
var new: Purse = spawner().spawn({PURSE}, {{coins = 4}}); count.call()
new.coins = 5; SyncedTransaction.new().call_method(synced(\"First\"), \"count\").commit()
new.coins = 6; new.queue_free()
await player.get_tree().process_frame
await player.get_tree().process_frame
count.call(); purse(\"First\").coins = 7"
    ))?;
    ann.until("purse(\"First\").coins == 7")?;
    let seen: Vec<Vec<u32>> = ann.get("purse(\"First\").calls")?;
    // The polled writes to the other purses are found only at the end of the frame.
    let expected: [&[u32]; 6] = [&[1, 3], &[2, 3], &[2, 3], &[2, 3, 6], &[2, 3, 6], &[2, 3]];
    assert_eq!(seen, expected);
    session.end([ann, ben])
}

#[test]
fn a_reported_write_to_one_node_arrives_before_the_next_operation_on_another() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("order-signals")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    ben.run("synced(\"First\").request_ownership()")?;
    ann.until("synced(\"First\").get_owner_id() == 2")?;
    ann.run(
        "var first := purse(\"First\")
for sent in [spawner().spawned, spawner().despawned, synced(\"Door\").ownership_changed, \
thing(\"Door\").tree_entered]:
\tsent.connect(func(..._arguments: Array) -> void: first.calls.append(first.coins))
first.calls.append(first.coins)",
    )?;
    ben.run(&format!(
        "var first := purse(\"First\")
var set_coins := func(coins: int) -> void: first.coins = coins; first.synced.mark_changed()
first.synced.poll_changes = false
set_coins.call(1); var new: Purse = spawner().spawn({PURSE})
set_coins.call(2); synced(\"Door\").request_ownership()
set_coins.call(3); synced(\"Door\").reparent_synced(purse(\"Second\"))
set_coins.call(4); synced(\"Second/Door\").release_ownership()
set_coins.call(5); new.synced.despawn()
set_coins.call(6)"
    ))?;
    ann.until("purse(\"First\").coins == 6")?;
    assert_eq!(
        ann.get::<Vec<u32>>("purse(\"First\").calls")?,
        [100, 1, 2, 3, 4, 5]
    );
    session.end([ann, ben])
}

#[test]
fn one_shot_effects_play_once_for_every_player() -> Outcome {
    in_lockstep();
    const TURNS: u32 = 3;
    let session = GameSession::begin("order-effects")?;
    let mut ann = session.open("ann", "nothing")?;
    // Ann's lamp may differ from its owner's for three round trips, which must cover Ben's stalls.
    ann.run("SyncedSession.debug.set_network_conditions({round_trip_msec = 600})")?;
    session.connect(&mut ann)?;
    let mut ben = session.join("ben", "nothing")?;
    for player in [&mut ann, &mut ben] {
        player.run(
            "for access in [SyncedNode.ACCESS_OWNER, SyncedNode.ACCESS_ANYONE]:
\tvar effects := Effects.new(access); effects.name = \"Effects%d\" % access; \
world.add_child(effects)
await seconds(0.2)",
        )?;
        player.until("is_settled()")?;
    }
    // At this low frame rate, the effects end on the other machine long before this player reports
    // their end.
    ben.run("Engine.max_fps = 11; synced(\"Effects0\").request_ownership()")?;
    // The owner's animation waits for Ann's. An earlier end would rewind hers, and her lamp.
    let owned = "world.get_node(\"Effects0\").animation";
    ben.run(&format!("{owned}.get_animation(\"swing\").length = 1000"))?;
    for turn in 1..=TURNS {
        ben.run("for effects in world.get_children(): effects.start()")?;
        wait_for_end(&mut ann, turn)?;
        ben.run(&format!("{owned}.advance(1000)"))?;
        wait_for_end(&mut ben, turn)?;
    }
    ann.run("await seconds(2.6)")?;
    for player in [&mut ann, &mut ben] {
        let starts: Vec<u32> =
            player.get("world.get_children().map(func(it): return it.starts)")?;
        assert_eq!(starts, [TURNS; 2]);
        assert_eq!(
            player.get::<u32>("journal.count(\"mutation_rejected\")")?,
            0
        );
        assert!(player.get::<bool>("journal.of_nodes(\"write_rejected\").is_empty()")?);
    }
    session.end([ann, ben])
}

#[test]
fn a_late_transition_to_a_queued_animation_does_not_stop_a_newer_animation() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("order-successor")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "nothing")?;
    let animation = r#"world.get_node("Actor/AnimationPlayer")"#;
    for player in [&mut ann, &mut ben] {
        player.run(&format!(
            r#"add_synced("Actor", animated(Node3D.new(), ["attack", "idle", "jump"]), {{
	confirmed_properties = ["AnimationPlayer:current_animation"],
	write_access = SyncedNode.ACCESS_ANYONE}})
{animation}.animation_set_next("attack", "idle"); await seconds(0.1)"#
        ))?;
        player.until("is_settled()")?;
    }
    ann.run(&format!(r#"{animation}.play("attack")"#))?;
    ben.until(&format!(r#"{animation}.current_animation == "attack""#))?;
    // Ben's attack animation ends in a frame that began before Ann's jump was confirmed.
    let stalled = session.folder().join("ben-has-stalled");
    let file = session.folder().join("ann-has-jumped");
    ben.run(&format!(
        r#"var stall := func() -> void:
	FileAccess.open({stalled:?}, FileAccess.WRITE).close()
	while not FileAccess.file_exists({file:?}): player.delay_msec(5)
	{animation}.advance(11.0)
var hook := Timer.new(); hook.timeout.connect(stall, CONNECT_ONE_SHOT)
world.add_child(hook); hook.start(0.001)"#
    ))?;
    ann.until(&format!("FileAccess.file_exists({stalled:?})"))?;
    let version = r#"synced("Actor").get_property_version("AnimationPlayer:current_animation")"#;
    ann.until("is_settled()")?;
    let before: i64 = ann.get(version)?;
    ann.run(&format!(r#"{animation}.play("jump")"#))?;
    ann.until(&format!("{version} > {before} and is_settled()"))?;
    std::fs::write(&file, "").map_err(Failure::of(file.display()))?;
    ben.run("await seconds(0.1)")?;
    ben.until("is_settled()")?;
    for player in [&mut ben, &mut ann] {
        player.until(&format!(r#"{animation}.current_animation == "jump""#))?;
    }
    session.end([ann, ben])
}

#[test]
fn a_write_just_before_another_player_takes_the_node_causes_no_error() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("order-snatch")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership()")?;
    ben.until("synced(\"Cup1\").get_owner_id() == 1")?;
    // `process_frame` is emitted before the frame's events are applied, so the last write comes
    // before the loss of ownership.
    ann.run(
        "var cup := thing(\"Cup1\")
var write := func() -> void:
\twhile cup.synced.is_owner():
\t\tcup.value = Engine.get_process_frames(); cup.position.x += 0.01
\t\tawait cup.get_tree().process_frame
cup.set_meta(\"write\", [self, write]); write.call()
await seconds(0.2)
SyncedTransaction.new().transfer_ownership(cup.synced, 2).commit()
await cup.synced.ownership_changed
await seconds(1.0)
cup.remove_meta(\"write\")",
    )?;
    ann.until("is_settled()")?;
    let value: u64 = ben.get("thing(\"Cup1\").value")?;
    assert_eq!(ann.get::<u64>("thing(\"Cup1\").value")?, value);
    session.end([ann, ben])
}

fn wait_for_end(player: &mut Player, turn: u32) -> Outcome {
    player.until(&format!(
        "world.get_children().all(func(it): return it.starts >= {turn} and it.has_ended())"
    ))?;
    player.run("await seconds(0.2)")?;
    player.until("is_settled()")
}

#[test]
fn a_call_arrives_after_earlier_pooling_and_teleports() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("order-pool")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    ann.run(
        "var door := thing(\"Door\"); var first := purse(\"First\")
synced(\"Second\").ownership_changed.connect(func(_from, _to): \
first.calls.append([door.position.x as int]))",
    )?;
    ben.run(&format!(
        "var count := func() -> void: synced(\"First\").call_synced(\"count\")
synced(\"Door\").request_ownership()
var pooled: Purse = spawner().spawn({PURSE}, {{coins = 4}}); await seconds(0.3)
world.remove_child(pooled); count.call(); await seconds(0.3)
world.add_child(pooled); pooled.coins = 5; count.call()
thing(\"Door\").position.x = 50; synced(\"Door\").teleport(); \
synced(\"Second\").request_ownership()"
    ))?;
    ann.until("purse(\"First\").calls.size() == 3")?;
    let seen: Vec<Vec<u32>> = ann.get("purse(\"First\").calls")?;
    let expected: [&[u32]; 3] = [&[100, 100], &[100, 100, 5], &[50]];
    assert_eq!(seen, expected);
    session.end([ann, ben])
}
