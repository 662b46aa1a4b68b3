//! Scripts that free nodes while the extension is using them: in getters, setters, `_ready` and
//! signal handlers.
//!
//! Release builds do not check that a node is alive on each engine call. Test builds do, and report
//! a call on a freed node as an error.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep, player::Player};

const TRAP: &str = "\"res://things/trap.tscn\"";
const FREED: &str = "a script freed the instance";
/// gdext prints this once per class, if a script frees the node whose method is running.
const FREED_IN_CALL: &str = "Godot object destroyed during Godot->Rust call";
const FREE_SYNCED_NODE: &str = "trap.synced.free()";
const FREE_STAGE: &str = "stage.free()";
const FREE_SPAWNER: &str = "stage.get_node(\"SyncedSpawner\").free()";

/// Runs GDScript with a `stage` and its `spawner`.
fn run_at(player: &mut Player, stage: usize, statements: &str) -> Outcome {
    player.run(&format!(
        "var stage := world.get_node(\"Stage{stage}\"); var spawner: SyncedSpawner = \
         stage.get_node(\"SyncedSpawner\"); {statements}"
    ))
}

/// Returns GDScript that makes the next spawned trap run `what` at the given moment.
fn at(moment: &str, what: &str) -> String {
    format!("Trap.prepared[&\"{moment}\"] = (func(trap: Trap) -> void: {what})")
}

/// Checks that both players still see each other's changes.
fn check_board(players: &mut [Player; 2]) -> Outcome {
    for (writer, label) in [(0, "one"), (1, "other")] {
        players[writer].run(&format!("thing(\"Board\").label = \"{label}\""))?;
        players[1 - writer].until(&format!("thing(\"Board\").label == \"{label}\""))?;
    }
    Ok(())
}

#[test]
fn a_body_can_be_freed_while_its_synced_node_remains() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-root")?;
    let mut players = session.join_all(["ann", "ben"], "stages")?;
    players[0].run("await seconds(0.2); world.get_node(\"Ball\").free(); await seconds(0.5)")?;
    for change in ["request_ownership", "release_ownership"] {
        players[1].run(&format!(
            "world.get_node(\"BallSync\").{change}(); await seconds(0.3)"
        ))?;
    }
    check_board(&mut players)?;
    session.end(players)
}

#[test]
fn a_spawned_scene_can_free_nodes_that_the_spawn_is_using() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-while-spawned")?;
    let mut players = session.join_all(["ann", "ben"], "stages")?;
    let freed = [
        ("set", FREE_SYNCED_NODE),
        ("set", FREE_SPAWNER),
        ("set", FREE_STAGE),
        ("ready", FREE_SYNCED_NODE),
        ("ready", FREE_SPAWNER),
        ("get", FREE_SYNCED_NODE),
        ("get", FREE_SPAWNER),
    ];
    for (stage, (moment, what)) in (1..).zip(freed) {
        let spawn = format!("spawner.spawn({TRAP}, {{label = \"new\"}}); await seconds(0.1)");
        let statements = format!("{}; {spawn}", at(moment, what));
        run_at(&mut players[0], stage, &statements)?;
    }
    let free_it = format!(
        "spawner.spawned.connect(func(it: Node) -> void: it.free()); \
         thing(\"Board\").value = spawner.spawn({TRAP}) == null and spawner.spawn_custom(0) == null"
    );
    let build = format!(
        "spawner.spawn_function = func(_data: int) -> Node: return load({TRAP}).instantiate()"
    );
    for player in &mut players {
        run_at(player, 8, &build)?;
    }
    run_at(&mut players[0], 8, &free_it)?;
    assert!(players[0].get::<bool>("thing(\"Board\").value")?);
    check_board(&mut players)?;
    let [ann, ben] = players;
    ann.quit_expecting(&[FREED, FREED_IN_CALL])?;
    session.end([ben])
}

#[test]
fn a_remotely_spawned_scene_can_free_nodes_that_the_spawn_is_using() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-while-added")?;
    let mut players = session.join_all(["ann", "ben"], "stages")?;
    let freed = [
        ("set", FREE_SYNCED_NODE),
        ("set", FREE_SPAWNER),
        ("set", FREE_STAGE),
        ("ready", FREE_SYNCED_NODE),
        ("ready", FREE_SPAWNER),
        ("get", FREE_SYNCED_NODE),
        ("get", FREE_STAGE),
    ];
    for (stage, (moment, what)) in (1..).zip(freed) {
        run_at(&mut players[1], stage, &at(moment, what))?;
        let spawn = format!("spawner.spawn({TRAP}, {{label = \"new\"}})");
        run_at(&mut players[0], stage, &spawn)?;
        players[1].until("Trap.prepared.is_empty()")?;
    }
    check_board(&mut players)?;
    let [ann, ben] = players;
    ben.quit_expecting(&[FREED])?;
    session.end([ann])
}

#[test]
fn a_getter_can_free_nodes_that_change_owner_or_parent() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-by-getter")?;
    let mut players = session.join_all(["ann", "ben"], "stages")?;
    let board = "thing(\"Board\")";
    let leave_stage = format!("trap.reparent({board}); {FREE_STAGE}");
    let to_board = "trap.synced.reparent_synced(thing(\"Board\"))";
    // Reparenting reads the label twice: for earlier writes, and after the move.
    let calls = [
        (1, FREE_SYNCED_NODE, "trap.synced.release_ownership()"),
        (1, FREE_SYNCED_NODE, to_board),
        (2, FREE_SYNCED_NODE, to_board),
        (1, &leave_stage, "trap.synced.reparent_synced(stage)"),
        (2, &leave_stage, "trap.synced.reparent_synced(stage)"),
        (1, "trap.get_node(\"SyncedGrab\").free()", "grab.release()"),
        (1, FREE_SYNCED_NODE, "grab.release()"),
    ];
    for (stage, (read, what, call)) in (1..).zip(calls) {
        let statements = format!(
            "var trap: Trap = spawner.spawn({TRAP}); var hand: Trap = spawner.spawn({TRAP}); \
             trap.synced.request_ownership(); hand.synced.request_ownership(); \
             var grab: SyncedGrab = trap.get_node(\"SyncedGrab\"); await seconds(0.2); \
             grab.grab(hand.synced); await seconds(0.2); trap.at_reads.assign([(func() -> void: \
             pass), (func() -> void: {what})].slice(-{read})); {call}; await seconds(0.2)"
        );
        run_at(&mut players[0], stage, &statements)?;
    }
    check_board(&mut players)?;
    let [ann, ben] = players;
    let expected = [
        FREED_IN_CALL,
        "the new parent was freed",
        "the node was reparented only locally",
        "The node keeps its current parent",
    ];
    ann.quit_expecting(&expected)?;
    session.end([ben])
}

#[test]
fn a_node_freed_during_reparenting_is_forgotten() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-while-moved")?;
    let mut players = session.join_all(["ann", "ben"], "stages")?;
    let spawn = format!("for number in 2: spawner.spawn({TRAP}, {{}}, false)");
    run_at(&mut players[0], 1, &spawn)?;
    let traps = ["Stage1/Trap_1_1", "Stage1/Trap_1_2"];
    for (player, trap) in players.iter_mut().zip(traps) {
        player.until(&format!("has_thing(\"{trap}\")"))?;
        player.run(&format!(
            "var trap: Trap = world.get_node(\"{trap}\"); trap.tree_exited.connect(func() -> \
             void: trap.synced.free(), CONNECT_ONE_SHOT)"
        ))?;
    }
    for trap in traps {
        players[0].run(&format!(
            "var trap: Trap = world.get_node(\"{trap}\"); \
             trap.synced.reparent_synced(thing(\"Board\"))"
        ))?;
    }
    players[1].until("thing(\"Board\").get_child_count() > 1")?;
    check_board(&mut players)?;
    let [ann, ben] = players;
    ann.quit_expecting(&[FREED_IN_CALL])?;
    session.end([ben])
}

#[test]
fn a_grab_can_be_freed_by_its_own_signals() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-grab")?;
    let mut ann = session.open("ann", "stages")?;
    ann.run(
        "var scene: PackedScene = load(\"res://things/trap.tscn\"); \
         var hand: Trap = scene.instantiate(); hand.name = \"Hand\"; \
         var trap: Trap = scene.instantiate(); world.add_child(hand); world.add_child(trap); \
         var grab: SyncedGrab = trap.get_node(\"SyncedGrab\"); grab.grabbed.connect(func(_hand: \
         SyncedNode) -> void: trap.free()); grab.grab(hand.synced); await seconds(0.2)",
    )?;
    // Godot itself reports an error for freeing a node during its own signal.
    ann.quit_expecting(&["signal is being emitted", FREED_IN_CALL])
}
