//! Other players' hands, and what they hold, are predicted for display but not for physics.

use synced_harness::{
    Outcome,
    game_session::{GameSession, game_server, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

const GRIP: &str = "Transform3D(Basis(Vector3.UP, 1.0), Vector3(0.1, 0, 0.5))";

#[test]
fn a_hand_is_predicted_up_to_the_limit_in_frames_and_is_measured_in_physics_ticks() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("prediction")?;
    let ann = join_with_hand(&session)?;
    for (name, settings, lead_msec) in [
        ("ben", "pass", 30.0),
        ("cat", "SyncedSession.max_prediction_msec = 12", 12.0),
        (
            "dan",
            "SyncedSession.playout_delay_min_msec = 20; \
             SyncedSession.playout_delay_max_msec = 20",
            20.0,
        ),
    ] {
        let mut player = watch(&session, name, settings)?;
        until_usual(&mut player, "frame_leads", lead_msec, 2.5)?;
        until_usual(&mut player, "awaited_leads", lead_msec, 2.5)?;
        until_usual(&mut player, "tick_leads", 0.0, 1.0)?;
        until_usual(&mut player, "tick_hits", 1.0, 0.1)?;
        player.quit()?;
    }
    session.end([ann])
}

#[test]
fn a_grabbed_body_or_node_is_in_the_predicted_hand_until_it_is_released() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("prediction-grab")?;
    let mut ann = join_with_hand(&session)?;
    let mut ben = watch(&session, "ben", "pass")?;
    for object in ["Cup", "Lantern"] {
        grab(&mut ann, object)?;
        until_in_hand(&mut ben, object)?;
        // In 30 ms, the object moves by 75 mm.
        until_usual(&mut ben, "displacements", 0.075, 0.04)?;
        ann.run(&format!("grab({object:?}).release()"))?;
        ben.until(&format!("synced({object:?}).get_owner_id() == 0"))?;
        ben.until("HandWatcher.usual(act(\"HandWatcher\").slips) > 0.1")?;
    }
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_node_blends_into_the_hand_and_out_of_it() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("prediction-blend")?;
    let mut ann = join_with_hand(&session)?;
    let mut ben = watch(&session, "ben", "pass")?;
    let last_step = |list| format!("HandWatcher.last_step(act(\"HandWatcher\").{list})");
    for _ in 0..3 {
        watch_object(&mut ben, "Lantern")?;
        grab(&mut ann, "Lantern")?;
        until_usual(&mut ben, "slips", 0.0, 0.002)?;
        let into: f64 = ben.get(&last_step("slips"))?;
        ann.run("grab(\"Lantern\").release()")?;
        until_usual(&mut ben, "displacements", 0.0, 1e-6)?;
        let step = into.max(ben.get(&last_step("displacements"))?);
        // Without a blend, the step is about 75 mm. With one, it is at most 4% of 0.9 m and the
        // rotation's part, depending on where the blend ends between two frames.
        assert!(step < 0.045, "the node snaps by {step} m");
    }
    session.end([ann, ben])
}

#[test]
fn a_node_that_a_script_moves_with_a_hand_is_in_it_until_the_script_stops() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("prediction-script")?;
    let mut ann = join_with_hand(&session)?;
    let mut ben = watch(&session, "ben", "pass")?;
    ann.run(&format!(
        "synced(\"Lantern\").request_ownership(); \
         Follower.begin(player, thing(\"Lantern\"), hand(), {GRIP})"
    ))?;
    until_in_hand(&mut ben, "Lantern")?;
    ann.run("act(\"Follower\").free()")?;
    until_usual(&mut ben, "displacements", 0.0, 1e-6)?;
    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_late_joiner_on_the_smallest_budget_sees_a_body_in_its_hand() -> Outcome {
    in_lockstep();
    let options = game_server().set("player_bandwidth", 8_000);
    let session = GameSession::begin_with("prediction-budget", &options)?;
    let mut ann = join_with_hand(&session)?;
    ann.run("for more in 7: spawner().spawn(\"res://things/circling_hand.tscn\")")?;
    grab(&mut ann, "Cup")?;
    let mut ben = watch(&session, "ben", "pass")?;
    until_in_hand(&mut ben, "Cup")?;
    session.end([ann, ben])
}

fn join_with_hand(session: &GameSession) -> Outcome<Player> {
    let mut ann = session.join("ann", "cups")?;
    ann.run(
        "Circle.write_trace(\"user://circle.trace\"); \
         spawner().spawn(\"res://things/circling_hand.tscn\", {label = \"hand\"})",
    )?;
    ann.until("hand().position.x > 0.1")?;
    Ok(ann)
}

/// Joins with a playout delay that exceeds the prediction, unless `settings` change it.
fn watch(session: &GameSession, name: &str, settings: &str) -> Outcome<Player> {
    let mut player = session.open(name, "cups")?;
    player.run(&format!(
        "Circle.write_trace(\"user://circle.trace\"); \
         SyncedSession.playout_delay_min_msec = 60; {settings}"
    ))?;
    session.connect(&mut player)?;
    player.until("hands().size() == 1")?;
    player.run("HandWatcher.begin(player, hand())")?;
    Ok(player)
}

fn grab(player: &mut Player, object: &str) -> Outcome {
    player.run(&format!(
        "thing({object:?}).global_transform = hand().global_transform * {GRIP}; \
         grab({object:?}).grab(hand().synced)"
    ))
}

fn watch_object(player: &mut Player, object: &str) -> Outcome {
    player.run(&format!(
        "act(\"HandWatcher\").watch(thing({object:?}), {GRIP})"
    ))
}

fn until_in_hand(player: &mut Player, object: &str) -> Outcome {
    watch_object(player, object)?;
    until_usual(player, "slips", 0.0, 0.002)
}

fn until_usual(player: &mut Player, list: &str, value: f64, tolerance: f64) -> Outcome {
    player.until(&format!(
        "absf(HandWatcher.usual(act(\"HandWatcher\").{list}) - {value}) < {tolerance}"
    ))
}
