//! Pickables that hands pick up, throw and catch, and objects that move with a handle.

use synced_harness::{Outcome, player::all_run};

use crate::room::Room;

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_held_ball_stays_in_the_predicted_hand() -> Outcome {
    let room = Room::open("predicted")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.play_alone("ben")?);
    ben.run("SyncedSession.playout_delay_min_msec = 60")?;
    room.connect(&mut ben)?;
    ann.run("await world.take(\"Ball\"); await world.move_to(Vector3(0, 1.5, 0.8))")?;
    ann.run("await seconds(0.3)")?;
    let grip = "world.hand_of(1).to_local(world.pickable(\"Ball\").global_position)";
    let held: String = ann.get(&format!("var_to_str({grip})"))?;
    ann.run("world.raise_until_released()")?;
    ben.until("world.hand_of(1).global_position.y > 2.5")?;
    ben.until(&format!("{grip}.distance_to({held}) < 0.006"))?;
    ann.run("await world.release_grip(); await seconds(0.3)")?;
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_ball_that_one_player_throws_is_caught_in_flight_by_another() -> Outcome {
    let room = Room::open("throw")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run("await world.take(\"Ball\")")?;
    ann.until("synced(\"Ball\").is_owner() and world.holds(\"Ball\")")?;
    ben.until("synced(\"Ball\").get_owner_id() == 1 and world.pickable(\"Ball\").is_picked_up()")?;
    ann.run("await world.move_to(Vector3(0, 1.5, 0.8))")?;
    ben.run("await world.move_to(Vector3(0, 2.9, 0.8)); world.catch(\"Ball\")")?;
    ann.run("await world.throw_up(4.0)")?;
    ben.until("synced(\"Ball\").is_owner() and world.holds(\"Ball\")")?;
    ann.until("synced(\"Ball\").get_owner_id() == 2 and not world.holds(\"Ball\")")?;
    let owners = "journal.of(synced(\"Ball\"), \"ownership_changed\") == [[0, 1], [1, 0], [0, 2]]";
    ann.until(owners)?;
    // XR Tools keeps the offset at which the ball was caught, and that depends on the frame.
    let position = "world.pickable(\"Ball\").global_position";
    ben.run("await seconds(0.5)")?;
    let held_at: String = ben.get(&format!("var_to_str({position})"))?;
    ann.until(&format!("{position}.distance_to({held_at}) < 0.05"))?;
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_gun_that_reads_its_controller_fires_in_every_game() -> Outcome {
    let room = Room::open("gun")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(&mut both, "world.arm_ball()")?;
    let [ann, ben] = &mut both;
    ben.add_latency()?;
    ben.run("await world.take('Ball'); world.right_hand.set_trigger(true)")?;
    ben.until("world.shots == [[true, true]]")?;
    ann.until("world.shots == [[false, false]]")?;
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_reserved_tool_stays_its_owners_and_ends_with_the_session_without_errors() -> Outcome {
    let room = Room::open("tool")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(&mut both, "world.offer_tool()")?;
    let [ann, ben] = &mut both;
    ben.add_latency()?;
    ben.run("world.get_node('SyncedSpawner').spawn_custom(Vector3(1.5, 1.4, 1.5))")?;
    ben.run("await seconds(0.3); await world.take(world.tool_path())")?;
    ann.until("world.tool_path() and world.pickable(world.tool_path()).is_picked_up()")?;
    ben.run("await world.release_grip()")?;
    ann.until("not world.pickable(world.tool_path()).is_picked_up()")?;
    ann.run("await world.take(world.tool_path())")?;
    ann.until("world.denied.size() == 1 and not world.holds(world.tool_path())")?;
    // XR Tools' hand fails if a body that it touches is freed.
    ann.run("await world.move_to(Vector3(-2, 2, 3)); await seconds(0.3)")?;
    ann.run("SyncedSession.leave(); await SyncedSession.session_left")?;
    ann.run("world.get_node('SyncedSpawner').spawn_custom(Vector3.ONE); await seconds(0.2)")?;
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn when_two_hands_grab_one_ball_one_keeps_it_and_the_other_lets_go() -> Outcome {
    let room = Room::open("contest")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(&mut both, "await world.reach(\"Ball\")")?;
    all_run(&mut both, "await world.press_grip()")?;
    for player in &mut both {
        player
            .until("synced(\"Ball\").get_owner_id() != 0 and not synced(\"Ball\").is_pending()")?;
        player.until("world.holds(\"Ball\") == synced(\"Ball\").is_owner()")?;
        player.until("world.pickable(\"Ball\").is_picked_up()")?;
    }
    let mut denied = 0;
    for player in &mut both {
        let owner: u32 = player.get("synced(\"Ball\").get_owner_id()")?;
        let is_owner: bool = player.get("synced(\"Ball\").is_owner()")?;
        if !is_owner {
            denied += 1;
            let denied: Vec<(String, u32)> = player.get("world.denied")?;
            assert_eq!(denied, [("Ball".to_owned(), owner)]);
        }
    }
    assert_eq!(denied, 1);
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_late_joiner_gets_a_held_object_only_when_its_holder_lets_go() -> Outcome {
    let room = Room::open("held")?;
    let mut ann = room.join("ann")?;
    ann.run("await world.take(\"Ball\"); await world.move_to(Vector3(0.3, 1.8, 0.8))")?;
    ann.until("synced(\"Ball\").is_owner() and not synced(\"Ball\").is_pending()")?;
    ann.run("await seconds(0.5)")?;
    let mut ben = room.join("ben")?;
    let is_in_hand =
        "world.pickable(\"Ball\").global_position.distance_to(Vector3(0.3, 1.75, 0.6)) < 0.001";
    // A hand keeps the offset at which its own screen shows the ball.
    ben.until(is_in_hand)?;
    // Ben's hand touches the ball, and must not push it away.
    ben.run(
        "await world.move_to(Vector3(0.3, 1.8, 0.6)); await world.press_grip(); await seconds(0.5)",
    )?;
    assert!(ben.get::<bool>("world.holds(\"Ball\") and world.denied.is_empty()")?);
    assert!(ann.get::<bool>("world.holds(\"Ball\") and synced(\"Ball\").is_owner()")?);
    for player in [&mut ann, &mut ben] {
        player.until(is_in_hand)?;
    }
    ann.run("await world.release_grip()")?;
    ben.until("world.holds('Ball') and synced('Ball').is_owner()")?;
    ann.until("world.pickable('Ball').is_picked_up() and not world.holds('Ball')")?;
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_ranged_pickup_moves_to_the_hand_for_everyone() -> Outcome {
    let room = Room::open("afar")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run(
        "await world.move_to(Vector3(0, 1.4, -1.2)); await world.point_at(\"FarBall\"); \
         await world.press_grip()",
    )?;
    ann.until("synced(\"FarBall\").is_owner() and world.pickup.picked_up_ranged")?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "world.pickable(\"FarBall\").global_position.distance_to(Vector3(0, 1.4, -1.2)) < 0.01",
        )?;
    }
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn when_two_hands_pull_one_ball_from_afar_exactly_one_gets_it() -> Outcome {
    let room = Room::open("afar-contest")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(
        &mut both,
        "await world.move_to(Vector3(0.3 * me, 1.4, -1.2)); await world.point_at(\"FarBall\")",
    )?;
    all_run(&mut both, "await world.press_grip()")?;
    let mut denied = 0;
    for player in &mut both {
        player.until(
            "synced(\"FarBall\").get_owner_id() != 0 and world.holds(\"FarBall\") == \
             synced(\"FarBall\").is_owner()",
        )?;
        denied += player.get::<usize>("world.denied.size()")?;
        let owner: u32 = player.get("synced(\"FarBall\").get_owner_id()")?;
        player.until(&format!(
            "world.pickable(\"FarBall\").global_position.distance_to(Vector3(0.3 * {owner}, 1.4, \
             -1.2)) < 0.01"
        ))?;
    }
    assert_eq!(denied, 1);
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_pulled_lever_moves_for_everyone_and_is_released_afterwards() -> Outcome {
    let room = Room::open("lever")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run(
        "await world.take(\"Lever/Hinge/HandleOrigin/Handle\"); \
         await world.move_to(Vector3(0, 0.9, 3.4)); await world.release_grip()",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "synced(\"Lever/Hinge\").get_owner_id() == 0 and \
             synced(\"Lever/Hinge\").get_root().hinge_position > 10.0",
        )?;
    }
    let [there, here]: [f64; 2] = [&mut ann, &mut ben].map(|player| {
        player
            .get("world.get_node(\"Lever/Hinge\").hinge_position")
            .unwrap_or(0.0)
    });
    assert!((there - here).abs() < 1e-3, "{there} is not {here}");
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_lever_that_enters_the_scene_later_is_shared_too() -> Outcome {
    let room = Room::open("late-lever")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(&mut both, "world.add_lever(\"Late\", Vector3(0, 0.5, 5))")?;
    let [ann, ben] = &mut both;
    ann.run(
        "await world.take(\"Late/Hinge/HandleOrigin/Handle\"); \
         await world.move_to(Vector3(0, 0.9, 5.4))",
    )?;
    ben.until("world.get_node(\"Late/Hinge\").hinge_position > 10.0")?;
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_pickable_in_a_spawned_scene_is_shared_and_can_be_consumed() -> Outcome {
    let room = Room::open("spawned")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run("spawner().spawn(\"res://things/box.tscn\", {\"position\": Vector3(3, 1, 3)}, false)")?;
    ben.until(
        "world.has_node(\"Box_1_2/Ball/SyncedNode\") and \
         world.pickable(\"Box_1_2/Ball\").global_position.y < 0.1",
    )?;
    ben.run("await world.take(\"Box_1_2/Ball\")")?;
    ann.until(
        "synced(\"Box_1_2/Ball\").get_owner_id() == 2 and \
         world.pickable(\"Box_1_2/Ball\").is_picked_up()",
    )?;
    // XR Tools logs an error if an object is freed within half a second of being held.
    ben.run("await world.release_grip(); await seconds(1)")?;
    ben.run("synced(\"Box_1_2/Ball\").request_ownership(); synced(\"Box_1_2/Ball\").despawn()")?;
    for player in [&mut ann, &mut ben] {
        player.until("not world.has_node(\"Box_1_2/Ball\")")?;
    }
    room.close(vec![ann, ben])
}
