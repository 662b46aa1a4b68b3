//! Every value type, replicated from one Godot process to another.

use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
};

#[test]
fn every_supported_value_arrives_unchanged_by_property_and_by_call() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("values")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    let count: usize = ann.get("Values.all(thing(\"Cup1\")).size()")?;
    for index in 0..count {
        let value = format!("Values.all(thing(\"Cup1\"))[{index}]");
        ann.run(&format!("thing(\"Board\").value = {value}"))?;
        ann.run(&format!(
            "synced(\"Board\").call_synced(\"ring\", [{value}])"
        ))?;
        for player in [&mut ann, &mut ben] {
            player.until(&format!("thing(\"Board\").rung.size() == {}", index + 1))?;
            player.until(&format!("Values.are_same(thing(\"Board\").value, {value})"))?;
            player.until(&format!(
                "Values.are_same(thing(\"Board\").rung[-1], {value})"
            ))?;
        }
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_write_just_before_an_ownership_transfer_reaches_everyone() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("written-last")?;
    let mut both = session.join_all(["ann", "ben"], "things")?;
    both[0].run(
        "synced(\"Cup1\").request_ownership(); thing(\"Cup1\").label = \"first\"; \
         synced(\"Cup1\").release_ownership()",
    )?;
    for player in &mut both {
        player
            .until("thing(\"Cup1\").label == \"first\" and synced(\"Cup1\").get_owner_id() == 0")?;
    }
    both[0].run(
        "synced(\"Cup1\").request_ownership(); await seconds(0.3); \
         thing(\"Cup1\").label = \"last\"; synced(\"Cup1\").give_ownership(2)",
    )?;
    for player in &mut both {
        player
            .until("thing(\"Cup1\").label == \"last\" and synced(\"Cup1\").get_owner_id() == 2")?;
    }
    session.end(both)
}

#[test]
fn a_call_runs_once_on_every_machine_with_all_its_arguments() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("calls")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    for number in 0..20 {
        ann.run(&format!(
            "synced(\"Cup1\").call_synced(\"ring_with\", [{number}, \"two\", Vector3.UP])"
        ))?;
        ben.run(&format!(
            "synced(\"Cup1\").call_synced(\"ring\", [{number}])"
        ))?;
    }
    for player in [&mut ann, &mut ben] {
        player.until("thing(\"Cup1\").rung.size() == 40")?;
        player.until(
            "thing(\"Cup1\").rung.filter(func(it): return it is Array).map(func(it): return \
             it[0]) == range(20)",
        )?;
        player.until("thing(\"Cup1\").rung.filter(func(it): return it is int) == range(20)")?;
        player.until(
            "thing(\"Cup1\").rung.filter(func(it): return it is Array)[0] == [0, \"two\", \
             Vector3.UP]",
        )?;
    }
    let orders = [
        ann.get::<String>("str(thing(\"Cup1\").rung)")?,
        ben.get::<String>("str(thing(\"Cup1\").rung)")?,
    ];
    assert_eq!(orders[0], orders[1]);
    session.end([ann, ben])
}

#[test]
fn wrongly_typed_and_infinite_values_do_not_reach_the_engine() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("wrong-values")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "nothing")?;
    let lists = "{confirmed_properties = [\"scale\", \"visible\", \"count\", \"best\", \
        \"anything\"], live_properties = [\"position\"]}";
    // Ann's game is modified: its variables are untyped and accept any value.
    ann.run(&format!(
        "add_synced(\"It\", scripted(Node.new(), \"extends Node\\nvar scale = Vector3.ONE\\nvar \
         visible = true\\nvar count = 1\\n\
         var best = 0.0\\nvar anything = 0\\nvar position = Vector3.ONE\"), {lists}); \
         synced(\"It\").request_ownership()"
    ))?;
    ann.until("synced(\"It\").is_owner()")?;
    ben.run(&format!(
        "add_synced(\"It\", scripted(Node3D.new(), \"extends Node3D\\nvar count: int\\nvar best: \
         float\\nvar anything = 0\"), {lists})"
    ))?;
    let node = "world.get_node(\"It\")";
    ben.until(&format!("{node}.position == Vector3.ONE"))?;
    ann.run(&format!(
        "var it := {node}; it.scale = Vector3.INF; it.visible = null; it.count = \"7\"; \
         it.position = \"far\"; await seconds(0.1); it.position = Vector3.INF; await seconds(0.5); \
         it.best = INF; it.anything = \"text\""
    ))?;
    ben.until(&format!("{node}.best == INF and {node}.anything is String"))?;
    assert!(ben.get::<bool>(&format!(
        "{node}.scale == Vector3.ONE and {node}.visible and {node}.count == 1 and \
         {node}.position == Vector3.ONE"
    ))?);
    ann.run(&format!("{node}.position = Vector3.UP; {node}.count = 2.0"))?;
    ben.until(&format!(
        "{node}.position == Vector3.UP and {node}.count == 2"
    ))?;
    ben.quit_expecting(&[
        "\"scale\" was not set, because it does not accept a number that is not finite",
        "\"visible\" was not set",
        "\"count\" was not set",
        "\"position\" was not set",
    ])?;
    session.end([ann])
}
