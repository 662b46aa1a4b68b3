//! Scene nodes that guests may not despawn, and carried nodes that outlive their parent.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

/// The ways in which a script can remove the carrier `it`.
const REMOVALS: [&str; 3] = [
    "it.synced.despawn()",
    "it.queue_free()",
    "it.get_parent().remove_child(it); await seconds(0.1); it.free()",
];

/// Waits until the node with this label is a descendant of the deck, at the given global position.
fn wait_on_deck(player: &mut Player, label: &str, position: &str) -> Outcome {
    player.until(&format!(
        "is_below({label:?}, world.get_node(\"Deck\")) and \
         one({label:?}).global_position.distance_to({position}) < 0.01"
    ))
}

/// Spawns a carrier at (10, 0, -2), whose holster is at (10, 1, -2.5).
fn spawn_carrier(player: &mut Player, label: &str) -> Outcome {
    player.run(&format!(
        "spawner().spawn(\"res://things/carrier.tscn\", {{label = {label:?}, position = \
         Vector3(2, 0, 0)}})"
    ))
}

/// Requests ownership of a node and reparents it to `parent`, at `height` above it.
fn load(player: &mut Player, label: &str, parent: &str, height: u32) -> Outcome {
    player.run(&format!(
        "var it := one({label:?}); it.synced.request_ownership(); \
         it.global_position = {parent}.global_position + Vector3.UP * {height}; \
         hang({label:?}, {parent})"
    ))
}

#[test]
fn a_denied_despawn_of_a_scene_node_names_the_setting_to_change() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("protected")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cargo")?;
    ben.run("for name in [\"Key\", \"Note\", \"Coin\"]: synced(name).request_ownership()")?;
    ben.run("synced(\"Key\").despawn(); synced(\"Key\").despawn(); thing(\"Note\").queue_free()")?;
    ben.until("journal.count(\"mutation_rejected\") == 2")?;
    ben.run("synced(\"Coin\").despawn()")?;
    ann.until("not has_thing(\"Coin\")")?;
    assert_eq!(ben.count_in_log("players_can_despawn"), 2);
    // The key has despawn_with_owner.
    ben.quit_expecting(&[
        "Key/SyncedNode: the despawn was rejected",
        "Note/SyncedNode: the node was freed only locally",
    ])?;
    ann.until("synced(\"Key\").get_owner_id() == 0 and synced(\"Note\").get_owner_id() == 0")?;
    session.end([ann])
}

#[test]
fn carried_nodes_stay_in_place_when_the_owner_of_their_carriers_leaves() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("carrier-leaves")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "cargo")?;
    spawn_carrier(&mut ben, "avatar")?;
    spawn_carrier(&mut ben, "bag")?;
    spawn_carrier(&mut ann, "rider")?;
    load(&mut ben, "bag", "one(\"avatar\")", 10)?;
    load(&mut ben, "key", "one(\"bag\").get_node(\"Holster\")", 1)?;
    load(&mut ben, "note", "one(\"avatar\").get_node(\"Holster\")", 2)?;
    load(&mut ben, "crate", "one(\"avatar\")", 4)?;
    ann.until("one(\"avatar\") != null")?;
    load(&mut ann, "rider", "one(\"avatar\")", 5)?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let [mut ann, mut ben] = both;
    ben.run("SyncedSession.leave()")?;
    // The scene's own nodes remain after the session has ended.
    ben.until("one(\"avatar\") == null")?;
    ben.until("has_thing(\"Key\") and has_thing(\"Note\") and has_thing(\"Crate\")")?;
    ben.quit()?;
    ann.until("one(\"avatar\") == null and one(\"bag\") == null")?;
    let mut both = [ann, session.join("late", "cargo")?];
    wait_for_same_tree(&mut both)?;
    for player in &mut both {
        wait_on_deck(player, "key", "Vector3(10, 12, -2.5)")?;
        wait_on_deck(player, "note", "Vector3(10, 3, -2.5)")?;
        wait_on_deck(player, "crate", "Vector3(10, 4, -2)")?;
        wait_on_deck(player, "rider", "Vector3(10, 5, -2)")?;
    }
    session.end(both)
}

#[test]
fn a_carried_node_stays_in_place_however_a_script_removes_its_carrier() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("carrier-removed")?;
    let mut both = session.join_all(["ann", "ben"], "cargo")?;
    for (height, removal) in (1..).zip(REMOVALS) {
        let [ann, ben] = &mut both;
        spawn_carrier(ann, "bag")?;
        load(ann, "key", "one(\"bag\").get_node(\"Holster\")", height)?;
        ben.until("one(\"bag\") != null and one(\"bag\").is_ancestor_of(one(\"key\"))")?;
        ann.run(&format!(
            "one(\"key\").rung = [{height}]; var it := one(\"bag\"); {removal}"
        ))?;
        for player in &mut both {
            player.until("one(\"bag\") == null and is_settled()")?;
            wait_on_deck(player, "key", &format!("Vector3(10, 1 + {height}, -2.5)"))?;
        }
        // The node is the same instance, and was not reloaded from the scene file.
        assert_eq!(both[0].get::<Vec<u32>>("one(\"key\").rung")?, [height]);
    }
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_node_stays_in_place_if_its_carrier_is_removed_before_the_reparent_is_confirmed() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("carrier-removed-early")?;
    let mut both = session.join_all(["ann", "ben"], "cargo")?;
    both[1].run("SyncedSession.debug.set_network_conditions({round_trip_msec = 100})")?;
    for (height, removal) in (1..).zip(REMOVALS) {
        let [ann, ben] = &mut both;
        spawn_carrier(ben, "bag")?;
        ann.until("one(\"bag\") != null")?;
        ben.run(&format!(
            "var it := one(\"bag\"); one(\"key\").synced.request_ownership(); \
             one(\"key\").global_position = Vector3.UP * {height}; hang(\"key\", it); {removal}"
        ))?;
        for player in &mut both {
            player.until("one(\"bag\") == null and is_settled()")?;
            wait_on_deck(player, "key", &format!("Vector3.UP * {height}"))?;
        }
        wait_for_same_tree(&mut both)?;
    }
    session.end(both)
}
