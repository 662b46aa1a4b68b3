//! Scenes that the game frees or reloads during a session.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::all_run,
};

#[test]
fn a_scene_that_the_host_reloads_can_spawn_and_call_in_the_same_frame() -> Outcome {
    in_lockstep();
    let session = GameSession::begin_hosted("reload-spawn")?;
    let mut both = session.join_all(["host", "guest"], "nothing")?;
    // The level is below a plain node, as it is below the tree's root in a game.
    let open_level = r#"var holder := Node.new(); holder.name = "Holder"
holder.add_child(load("res://things/purses.tscn").instantiate()); world.add_child(holder)"#;
    for player in &mut both {
        player.run(&format!("{open_level}; await seconds(0.1)"))?;
        player.until("is_settled()")?;
    }
    let [mut host, mut guest] = both;
    host.run(&format!(
        r#"world.get_node("Holder").free(); {open_level}
world.get_node("Holder/World/SyncedSpawner").spawn("res://things/purse.tscn", {{coins = 7}})
synced("Holder/World/First").call_synced("greet")"#
    ))?;
    for player in [&mut host, &mut guest] {
        player.until(
            "world.get_node(\"Holder/World\").get_children().any(func(it): return it is Purse \
             and it.coins == 7)",
        )?;
        player.until(r#"purse("Holder/World/First").calls == [["greet", 1]]"#)?;
    }
    assert_eq!(host.get::<u32>(r#"journal.count("mutation_rejected")"#)?, 0);
    session.end([guest, host])
}

#[test]
fn carried_nodes_outlive_a_plain_node_that_every_player_frees() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("freed-plain-carrier")?;
    let mut both = session.join_all(["ann", "ben"], "things")?;
    all_run(
        &mut both,
        r#"var boat: Thing = load("res://things/thing.tscn").instantiate(); boat.label = "boat"
var left := world.get_node("Left"); left.position.x = 3; left.add_child(boat)"#,
    )?;
    let [_, ben] = &mut both;
    ben.run("await seconds(0.1)")?;
    ben.until("is_settled()")?;
    ben.run(
        r#"spawner().spawn("res://things/thing.tscn", {label = "rider"}); hang("rider", one("boat"))
synced("Cup1").request_ownership(); thing("Cup1").label = "key"; hang("key", world.get_node("Left"))
for label in ["rider", "key"]: one(label).global_position = Vector3(5, 0, 0)"#,
    )?;
    let are_in_place = "[\"rider\", \"key\"].all(func(it): return one(it) != null and \
        one(it).global_position.distance_to(Vector3(5, 0, 0)) < 0.01)";
    for player in &mut both {
        player.until(&format!(
            r#"is_below("rider", one("boat")) and {are_in_place}"#
        ))?;
    }
    for player in both.iter_mut().rev() {
        player.run(r#"world.get_node("Left").queue_free(); await seconds(0.1)"#)?;
    }
    both[1].run(r#"for label in ["rider", "key"]: one(label).value = 7"#)?;
    for player in &mut both {
        player.until(&format!(
            "{are_in_place} and [\"rider\", \"key\"].all(func(it): return is_below(it, world) \
             and one(it).value == 7)"
        ))?;
    }
    wait_for_same_tree(&mut both)?;
    session.end(both)
}
