//! Other players see a hand in the same position as its owner does.

use synced_harness::{Outcome, player::all_run};

use crate::room::Room;

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn a_hand_blocked_by_a_table_is_shown_on_the_table_and_not_at_its_controller() -> Outcome {
    let room = Room::open("leaning")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    ann.run("spawner().spawn(\"res://things/avatar.tscn\", {\"position\": Vector3(3, 0, 0)})")?;
    ann.run(
        "await world.move_to(Vector3(0.6, 1.2, 0.2)); await world.move_to(Vector3(0.6, 0.5, \
         0.2)); await seconds(0.3)",
    )?;
    let (seen, controller): (f64, f64) =
        ann.get("[world.seen_hand.global_position.y, world.right_hand.place().y]")?;
    assert!(seen > 1.0 && controller < 0.6, "{seen}, {controller}");
    let is_seen_there = |hand: &str| {
        format!(
            "{hand} != null and {hand}.global_position.distance_to(Vector3(0.6, {seen}, 0.2)) < \
             0.001"
        )
    };
    ben.until(&is_seen_there("world.hand_of(1)"))?;
    ben.until(&is_seen_there(
        "world.get_node_or_null(\"Avatar_1_2/RightHand\")",
    ))?;
    assert!(ben.get::<bool>(
        "world.hand_of(1).get_child(1).scene_file_path == \"res://things/hand.tscn\""
    )?);
    room.close(vec![ann, ben])
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn two_players_climb_one_wall_and_see_the_others_hand_on_it() -> Outcome {
    let room = Room::open("climbing")?;
    let mut both = [room.join("ann")?, room.join("ben")?];
    all_run(
        &mut both,
        "await world.move_to(Vector3(-2, 1.5 + 0.3 * me, 0.25)); await seconds(0.2); \
         await world.press_grip()",
    )?;
    for (player, other) in both.iter_mut().zip([2, 1]) {
        assert!(player.get::<bool>("world.holds(\"Wall\") and world.denied.is_empty()")?);
        player.until(&format!(
            "world.hand_of({other}).global_position.distance_to(Vector3(-2, 1.5 + 0.3 * {other}, \
             0.25)) < 0.001"
        ))?;
    }
    room.close(both.into())
}

#[test]
#[ignore = "needs GODOT_XR_TOOLS"]
fn hands_fade_in_the_personal_space_and_are_hidden_by_a_block() -> Outcome {
    let room = Room::open("safety")?;
    let (mut ann, mut ben) = (room.join("ann")?, room.join("ben")?);
    // Ann's camera is elsewhere, so that only her hand can intrude.
    for (player, x) in [(&mut ann, 9), (&mut ben, 3)] {
        player.run(&format!(
            "var node := SyncedAvatar.new()\nnode.name = 'Avatars'\nnode.voice_enabled = false\n\
             node.follow = Camera3D.new()\nnode.follow.position = Vector3({x}, 1.6, 0)\n\
             world.add_child(node.follow)\nworld.add_child(node)"
        ))?;
    }
    for (z, opacity) in [(-0.1, 0), (-0.4, 1)] {
        ann.run(&format!("await world.move_to(Vector3(3, 1.6, {z}))"))?;
        ben.until(&format!(
            "world.hand_of(1) != null and world.hand_of(1)._fade._opacity == {opacity}"
        ))?;
    }
    // Her arms end at the wrists of these hands.
    ben.until("world.get_node('Avatars').get_avatar(1).humanoid._wrists.all(is_instance_valid)")?;
    for blocked in [true, false] {
        ben.run(&format!(
            "SyncedSession.moderation.set_player_blocked(1, {blocked})"
        ))?;
        ben.until(&format!(
            "world.hand_of(1).is_visible_in_tree() != {blocked}"
        ))?;
    }
    room.close(vec![ann, ben])
}
