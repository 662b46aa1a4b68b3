//! Lying and kneeling.

use std::f32::consts::{FRAC_PI_2, PI, TAU};

use glam::{Quat, Vec3, vec3};
use synced_posture::{Pose, Posture, Tracking};

use crate::{
    assert_near, largest_move,
    player::{Frame, Player, SIDES, model, wrist},
};

/// The head of a player whose crown points along `bearing`. A `roll` of 0 is on the back.
fn lying_head(bearing: f32, roll: f32) -> Pose {
    let course = Quat::from_rotation_y(bearing);
    let rotation = course * Quat::from_rotation_x(FRAC_PI_2) * Quat::from_rotation_y(roll);
    let skull = course * vec3(0.0, 0.15, 0.9);
    Pose::new(skull + rotation * (model().eyes - model().head), rotation)
}

#[track_caller]
fn assert_above_floor(frames: &[Frame]) {
    for Frame {
        joints, tracking, ..
    } in frames
    {
        let limbs = joints.arms.iter().chain(&joints.legs).flatten();
        let trunk = joints.spine.iter().chain([&joints.hips, &joints.neck]);
        assert!(limbs.into_iter().all(|joint| joint.y > 0.03), "{joints:?}");
        assert!(trunk.into_iter().all(|joint| joint.y > 0.07), "{joints:?}");
        assert!(joints.toes.iter().all(|joint| joint.y > 0.0), "{joints:?}");
        assert_near(joints.eyes.distance(tracking.head.position), 0.0, 0.02);
    }
}

#[track_caller]
fn assert_in_line_with_head(frame: &Frame) {
    let head = frame.tracking.head;
    assert_near(
        frame.solution.hips.rotation.angle_between(head.rotation),
        0.0,
        0.4,
    );
    for [_, _, ankle] in frame.joints.legs {
        let expected = frame.joints.head - head.rotation * Vec3::Y * 1.4;
        assert_near(ankle.distance(expected), 0.0, 0.25);
    }
}

#[test]
fn a_player_lies_down_on_any_side_in_any_direction_and_gets_up() {
    for hz in [72.0, 9.0] {
        for bearing in [0.0, 1.0, PI, -2.0] {
            for roll in [0.0, FRAC_PI_2, PI, -FRAC_PI_2] {
                let head = lying_head(bearing, roll);
                let mut player = Player::new(1.6, hz);
                player.wait(1.0);
                assert_above_floor(&player.move_head_to(head));
                assert_in_line_with_head(&player.wait(1.0));
                assert_above_floor(&player.move_head(Vec3::Y * 1.6, 0.0));
                assert!(player.wait(3.0).stands());

                let late_view = Player::new(1.6, hz).play(1.0, |tracking, _| tracking.head = head);
                assert_above_floor(&late_view);
                assert_in_line_with_head(late_view.last().unwrap());
            }
        }
    }
}

#[test]
fn a_model_with_a_large_head_and_an_arched_back_does_not_float() {
    let mut body = model();
    body.eyes.z = -0.25;
    for joint in body
        .legs
        .as_flattened_mut()
        .iter_mut()
        .chain([&mut body.hips])
    {
        joint.z -= 0.15;
    }
    let mut posture = Posture::new(&body).unwrap();
    let tracking = Tracking::of_head(lying_head(0.0, 0.0));
    let heights: Vec<_> = (0..100)
        .map(|_| posture.solve(&tracking, 0.02).hips.position.y)
        .collect();
    assert_near(heights[99], 0.18, 0.05);
}

#[test]
fn falling_back_and_rolling_over_are_smooth() {
    let mut player = Player::standing();
    let fall = player.move_head_to(lying_head(0.0, 0.0));
    assert_near(largest_move(&fall, |frame| frame.joints.hips), 0.0, 0.1);
    let frames = player.play(6.0, |tracking, time| {
        tracking.head = lying_head(0.0, TAU * time / 6.0)
    });
    assert_above_floor(&frames);
    for side in 0..2 {
        assert!(
            frames
                .iter()
                .all(|frame| frame.joints.legs[side][2].z < -0.3)
        );
        assert_near(
            largest_move(&frames, |frame| frame.joints.legs[side][1]),
            0.0,
            0.06,
        );
    }
}

#[test]
fn a_raised_head_does_not_turn_a_lying_body_around() {
    for (bearing, roll, sign) in [(0.0, 0.0, 1.0), (PI, PI, -1.0)] {
        let mut player = Player::standing();
        player.move_head_to(lying_head(bearing, roll));
        player.move_head(vec3(0.0, 0.38, 0.8 * sign), -0.2 * sign);
        let frame = player.wait(30.0);
        assert!((frame.solution.hips.rotation * Vec3::NEG_Z).y * sign > 0.8);
        assert!(frame.joints.legs[0][2].z * sign < -0.3);
    }
}

#[test]
fn looking_up_or_down_while_sitting_or_squatting_is_not_lying() {
    for skull in [
        vec3(0.0, 0.74, 0.5),
        vec3(0.0, 1.1, 0.45),
        vec3(0.0, 0.85, 0.0),
    ] {
        for pitch in [1.3, -1.3] {
            let eyes = |pitch| skull + Quat::from_rotation_x(pitch) * (model().eyes - model().head);
            let mut player = Player::standing();
            let before = player.move_head(eyes(0.0), 0.0).pop().unwrap().joints;
            assert_above_floor(&player.move_head(eyes(pitch), pitch));
            let after = player.wait(3.0).joints;
            assert_near(after.legs[0][2].distance(before.legs[0][2]), 0.0, 0.4);
            assert!(after.legs[0][1].y > 0.2, "{skull}, {pitch}: {after:?}");
        }
    }
}

#[test]
fn a_player_who_sits_on_the_floor_can_lean_on_their_hands_and_look_down() {
    let mut player = Player::standing();
    player.move_head(vec3(0.0, 0.78, 0.5), 0.0);
    player.hold(1.0, |tracking| {
        tracking.wrists = SIDES.map(|sign| wrist(vec3(0.3 * sign, 0.05, 0.5)))
    });
    player.move_head(vec3(0.0, 0.66, 0.42), -0.8);
    let [hip, _, ankle] = player.wait(3.0).joints.legs[0];
    assert!(hip.y < 0.2 && ankle.z < hip.z - 0.3, "{hip}, {ankle}");
}

#[test]
fn a_player_kneels_upright_on_the_heels_and_on_all_fours() {
    let mut player = Player::standing();
    let hands_down = |tracking: &mut Tracking| {
        tracking.wrists = SIDES.map(|sign| wrist(vec3(0.2 * sign, 0.05, -0.6)))
    };
    for (eyes, pitch) in [
        (vec3(0.0, 1.17, -0.3), 0.0),
        (vec3(0.0, 0.95, -0.15), 0.0),
        (vec3(0.0, 0.55, -0.85), -0.8),
    ] {
        assert_above_floor(&player.move_head(eyes, pitch));
        if pitch < 0.0 {
            player.hold(1.0, hands_down);
        }
        for [hip, knee, ankle] in player.wait(10.0).joints.legs {
            assert!(
                knee.y < 0.12 && hip.y > 0.2 && ankle.z > knee.z + 0.3,
                "{eyes}: {hip}, {knee}, {ankle}"
            );
        }
    }
    player.move_head(Vec3::Y * 1.6, 0.0);
    assert!(player.wait(3.0).stands());
}
