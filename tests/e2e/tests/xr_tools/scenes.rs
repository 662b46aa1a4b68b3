//! Held objects when a session begins, a scene ends or a hand is freed.

use synced_harness::{Outcome, player::Player};

use crate::room::Room;

/// The error that XR Tools causes when a hand is freed while it holds an object.
const HAND_FREED: &str = "Parent node is busy adding/removing children";
/// The error that XR Tools causes when an object is freed within half a second of being held.
const THING_FREED: &str = "Parameter \"body\" is null";

fn is_free_on_the_floor(player: &mut Player) -> Outcome {
    player.until(
        "synced(\"Ball\").get_owner_id() == 0 and world.pickable(\"Ball\").enabled and \
         world.pickable(\"Ball\").global_position.y < 0.1",
    )
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn an_object_held_before_joining_becomes_owned_by_its_holder() -> Outcome {
    let room = Room::open("alone")?;
    let mut ann = room.play_alone("ann")?;
    ann.run(
        "await world.take(\"Ball\"); await world.move_to(Vector3(0.8, 1.6, 0.2)); \
         await world.release_grip()",
    )?;
    ann.until("world.has_snapped(\"Hook\", \"Ball\")")?;
    ann.run("await world.take(\"Ball\"); await world.move_to(Vector3(0.3, 1.8, 0.8))")?;
    assert!(ann.get::<bool>(
        "world.holds(\"Ball\") and not world.get_node(\"Hook\").has_snapped_object()"
    )?);
    room.connect(&mut ann)?;
    ann.until("world.holds(\"Ball\") and synced(\"Ball\").get_owner_id() == me")?;
    let mut ben = room.join("ben")?;
    ben.until("synced(\"Ball\").get_owner_id() == 1 and world.pickable(\"Ball\").is_picked_up()")?;
    ben.until("world.pickable(\"Ball\").global_position.y > 1.5")?;
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_held_object_leaves_with_its_scene_and_returns_to_the_hand() -> Outcome {
    let room = Room::open("scene")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run("await world.take(\"Ball\"); await world.move_to(Vector3(0.3, 1.8, 0.8))")?;
    ben.until("synced(\"Ball\").get_owner_id() == 1 and world.hand_of(1) != null")?;
    ann.run("world.queue_free(); await seconds(1)")?;
    ben.until("not world.has_node('Ball')")?;
    ben.until("world.hands_of(1).is_empty()")?;
    ann.run("open(\"playroom\")")?;
    ann.until("world.has_node('Ball') and world.holds('Ball')")?;
    ben.until("world.has_node('Ball')")?;
    for player in [&mut ann, &mut ben] {
        player.until("world.hands_of(1).size() == 1 and world.hands_of(2).size() == 1")?;
    }
    ben.until("synced(\"Ball\").get_owner_id() == 1 and world.pickable(\"Ball\").is_picked_up()")?;
    room.close_expecting(vec![ann, ben], &[HAND_FREED, THING_FREED])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn an_object_falls_for_everyone_when_the_hand_holding_it_is_freed() -> Outcome {
    let room = Room::open("freed-hand")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run("await world.take(\"Ball\"); await world.move_to(Vector3(0.3, 1.8, 0.8))")?;
    ben.until("synced(\"Ball\").get_owner_id() == 1")?;
    ann.run("world.pickup.queue_free()")?;
    for player in [&mut ann, &mut ben] {
        is_free_on_the_floor(player)?;
    }
    room.close_expecting(vec![ann, ben], &[HAND_FREED])
}
