//! Synced nodes of a scene, and nodes that are spawned.

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

#[test]
fn one_scene_instanced_twice_gives_nodes_that_do_not_collide() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("two-rooms")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    let ids = "[synced(\"Room1/Lamp\"), synced(\"Room2/Lamp\")].map(func(lamp): return \
        str(lamp.get_synced_id()))";
    let of_ann: [String; 2] = ann.get(ids)?;
    assert_ne!(of_ann[0], of_ann[1]);
    assert_eq!(
        of_ann,
        ben.get::<[String; 2]>(ids)?,
        "ids differ between players"
    );

    ann.run("synced(\"Room1/Lamp\").request_ownership(); thing(\"Room1/Lamp\").color = Color.RED")?;
    ben.run(
        "synced(\"Room2/Lamp\").request_ownership(); thing(\"Room2/Lamp\").color = Color.BLUE",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "thing(\"Room1/Lamp\").color == Color.RED and thing(\"Room2/Lamp\").color == Color.BLUE"
        )?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_spawned_node_appears_locally_at_once_and_then_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("spawning")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run(
        "for number in 3: spawner().spawn(\"res://things/thing.tscn\", {label = \"new %d\" % \
         number})",
    )?;
    assert_eq!(
        ann.get::<u32>("labelled(\"new\").size()")?,
        3,
        "a spawned node does not appear immediately"
    );
    ben.until("labelled(\"new\").size() == 3")?;
    assert!(ben.get::<bool>("labelled(\"new 1\")[0].synced.get_owner_id() == 1")?);

    ann.run("labelled(\"new 0\")[0].synced.despawn(); labelled(\"new 1\")[0].queue_free()")?;
    for player in [&mut ann, &mut ben] {
        player
            .until("labelled(\"new\").size() == 1 and labelled(\"new\")[0].label == \"new 2\"")?;
    }
    ben.run("labelled(\"new\")[0].synced.despawn()")?;
    ben.until("journal.last(\"mutation_rejected\").slice(1, 2) == [\"not_owner\"]")?;
    assert_eq!(
        ben.get::<u32>("labelled(\"new\").size()")?,
        1,
        "a despawn by a non-owner was not reverted"
    );
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

/// Builds a wall with lamps, each a synced node.
const BUILD_WALL: &str = "spawner().spawn_function = func(data: Dictionary) -> Node:
\tvar wall := Thing.new()
\twall.name = \"Wall\"
\twall.scale = data.size
\tvar built := [wall]
\tfor lamp_name: String in data.lamps:
\t\tbuilt.append(Thing.new())
\t\tbuilt[-1].name = lamp_name
\t\twall.add_child(built[-1])
\tfor part: Thing in built:
\t\tvar synced_node := SyncedNode.new()
\t\tsynced_node.name = \"SyncedNode\"
\t\tsynced_node.confirmed_properties = [\"label\"]
\t\tpart.add_child(synced_node)
\treturn wall";

#[test]
fn a_spawn_function_builds_the_node_for_everyone_including_late_joiners() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("spawn-function")?;
    let mut players = Vec::new();
    for name in ["ann", "ben", "late"] {
        let mut player = session.open(name, "things")?;
        player.run(BUILD_WALL)?;
        players.push(player);
    }
    let [mut ann, mut ben, mut late] =
        <[Player; 3]>::try_from(players).map_err(|_| Failure::new("expected three players"))?;
    session.connect(&mut ann)?;
    session.connect(&mut ben)?;
    let data = "{size = Vector3(2, 1, 1), lamps = [\"Left\", \"Right\"]}";
    let name: String = ann.get(&format!("spawner().spawn_custom({data}).name"))?;
    ann.run(&format!(
        "thing({name:?}).label = \"a wall\"; thing(\"{name}/Right\").label = \"lit\""
    ))?;
    session.connect(&mut late)?;
    for player in [&mut ann, &mut ben, &mut late] {
        player.until(&format!(
            "has_thing({name:?}) and thing({name:?}).scale.x == 2.0 and thing({name:?}).label == \
             \"a wall\""
        ))?;
        player.until(&format!("thing(\"{name}/Right\").label == \"lit\""))?;
    }
    ann.run("spawner().spawn_function = func(_data: Variant) -> Node: return Node.new()")?;
    ann.run("spawner().spawn_custom(1); spawner().spawn_custom(RID())")?;
    let mut all = [ann, ben, late];
    wait_for_same_tree(&mut all)?;
    let [ann, ben, late] = all;
    ann.quit_expecting(&[
        "spawn_custom: the node returned by spawn_function has no SyncedNode for its root node",
        "spawn_custom: invalid data",
    ])?;
    session.end([ben, late])
}

#[test]
fn a_large_spawned_scene_can_spawn_another_in_ready() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("spawn-within")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    for player in [&mut ann, &mut ben] {
        player.run(BUILD_WALL)?;
    }
    ann.run(
        "player.get_tree().node_added.connect(func(node: Node) -> void:
\tif node.name == &\"Lamp0\":
\t\tspawner().spawn(\"res://things/thing.tscn\", {label = \"within\"}))",
    )?;
    ann.run(
        "spawner().spawn_custom({size = Vector3.ONE, lamps = range(100).map(func(number: int) -> \
         String: return \"Lamp%d\" % number)})",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until("labelled(\"within\").size() == 1 and is_settled()")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_reparented_node_keeps_its_global_position_for_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("reparenting")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    for player in [&mut ann, &mut ben] {
        player.run("world.get_node(\"Left\").position = Vector3(-4, 0, 0)")?;
    }
    ann.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").position = Vector3(1, 2, 3)")?;
    ben.until("thing(\"Cup1\").position == Vector3(1, 2, 3)")?;
    ann.run("synced(\"Cup1\").reparent_synced(world.get_node(\"Left\"))")?;
    assert!(
        ann.get::<bool>("has_thing(\"Left/Cup1\")")?,
        "the reparenting does not take effect immediately"
    );
    for player in [&mut ann, &mut ben] {
        player.until("has_thing(\"Left/Cup1\") and not has_thing(\"Cup1\")")?;
        player.until("thing(\"Left/Cup1\").global_position.is_equal_approx(Vector3(1, 2, 3))")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}
