//! Snap turns, teleports and changes of the XR space.

use synced_harness::{Outcome, jumps::assert_jump_is_instant};

use crate::room::Room;

const JUMPS: [&str; 3] = [
    "world.body.rotate_player(0.35)",
    "world.body.teleport(world.body.global_transform.translated(Vector3(0.2, 0, 0)))",
    "XRServer.world_scale += 0.1; world.right_hand._put(world.right_hand.place())",
];
const LIFT: &str = r#"world.add_body()
world.pickable("Ball").gravity_scale = 0
await world.take("Ball")
await world.move_to(Vector3(0, 1.5, 0.8))
await seconds(0.3)"#;

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_hand_and_its_ball_are_not_interpolated_across_jumps() -> Outcome {
    let room = Room::open("jumps")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run(LIFT)?;
    ben.until("world.hand_of(1) != null")?;
    for jump in JUMPS {
        let nodes = r#"[world.hand_of(1), world.pickable("Ball")]"#;
        assert_jump_is_instant(&mut ann, &mut ben, nodes, jump)?;
    }
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_jump_adds_nothing_to_a_throw() -> Outcome {
    let room = Room::open("jump-throws")?;
    let mut ann = room.join("ann")?;
    ann.run(LIFT)?;
    for jump in JUMPS {
        ann.run(&format!(
            r#"{jump}
for frame in 3: await player.get_tree().process_frame
world.pickup.drop_object()
world.set_meta("speed", world.pickable("Ball").linear_velocity.length())
world.pickup._pick_up_object(world.pickable("Ball"))
await seconds(0.3)"#
        ))?;
        let speed: f64 = ann.get("world.get_meta(\"speed\")")?;
        assert!(speed < 0.1, "{jump}: {speed} m/s");
        assert!(ann.get::<bool>("world.holds(\"Ball\")")?);
    }
    room.close(vec![ann])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_shift_of_the_world_root_moves_no_hand_and_adds_nothing_to_a_throw() -> Outcome {
    let room = Room::open("root-shift")?;
    let (mut ann, mut ben) = (room.play_alone("ann")?, room.play_alone("ben")?);
    for player in [&mut ann, &mut ben] {
        player.run("SyncedSession.world_root = world")?;
        room.connect(player)?;
    }
    ann.run(LIFT)?;
    ann.run(
        r#"var from: Vector3 = world.hand_of(1).position
var errors := []
world.transform = Transform3D(Basis(Vector3.UP, 1), Vector3(200, 0, 30))
var tree := player.get_tree()
for frame in 4: await tree.process_frame; errors.append(from.distance_to(world.hand_of(1).position))
errors.append(0 if world.holds("Ball") else 1)
world.pickup.drop_object()
world.set_meta("errors", errors + [world.pickable("Ball").linear_velocity.length()])"#,
    )?;
    let errors: Vec<f64> = ann.get(r#"world.get_meta("errors")"#)?;
    assert!(errors.iter().all(|error| *error < 0.1), "{errors:?}");
    ben.until(r#"world.pickable("Ball").position.distance_to(Vector3(0, 1.5, 0.8)) < 0.5"#)?;
    room.close(vec![ann, ben])
}
