//! Synced nodes that the game frees, moves and adds with Godot's own methods.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
};

#[test]
fn a_scene_node_is_freed_for_everyone_unless_another_player_owns_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-free")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").queue_free()")?;
    ann.run("synced(\"Cup2\").request_ownership(); thing(\"Cup2\").free()")?;
    ben.until("not has_thing(\"Cup1\") and not has_thing(\"Cup2\")")?;
    let [mut late] = session.join_all(["late"], "things")?;
    late.until("not has_thing(\"Cup1\") and not has_thing(\"Cup2\")")?;
    ben.run("thing(\"Cup4\").queue_free()")?;
    ann.until("not has_thing(\"Cup4\")")?;
    ann.run("synced(\"Cup3\").request_ownership()")?;
    ben.until("synced(\"Cup3\").get_owner_id() == 1")?;
    ben.run("thing(\"Cup3\").free(); await seconds(0.1)")?;
    ann.run("thing(\"Cup3\").label = \"here\"")?;
    late.until("thing(\"Cup3\").label == \"here\"")?;
    for player in [ann, late] {
        player.quit()?;
    }
    ben.quit_expecting(&["Cup3/SyncedNode: the node was freed only locally"])?;
    session.end([])
}

#[test]
fn a_plain_reparent_is_reverted_and_the_error_names_the_alternative() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-reparent")?;
    let [mut ann, ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run(
        "var new := spawner().spawn(\"res://things/thing.tscn\", {label = \"new\"}); \
         await seconds(0.3); new.reparent(world.get_node(\"Left\"))",
    )?;
    ann.until("labelled(\"new\")[0].get_parent().name != \"Left\"")?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let [ann, ben] = both;
    ann.quit_expecting(&["Use reparent_synced() instead of reparent()"])?;
    session.end([ben])
}

#[test]
fn a_spawn_sets_the_transform_exported_variables_and_listed_properties() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-spawn")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "purses")?;
    let name: String = ben.get(
        "spawner().spawn(\"res://things/purse.tscn\", {scale = Vector3(2, 2, 2), exported = 3, \
         listed = 4, is_admin = true}).name",
    )?;
    let [mut late] = session.join_all(["late"], "purses")?;
    for player in [&mut ann, &mut ben, &mut late] {
        player.until(&format!("has_thing({name:?})"))?;
        let seen: (f32, u32, u32, bool) = player.get(&format!(
            "[purse({name:?}).scale.x, purse({name:?}).exported, purse({name:?}).listed, \
             purse({name:?}).is_admin]"
        ))?;
        assert_eq!(seen, (2.0, 3, 4, false));
    }
    ben.quit_expecting(&["add \"is_admin\" to the spawner's spawn_properties"])?;
    session.end([ann, late])
}

#[test]
fn a_misspelled_property_is_reported_once() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-misspelt")?;
    let [mut ann] = session.join_all(["ann"], "things")?;
    ann.run(
        "var thing: Node = load(\"res://things/thing.tscn\").instantiate(); \
         thing.name = \"Misspelt\"; thing.get_node(\"SyncedNode\").confirmed_properties = \
         [\"scoer\"]; world.get_node(\"Left\").add_child(thing); \
         spawner().spawn(\"res://things/thing.tscn\", {label = \"new\", postion = Vector3.ONE}); \
         await seconds(2.0)",
    )?;
    ann.until("labelled(\"new\").size() == 1")?;
    ann.quit_expecting(&["has no property \"scoer\"", "spawn: \"postion\" is not set"])?;
    session.end([])
}

#[test]
fn a_subproperty_without_its_node_gets_the_right_path_as_a_hint() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-subproperty")?;
    let [mut ann] = session.join_all(["ann"], "nothing")?;
    ann.run(
        "add_synced(\"Colon\", Node3D.new(), {live_properties = [\"rotation:y\"]}); \
         add_synced(\"Dot\", Node3D.new(), {live_properties = [\"scale.x\"]}); await seconds(0.5)",
    )?;
    ann.quit_expecting(&["write \".:rotation:y\"", "write \".:scale:x\""])?;
    session.end([])
}

#[test]
fn adding_a_spawnable_scene_with_add_child_is_reported() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-add")?;
    let [mut ann, ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run(
        "var new: Node = load(\"res://things/thing.tscn\").instantiate(); new.name = \"7\"; \
         spawner().get_node(spawner().spawn_path).add_child(new)",
    )?;
    ann.quit_expecting(&["To add it for everyone, call spawn()"])?;
    session.end([ben])
}

#[test]
fn moving_a_live_node_without_owning_it_is_reported_and_reverted() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-move")?;
    let [ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ben.run("await seconds(0.5); thing(\"Cup1\").position = Vector3(5, 5, 5)")?;
    ben.until("thing(\"Cup1\").position != Vector3(5, 5, 5)")?;
    ben.quit_expecting(&[
        "only the node's owner may change a live property. Call request_ownership() first",
    ])?;
    session.end([ann])
}

#[test]
fn a_pooled_scene_disappears_for_everyone_and_returns_with_its_name() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-pool")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cargo")?;
    ben.run(
        "var it := spawner().spawn(\"res://things/carrier.tscn\", {label = \"new\"}); \
         player.set_meta(\"it\", it)",
    )?;
    let find = "var it: Thing = player.get_meta(\"it\"); var deck := world.get_node(\"Deck\")";
    ann.until("has_thing(\"Deck/Carrier_2_1\")")?;
    ben.run(&format!("{find}; deck.remove_child(it)"))?;
    ann.until("not has_thing(\"Deck/Carrier_2_1\")")?;
    // The node that is spawned in the same frame gets a later id.
    ben.run(&format!(
        "{find}; it.label = \"back\"; deck.add_child(it); \
         spawner().spawn(\"res://things/thing.tscn\", {{label = \"next\"}})"
    ))?;
    ann.until(
        "one(\"next\") != null and one(\"back\") != null and one(\"back\").name == \"Carrier_2_1\"",
    )?;
    // The node is added back before the server has responded.
    ben.run(&format!(
        "{find}; deck.remove_child(it); await player.get_tree().process_frame; \
         await player.get_tree().process_frame; deck.add_child(it); it.label = \"again\"; \
         it.get_node(\"Holster\").color = Color.RED"
    ))?;
    let late = session.join("late", "cargo")?;
    let mut all = [ann, ben, late];
    for player in &mut all {
        player.until(
            "one(\"again\") != null and one(\"again\").name == \"Carrier_2_1\" and \
             one(\"again\").get_node(\"Holster\").color == Color.RED",
        )?;
    }
    wait_for_same_tree(&mut all)?;
    session.end(all.into_iter().rev())
}

#[test]
fn each_unreplicated_tree_change_reports_one_error() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("own-local")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    // Code that runs on every machine may rename nodes.
    for player in [&mut ann, &mut ben] {
        player.run("spawner().spawned.connect(func(it: Node) -> void: it.name = \"Named\")")?;
    }
    ann.run("spawner().spawn(\"res://things/thing.tscn\")")?;
    ben.until("has_thing(\"Named\") and is_settled()")?;
    let errors = [
        (
            "world.get_node(\"Left\").add_child(world.get_node(\"Room1\").duplicate(), true)",
            "Left/Room1/Lamp/SyncedNode: the node was copied",
        ),
        (
            "thing(\"Cup1\").name = \"Mug\"",
            "Mug/SyncedNode: the root was renamed",
        ),
        (
            "var it := thing(\"Cup2\"); world.remove_child(it); await seconds(0.1); it.free()",
            "Cup2/SyncedNode: the node was removed from the tree",
        ),
        (
            "var it := thing(\"Named\"); world.remove_child(it); await seconds(0.1); it.free()",
            "Named/SyncedNode: the node was removed from the tree",
        ),
        (
            "var it := thing(\"Cup3\"); var other := scripted(Node3D.new(), \"extends \
             Node3D\\nvar color\\nvar label\\nvar value\"); other.name = it.name; \
             it.replace_by(other); it.free()",
            "Cup3/SyncedNode: the root was replaced",
        ),
    ];
    for (change, _) in errors {
        ben.run(&format!("{change}; await seconds(0.1)"))?;
    }
    assert_eq!(ben.count_in_log("ERROR: "), errors.len());
    ben.quit_expecting(&errors.map(|(_, error)| error))?;
    session.end([ann])
}
