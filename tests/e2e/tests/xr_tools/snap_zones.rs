//! Snap zones: a snapped object is snapped for every player.

use synced_harness::Outcome;

use crate::room::Room;

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_snapped_object_is_snapped_for_everyone_including_late_joiners() -> Outcome {
    let room = Room::open("zone")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run(
        "await world.take(\"Ball\"); await world.move_to(Vector3(0.8, 1.6, 0.2)); \
         await world.release_grip()",
    )?;
    let mut cid = room.join("cid")?;
    for player in [&mut ann, &mut ben, &mut cid] {
        player.until(
            "world.has_snapped(\"Hook\", \"Ball\") and synced(\"Ball\").get_owner_id() == 0",
        )?;
        player.until(
            "world.pickable(\"Ball\").global_position.is_equal_approx(Vector3(0.8, 1.6, 0))",
        )?;
    }
    // Another player takes the ball out, which unsnaps it for everyone.
    ben.run("await world.take(\"Ball\"); await world.move_to(Vector3(0.8, 1.6, 1.0))")?;
    ben.until("synced(\"Ball\").is_owner() and world.holds(\"Ball\")")?;
    let mut dan = room.join("dan")?;
    for player in [&mut ann, &mut ben, &mut cid, &mut dan] {
        player.until("not world.get_node(\"Hook\").has_snapped_object()")?;
        player.until("world.pickable(\"Ball\").global_position.z > 0.6")?;
    }
    room.close(vec![ann, ben, cid, dan])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_joiners_zone_that_snaps_by_range_does_not_take_its_object_back() -> Outcome {
    let room = Room::open("range")?;
    let (mut ann, mut ben) = (room.play_alone("ann")?, room.play_alone("ben")?);
    for player in [&mut ann, &mut ben] {
        player.run("world.get_node(\"Store\").snap_mode = 1")?;
        player.until(
            "world.pickable(\"StoredBall\") in world.get_node(\"Store\")._object_in_grab_area",
        )?;
    }
    room.connect(&mut ann)?;
    ann.run(
        "await world.take(\"StoredBall\"); await world.move_to(Vector3(3, 1.6, 1.2)); \
         await world.release_grip()",
    )?;
    let lies_there = "world.pickable(\"StoredBall\").global_position.y < 0.1 \
        and not world.get_node(\"Store\").has_snapped_object()";
    ann.until(lies_there)?;
    room.connect(&mut ben)?;
    for player in [&mut ben, &mut ann] {
        player.run("await seconds(1.0)")?;
        player.until(lies_there)?;
    }
    // The zone still works. The ball must not roll away from the hand.
    ann.run("world.pickable(\"StoredBall\").angular_damp = 20")?;
    ben.until("world.pickable(\"StoredBall\").sleeping")?;
    ben.run(
        "await world.take(\"StoredBall\"); await world.move_to(Vector3(3, 1.6, 0.05)); \
         await world.release_grip()",
    )?;
    ann.until("world.has_snapped(\"Store\", \"StoredBall\")")?;
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn an_object_removed_from_its_initial_zone_stays_out_for_late_joiners() -> Outcome {
    let room = Room::open("first")?;
    let mut ann = room.join("ann")?;
    ann.until("world.has_snapped(\"Store\", \"StoredBall\")")?;
    ann.run(
        "await world.take(\"StoredBall\"); await world.move_to(Vector3(3, 1.6, 1.2)); \
         await world.release_grip()",
    )?;
    ann.until(
        "synced(\"StoredBall\").get_owner_id() == 0 and \
         world.pickable(\"StoredBall\").global_position.y < 0.1",
    )?;
    let mut ben = room.join("ben")?;
    for player in [&mut ann, &mut ben] {
        player.run("await seconds(0.5)")?;
        player.until("not world.get_node(\"Store\").has_snapped_object()")?;
        player.until("world.pickable(\"StoredBall\").global_position.y < 0.1")?;
    }
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn objects_follow_the_tray_or_belt_that_they_are_snapped_to() -> Outcome {
    let room = Room::open("tray")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ben.run(
        "await world.take(\"Ball\"); await world.move_to(Vector3(-0.7, 1.3, 0.15)); \
         await world.release_grip()",
    )?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "world.has_snapped(\"Tray/SnapZone\", \"Ball\") and synced(\"Ball\").get_owner_id() \
             == 0",
        )?;
    }
    ann.run("await world.take(\"Tray\"); await world.move_to(Vector3(-0.7, 2.0, 0.6))")?;
    let is_on_tray = "world.pickable(\"Ball\").global_position.distance_to(world.get_node(\"Tray/\
        SnapZone\").global_position) < 0.001";
    for player in [&mut ann, &mut ben] {
        player.until("world.pickable(\"Tray\").global_position.y > 1.6")?;
        player.until(is_on_tray)?;
    }
    // A belt's position differs on each machine, so the player who wears the belt keeps ownership
    // of a snapped object.
    ben.run(
        "await world.take(\"FarBall\"); await world.move_to(Vector3(0, 0.6, 1.1)); \
         await world.release_grip()",
    )?;
    ben.until("world.has_snapped(\"XROrigin3D/Belt\", \"FarBall\")")?;
    ben.run("world.get_node(\"XROrigin3D\").position.x = 2.0")?;
    ann.until(
        "world.pickable(\"FarBall\").global_position.distance_to(Vector3(2, 0.5, 1)) < 0.01",
    )?;
    assert!(ann.get::<bool>(
        "synced(\"FarBall\").get_owner_id() == 2 and world.pickable(\"FarBall\").is_picked_up()"
    )?);
    ben.run("world.get_node(\"XROrigin3D/Belt\").drop_object()")?;
    room.close(vec![ann, ben])
}
