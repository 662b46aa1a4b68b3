//! Rejected changes, and the reasons reported to the player.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

#[test]
fn writing_another_players_node_is_rejected_and_undone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("not-owner")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("synced(\"Cup1\").request_ownership(); thing(\"Cup1\").label = \"mine\"")?;
    ben.until("synced(\"Cup1\").get_owner_id() == 1 and thing(\"Cup1\").label == \"mine\"")?;
    ben.run("synced(\"Cup2\").request_ownership(); await seconds(0.3)")?;
    let before = wait_for_same_tree(std::slice::from_mut(&mut ann))?;

    ben.run("thing(\"Cup1\").label = \"stolen\"")?;
    ben.until(
        "journal.of(synced(\"Cup1\"), \"write_rejected\").map(func(it): return it[0]) == \
         [\"not_owner\"]",
    )?;
    ben.until("thing(\"Cup1\").label == \"mine\"")?;
    for (attempt, code) in [
        (
            "SyncedTransaction.new().set_property(synced(\"Cup1\"), \"label\", \
             \"stolen\").commit()",
            "not_owner",
        ),
        ("synced(\"Cup1\").request_ownership()", "not_owner"),
        ("synced(\"Cup1\").despawn()", "not_owner"),
        ("synced(\"Cup1\").give_ownership(2)", "not_owner"),
        (
            "SyncedTransaction.new().set_property(synced(\"Rules\"), \"label\", \"mine\").commit()",
            "server_only",
        ),
        ("synced(\"Rules\").call_synced(\"ring\")", "server_only"),
        (
            "SyncedTransaction.new().transfer_ownership(synced(\"Cup2\"), 99).commit()",
            "player_missing",
        ),
    ] {
        assert_rejected(&mut ben, attempt, code)?;
    }
    let mut both = [ann, ben];
    assert_eq!(wait_for_same_tree(&mut both)?, before);
    let [ann, ben] = both;
    ben.quit_expecting(&["is not synced: this player may not write the node"])?;
    session.end([ann])
}

#[test]
fn proposals_for_a_missing_node_are_rejected() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("missing-node")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("spawner().spawn(\"res://things/thing.tscn\", {label = \"new\"})")?;
    ben.until("labelled(\"new\").size() == 1")?;
    // The second proposal is made while the node still exists here.
    assert_rejected(
        &mut ann,
        "labelled(\"new\")[0].synced.despawn(); labelled(\"new\")[0].synced.call_synced(\"ring\")",
        "node_missing",
    )?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn an_unsupported_value_is_rejected_with_a_reason_and_undone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("unsupported-values")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    ann.run("thing(\"Board\").value = \"good\"")?;
    ben.until("thing(\"Board\").value == \"good\"")?;
    for (value, code) in [
        ("RID()", "unsupported_value"),
        ("Callable(player, \"get_path\")", "unsupported_value"),
        ("NAN", "unsupported_value"),
        ("Vector3(0, NAN, 0)", "unsupported_value"),
        ("[1, [NAN]]", "unsupported_value"),
        ("Resource.new()", "unsupported_value"),
        ("player", "unsupported_value"),
        ("\"x\".repeat(132000)", "too_large"),
    ] {
        ann.run(&format!("thing(\"Board\").value = {value}"))?;
        ann.until(&format!(
            "journal.of(synced(\"Board\"), \"write_rejected\").map(func(it): return it[0]) == \
             [{code:?}]"
        ))?;
        ann.until(
            "typeof(thing(\"Board\").value) == TYPE_STRING and thing(\"Board\").value == \"good\"",
        )?;
        ann.run("journal.of(synced(\"Board\"), \"write_rejected\").clear()")?;
        let sent: u32 = ann.get(&format!(
            "synced(\"Board\").call_synced(\"ring\", [{value}])"
        ))?;
        assert_eq!(sent, 0, "{value} was sent as an argument");
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    let [ann, ben] = both;
    ann.quit_expecting(&["was changed locally but is not synced", "invalid argument"])?;
    session.end([ben])
}

/// A node whose first three properties cannot be synced.
const ODD: &str = "extends Node
var area := AABB(Vector3.ZERO, Vector3.ONE)
var mesh: Mesh = BoxMesh.new()
var meshes: Array[Mesh] = [BoxMesh.new()]
var label := \"\"
";

#[test]
fn an_unsupported_property_does_not_stop_the_others_from_syncing() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("odd-properties")?;
    let mut players = session.join_all(["ann", "ben"], "things")?;
    let script = serde_json::Value::from(ODD);
    for player in &mut players {
        player.run(&format!(
            "add_synced(\"Odd\", scripted(Node.new(), {script}), {{confirmed_properties = \
             [\"area\", \"mesh\", \"meshes\", \"label\"], write_access = \
             SyncedNode.ACCESS_ANYONE}})"
        ))?;
    }
    let [mut ann, mut ben] = players;
    let odd = "world.get_node(\"Odd\")";
    ann.run(&format!("{odd}.label = \"by ann\"; {odd}.area.size.x = 7"))?;
    ben.until(&format!("{odd}.label == \"by ann\""))?;
    ben.run(&format!("{odd}.label = \"by ben\""))?;
    ann.until(&format!("{odd}.label == \"by ben\""))?;
    assert!(ann.get::<bool>(&format!("{odd}.area.size.x == 7.0"))?);
    assert!(ben.get::<bool>(&format!(
        "{odd}.area.size.x == 1.0 and {odd}.mesh is BoxMesh and {odd}.meshes.size() == 1"
    ))?);
    // The same applies to a spawned node.
    ann.run(
        "spawner().spawn(\"res://things/thing.tscn\", {label = \"new\", value = BoxMesh.new()})",
    )?;
    ben.until("has_thing(\"Thing_1_1\")")?;
    ann.run("thing(\"Thing_1_1\").label = \"newer\"")?;
    ben.until("thing(\"Thing_1_1\").label == \"newer\"")?;
    let errors = [
        "Odd/SyncedNode: property \"area\" is of type AABB, which cannot be synced",
        "Odd/SyncedNode: property \"mesh\" is of type BoxMesh, which cannot be synced",
        "Odd/SyncedNode: property \"meshes\": a reference to a node",
    ];
    ben.quit_expecting(&errors)?;
    let spawned = "property \"value\" is of type BoxMesh";
    ann.quit_expecting(&[&errors[..], &[spawned]].concat())?;
    session.end([])
}

#[test]
fn an_oversized_transaction_is_rejected_as_too_large() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("too-large")?;
    let mut ann = session.join("ann", "things")?;
    let before = wait_for_same_tree(std::slice::from_mut(&mut ann))?;
    ann.run("synced(\"Board\").set_meta(\"long\", \"x\".repeat(100000))")?;
    for steps in [3, 5, 70] {
        let step =
            ".set_property(synced(\"Board\"), \"value\", synced(\"Board\").get_meta(\"long\"))";
        assert_rejected(
            &mut ann,
            &format!("SyncedTransaction.new(){}.commit()", step.repeat(steps)),
            "too_large",
        )?;
    }
    assert_eq!(wait_for_same_tree(std::slice::from_mut(&mut ann))?, before);
    session.end([ann])
}

#[test]
fn a_guest_is_told_of_each_refusal_once_and_the_advice_works() -> Outcome {
    in_lockstep();
    crate::attachments::play("refusals")
}

fn assert_rejected(player: &mut Player, attempt: &str, code: &str) -> Outcome {
    player.run("journal.all(\"mutation_rejected\").clear()")?;
    player.run(attempt)?;
    player.until("journal.count(\"mutation_rejected\") == 1")?;
    let (_, actual, message): (u64, String, String) =
        player.get("journal.last(\"mutation_rejected\")")?;
    assert_eq!(actual, code, "{attempt}: {message}");
    assert!(!message.is_empty());
    Ok(())
}
