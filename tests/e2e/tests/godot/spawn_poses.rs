//! The pose in which a scene enters the tree.

use synced_harness::{Outcome, game_session::GameSession, lockstep::in_lockstep};

const OPEN_CLOCK: &str = "world.add_child(load(\"res://things/clock.tscn\").instantiate())";

#[test]
fn a_late_joiner_gets_a_scenes_pose_before_the_scene_enters_the_tree() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("first-pose")?;
    let [mut ann] = session.join_all(["ann"], "cargo")?;
    // The deck is at (10, 0, 0) and is rotated.
    ann.run(&format!(
        "{OPEN_CLOCK}; var pendulum := \"res://things/pendulum.tscn\"; \
         spawner().spawn(pendulum, {{label = \"local\", position = Vector3(2, 0, 0)}}); \
         spawner().spawn(pendulum, {{label = \"global\", global_transform = Transform3D(Basis(), \
         Vector3(3, 0, 0))}}); spawner().spawn(\"res://things/drone.tscn\", {{label = \"drone\", \
         global_position = Vector3(0, 7, 0)}})"
    ))?;
    ann.until("one(\"drone\").global_position.is_equal_approx(Vector3(0, 7, 0))")?;
    ann.run(
        "one(\"drone\").global_position.y = 8; for label in [\"local\", \"global\", \"of the \
         clock\"]: var it: Node = one(label); it.synced.request_ownership(); it.freeze = true; \
         it.global_transform = Transform3D(Basis(Vector3.BACK, PI / 2), it.start + Vector3(1, 1, \
         0))",
    )?;
    ann.run("await seconds(0.5)")?;
    ann.until("is_settled()")?;
    let [mut late] = session.join_all(["late"], "cargo")?;
    // A proposal during `_ready()` binds nodes early.
    late.run(
        "var clock: Node = load(\"res://things/clock.tscn\").instantiate(); \
         var bell: Node = load(\"res://things/thing.tscn\").instantiate(); \
         clock.add_child(bell); clock.move_child(bell, 0); bell.ready.connect(func() -> void: \
         bell.synced.request_ownership()); world.add_child(clock)",
    )?;
    for player in [&mut ann, &mut late] {
        for (label, start) in [
            ("local", "Vector3(10, 0, -2)"),
            ("global", "Vector3(3, 0, 0)"),
            ("of the clock", "Vector3(-5, 0, 0)"),
        ] {
            let node = format!("one({label:?})");
            player.until(&format!(
                "{node} != null and \
                 {node}.global_position.distance_to({start} + Vector3(1, 1, 0)) < 0.01"
            ))?;
            player.until(&format!(
                "{node}.start.is_equal_approx({start}) and {node}.pivot().distance_to({start} + \
                 Vector3.UP) < 0.01"
            ))?;
        }
        player.until("one(\"drone\").global_position.is_equal_approx(Vector3(0, 8, 0))")?;
    }
    session.end([late, ann])
}

#[test]
fn a_late_joiner_sees_nothing_of_a_scenes_past() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("no-past")?;
    let [mut ann] = session.join_all(["ann"], "gates")?;
    ann.run(
        r#"for radius in [0.0, 100.0]: world.send("AnimatableBody3D", true, radius)
for radius in [0.0, 100.0]: world.send("CharacterBody3D", true, radius)
for rests in [true, false]: world.send("RigidBody3D", rests, 0.0)
world.send("CharacterBody3D", false, 0.0)
for radius in [0.0, 100.0]: world.send("AnimatableBody3D", false, radius)
world.send("AnimatableBody3D", true, 0.0, "left_hand")
await seconds(1.0)"#,
    )?;
    ann.until("is_settled() and world.entered.Finish.size() >= 10")?;
    let [mut late] = session.join_all(["late"], "gates")?;
    late.until("world.get_node('Finish').get_overlapping_bodies().size() == 7")?;
    late.run("look_from(30.0)")?;
    late.until("world.get_node('Finish').get_overlapping_bodies().size() == 10")?;
    assert_eq!(late.get::<Vec<String>>("world.entered.Start")?, [""; 0]);
    assert_eq!(late.get::<Vec<String>>("world.hats")?, ["red"; 10]);
    session.end([late, ann])
}

#[test]
fn only_the_players_who_see_a_despawn_get_its_signal() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("past-despawn")?;
    let [mut ann] = session.join_all(["ann"], "belfry")?;
    ann.run("synced('Bell').despawn()")?;
    ann.until("is_settled() and not has_thing('Bell')")?;
    let [mut late] = session.join_all(["late"], "belfry")?;
    late.until("not has_thing('Bell')")?;
    let signals = "journal.of_nodes(&'despawned').size()";
    assert_eq!([ann.get::<u32>(signals)?, late.get(signals)?], [1, 0]);
    session.end([late, ann])
}
