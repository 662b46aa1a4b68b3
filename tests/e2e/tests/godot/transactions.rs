//! Transactions apply all of their changes or none.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

#[test]
fn a_transaction_whose_guards_hold_is_applied_as_a_whole() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("transaction-holds")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    own_two_cups(&mut ann)?;
    ann.run(
        "SyncedTransaction.new().require_exists(synced(\"Cup1\")).require_owner(synced(\
         \"Cup2\"), me)\
         .require_version(synced(\"Cup1\"), \"label\", \
         synced(\"Cup1\").get_property_version(\"label\"))\
         .set_property(synced(\"Cup1\"), \"label\", \"one\").set_property(synced(\"Cup2\"), \
         \"label\", \"two\")\
         .reparent(synced(\"Cup2\"), world.get_node(\"Left\")).call_method(synced(\"Cup1\"), \
         \"ring\", [7])\
         .transfer_ownership(synced(\"Cup1\"), 2).commit()",
    )?;
    for player in [&mut ann, &mut ben] {
        player
            .until("synced(\"Cup1\").get_owner_id() == 2 and thing(\"Cup1\").label == \"one\"")?;
        player.until("thing(\"Left/Cup2\").label == \"two\" and thing(\"Cup1\").rung == [7]")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_transaction_whose_guard_fails_changes_nothing() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("transaction-fails")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    own_two_cups(&mut ann)?;
    let mut before = wait_for_same_tree(std::slice::from_mut(&mut ann))?;
    for guard in [
        "require_owner(synced(\"Cup1\"), 2)",
        "require_version(synced(\"Cup1\"), \"label\", \
         synced(\"Cup1\").get_property_version(\"label\") + 1)",
    ] {
        ann.run(&format!(
            "SyncedTransaction.new().{guard}.set_property(synced(\"Cup1\"), \"label\", \
             \"no\").commit()"
        ))?;
        ann.until("journal.last(\"mutation_rejected\").slice(1, 2) == [\"guard_failed\"]")?;
        let after = wait_for_same_tree(std::slice::from_mut(&mut ann))?;
        assert_eq!(before, after, "{guard}");
        before = after;
        ann.run("journal.all(\"mutation_rejected\").clear()")?;
    }
    // The first step is allowed, the second one is not.
    ben.run(
        "SyncedTransaction.new().set_property(synced(\"Board\"), \"label\", \"no\")\
         .set_property(synced(\"Cup1\"), \"label\", \"no\").commit()",
    )?;
    ben.until("journal.last(\"mutation_rejected\").slice(1, 2) == [\"not_owner\"]")?;
    let mut both = [ann, ben];
    assert_eq!(
        wait_for_same_tree(&mut both)?,
        before,
        "the transaction was partially applied"
    );
    session.end(both)
}

#[test]
fn additions_all_count_within_their_bounds_and_the_players_rights() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("transaction-adds")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    own_two_cups(&mut ann)?;
    ann.run("thing('Board').value = 0; thing('Cup1').value = 0")?;
    ben.until("thing('Board').value == 0 and thing('Cup1').value == 0")?;
    let add = |node, rest| {
        format!("SyncedTransaction.new().add_to_property(synced('{node}'), {rest}).commit()")
    };
    for player in [&mut ann, &mut ben] {
        player.run(&format!("for coin in 30: {}", add("Board", "'value', 1")))?;
    }
    ben.until("thing('Board').value == 60 and journal.count('mutation_rejected') == 0")?;
    for (node, rest, code) in [
        ("Board", "'value', -61, 0", "out_of_bounds"),
        ("Board", "'value', 0.5", "not_a_number"),
        ("Board", "'value', 1, 0, 60", "out_of_bounds"),
        ("Cup1", "'value', 1", "not_owner"),
    ] {
        ben.run(&add(node, rest))?;
        ben.until(&format!("'{code}' in journal.last('mutation_rejected')"))?;
    }
    ben.run(&add("Board", "'value', -60, 0"))?;
    ann.until("thing('Board').value == 0")?;
    session.end([ben, ann])
}

fn own_two_cups(player: &mut Player) -> Outcome {
    player.run("synced(\"Cup1\").request_ownership(); synced(\"Cup2\").request_ownership()")?;
    player.until("synced(\"Cup1\").is_owner() and synced(\"Cup2\").is_owner()")
}
