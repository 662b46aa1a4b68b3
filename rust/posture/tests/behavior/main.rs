//! Plays generated motion. `synced-bench mocap` measures recorded motion.
#![cfg(test)]

mod floor;
mod player;

use std::f32::consts::{PI, TAU};

use glam::{Quat, Vec3, vec3};
use synced_posture::{Pose, Posture, Size, Tracking};

use crate::player::{Frame, Player, SIDES, at, model, wrist};

#[track_caller]
fn assert_near(value: f32, expected: f32, tolerance: f32) {
    assert!(
        (value - expected).abs() <= tolerance,
        "{value} is not {expected}"
    );
}

/// The farthest that a joint moves between two frames.
fn largest_move(frames: &[Frame], joint: impl Fn(&Frame) -> Vec3) -> f32 {
    let moves = frames
        .windows(2)
        .map(|pair| joint(&pair[0]).distance(joint(&pair[1])));
    moves.fold(0.0, f32::max)
}

#[test]
fn feet_step_without_sliding_at_any_speed_frame_rate_and_world_scale() {
    let courses = [
        Vec3::Z * -0.3,
        Vec3::Z * -1.4,
        Vec3::Z * -4.0,
        Vec3::Z,
        Vec3::X,
    ];
    for (hz, scale, by_stick) in [(90.0, 1.0, true), (72.0, 1.0, false), (15.0, 10.0, true)] {
        for velocity in courses {
            let mut player = Player::new(1.6 * scale, hz);
            player.hold(1.0, |tracking| tracking.world_scale = scale);
            let frames = player.play(5.0, |tracking, _| {
                let moving = if by_stick {
                    &mut tracking.origin
                } else {
                    &mut tracking.head
                };
                moving.position += velocity * scale / hz;
            });
            for side in 0..2 {
                let (mut steps, mut slid) = (0, 0.0);
                for pair in frames.windows(2) {
                    match (pair[0].planted(side), pair[1].planted(side)) {
                        (Some(from), Some(to)) => slid += from.distance(to) / scale,
                        (None, Some(_)) => steps += 1,
                        _ => {}
                    }
                }
                assert!(
                    (3..=12).contains(&steps),
                    "{steps} steps at {velocity}, {hz} Hz"
                );
                assert!(slid < 0.005, "slid {slid} m at {velocity}, {hz} Hz");
            }
            let stopped = player.wait(5.0);
            assert!(stopped.stands(), "at {velocity}, {hz} Hz");
            for [hip, _, ankle] in stopped.joints.legs {
                assert_near((ankle - hip).with_y(0.0).length() / scale, 0.0, 0.16);
            }
        }
    }
}

#[test]
fn teleports_snap_turns_elevators_and_recentering_take_no_steps() {
    let mut player = Player::standing();
    let changes: [fn(&mut Tracking, f32); 4] = [
        |tracking, _| tracking.origin.position.x = 3.0,
        |tracking, _| tracking.origin.rotation = Quat::from_rotation_y(PI / 4.0),
        |tracking, time| tracking.origin.position.y = 2.0 * time,
        |tracking, _| tracking.head.position.x = 1.0,
    ];
    for change in changes {
        for frame in player.play(2.0, change) {
            assert!(frame.stands());
            assert_near(
                frame.joints.legs[0][2].x - frame.tracking.head.position.x,
                -0.1,
                0.04,
            );
        }
    }
}

#[test]
fn the_feet_ignore_a_glance_and_follow_a_turn() {
    let mut player = Player::standing();
    let look = |tracking: &mut Tracking, yaw| {
        tracking.head.rotation = Quat::from_rotation_y(yaw);
        tracking.head.position = Vec3::Z * 0.09 + tracking.head.rotation * model().eyes;
    };
    let glances = player.play(4.0, |tracking, time| {
        look(tracking, 0.8 * (PI * time).sin())
    });
    assert!(glances.iter().all(Frame::stands));
    player.play(1.0, |tracking, time| look(tracking, PI * time));
    for leg in player.wait(4.0).solution.legs {
        assert!((leg.target.rotation * Vec3::NEG_Z).z > 0.7);
    }
}

#[test]
fn a_camera_that_looks_down_without_a_neck_keeps_the_body_on_the_floor() {
    let mut player = Player::standing();
    let scale = player.wait(1.0).solution.scale;
    for pitch in [-0.2, -0.35, -0.7, -1.5, 0.0] {
        player.move_head(Vec3::Y * 1.6, pitch);
        let frame = player.wait(3.0);
        assert!(frame.stands(), "at {pitch}");
        // A body that has grown would stand with bent knees.
        assert_near(frame.solution.scale, scale, 0.002);
    }
}

#[test]
fn the_path_of_the_head_tells_squatting_bending_sitting_and_lying_apart() {
    let end = |eyes, pitch| {
        let mut player = Player::standing();
        let frames = player.move_head(eyes, pitch);
        for Frame {
            joints, tracking, ..
        } in &frames
        {
            assert_near(joints.eyes.distance(tracking.head.position), 0.0, 0.001);
            assert!(
                joints
                    .legs
                    .as_flattened()
                    .iter()
                    .all(|joint| joint.y > 0.04),
                "{joints:?}"
            );
        }
        let last = player.wait(3.0);
        assert!(last.stands(), "with the eyes at {eyes}");
        last.joints.legs[0]
    };
    let [hip, knee, ankle] = end(vec3(0.0, 1.0, -0.1), 0.0);
    assert!(hip.y < 0.5 && knee.z < ankle.z && ankle.z < hip.z);
    let [hip, knee, _] = end(vec3(0.0, 0.8, -0.1), 0.0);
    assert!(hip.y > 0.22 && knee.x < hip.x - 0.1, "{hip}, {knee}");
    let [hip, ..] = end(vec3(0.0, 1.1, -0.45), -1.3);
    assert!(hip.y > 0.7);
    let [hip, knee, ankle] = end(vec3(0.0, 1.2, 0.35), 0.0);
    assert_near(hip.y, knee.y, 0.1);
    assert_near(knee.z, ankle.z, 0.15);
    let [hip, _, ankle] = end(vec3(0.0, 0.25, -0.8), -0.5);
    assert!(hip.y < 0.25 && ankle.z > hip.z + 0.5);
}

#[test]
fn the_size_follows_the_standing_height_but_no_jump_or_seat() {
    for height in [1.35, 1.85] {
        let mut player = Player::new(height, 30.0);
        let scale = player.wait(1.0).solution.scale;
        assert_near(scale, height / 1.6, 0.02);
        let jump = player.play(0.5, |tracking, time| {
            tracking.head.position.y = height + 0.3 * (TAU * time).sin()
        });
        assert!(!jump[7].stands());
        player.move_head(vec3(0.0, 0.75 * height, 0.3), 0.0);
        assert_near(player.wait(60.0).solution.scale, scale, 0.001);
    }
    let mut handed_over = Player::new(1.9, 30.0);
    handed_over.wait(2.0);
    assert_near(
        handed_over
            .hold(45.0, |tracking| tracking.head.position.y = 1.6)
            .solution
            .scale,
        1.0,
        0.02,
    );
}

#[test]
fn a_late_viewer_and_a_new_model_have_the_size_of_a_player_who_has_sat_down() {
    let mut owner = Player::new(1.9, 72.0);
    owner.hold(3.0, |tracking| {
        tracking.wrists[1] = wrist(vec3(0.92, 1.65, 0.1))
    });
    let (size, shown) = (owner.posture.size(), owner.wait(1.0).solution);
    assert!(shown.arm_scale > 1.05);
    let [mut viewer, mut changed] = [1.4; 2].map(|height| Player::new(height, 10.0));
    viewer.posture.impose_size(size);
    changed.posture.resume_calibration(size.eye_height);
    for seconds in [0.1, 60.0] {
        for player in [&mut viewer, &mut changed] {
            assert_near(player.wait(seconds).solution.scale, shown.scale, 0.001);
        }
    }
    assert_near(viewer.wait(0.1).solution.arm_scale, shown.arm_scale, 0.001);
}

#[test]
fn a_swaying_head_does_not_change_the_decided_size() {
    let mut player = Player::standing();
    let size = player.posture.size();
    for height in [1.603, 1.59] {
        player.hold(45.0, |tracking| tracking.head.position.y = height);
        assert_eq!(player.posture.size(), size);
    }
}

#[test]
fn an_impossible_size_is_limited_or_ignored() {
    let cases = [
        (f32::NAN, 1.6, 1.0),
        (-1.0, 1.6, 1.0),
        (1e-30, 0.9, 0.9),
        (f32::INFINITY, 2.3, 1.2),
    ];
    for (sent, height, arm_scale) in cases {
        let mut viewer = Player::standing();
        viewer.posture.impose_size(Size {
            eye_height: sent,
            arm_scale: sent,
        });
        let shown = viewer.wait(3.0).solution;
        assert_near(shown.scale, height / 1.6, 0.01);
        assert_near(shown.arm_scale, arm_scale, 0.01);
    }
}

#[test]
fn a_low_player_sits_until_they_stand_up_or_walk() {
    let [mut adult, mut child] = [1.2; 2].map(|height| Player::new(height, 72.0));
    let [hip, knee, _] = adult.wait(0.1).joints.legs[0];
    assert_near(hip.y, knee.y, 0.1);
    adult.move_head(vec3(0.0, 1.75, -0.4), 0.0);
    assert_near(adult.wait(0.1).solution.scale, 1.75 / 1.6, 0.02);
    child.play(4.0, |tracking, time| tracking.head.position.z = -0.6 * time);
    assert_near(child.wait(0.1).solution.scale, 1.2 / 1.6, 0.02);
}

#[test]
fn arms_fit_the_players_reach_but_not_a_controller_on_a_table() {
    for (span, scale) in [(0.78, 1.12), (0.68, 0.93), (1.5, 1.0)] {
        let spread = SIDES.map(|sign| wrist(vec3(sign * span, 1.39, 0.09)));
        let frame = Player::standing().hold(45.0, |tracking| tracking.wrists = spread);
        assert_near(frame.solution.arm_scale, scale, 0.02);
        assert_eq!((frame.joints.arms[1][2].x - span).abs() < 0.01, span < 1.0);
    }
}

#[test]
fn a_circling_wrist_is_reached_and_its_elbow_never_flips() {
    for (axis, start) in [
        (Vec3::X, vec3(0.1, -0.4, 0.0)),
        (Vec3::Z, vec3(0.4, 0.0, -0.2)),
    ] {
        let frames = Player::new(1.6, 90.0).play(4.0, |tracking, time| {
            tracking.wrists[1] = wrist(
                vec3(0.18, 1.39, 0.09) + Quat::from_axis_angle(axis, time * PI / 2.0) * start,
            );
        });
        assert_near(
            largest_move(&frames, |frame| frame.joints.arms[1][1]),
            0.0,
            0.025,
        );
        for Frame {
            joints, tracking, ..
        } in frames
        {
            assert_near(
                joints.arms[1][2].distance(tracking.wrists[1].unwrap().position),
                0.0,
                0.001,
            );
        }
    }
}

#[test]
fn a_lost_hand_sinks_and_hangs_with_its_palm_inward() {
    let frames = Player::new(1.6, 72.0).play(2.0, |tracking, time| {
        tracking.wrists[1] = wrist(vec3(0.2, 1.4, -0.3)).filter(|_| time < 1.0);
    });
    assert_near(
        largest_move(&frames, |frame| frame.joints.arms[1][2]),
        0.0,
        0.03,
    );
    let hand = frames.last().unwrap().solution.arms[1].target;
    assert!(hand.position.y < 0.9 && (hand.rotation * Vec3::Z).x < -0.9);
}

#[test]
fn hips_and_feet_follow_their_trackers_however_those_are_mounted() {
    for mount in [
        Quat::IDENTITY,
        Quat::from_rotation_x(1.5),
        Quat::from_rotation_y(3.0),
    ] {
        let mut player = Player::standing();
        player.hold(1.0, |tracking| {
            tracking.hips = Some(Pose::new(vec3(0.0, 0.95, 0.09), mount));
            tracking.feet = SIDES.map(|x| Some(Pose::new(vec3(0.1 * x, 0.08, 0.09), mount)));
        });
        let (kick, turn) = (vec3(0.1, 0.6, -0.5), Quat::from_rotation_y(0.6));
        let Frame { solution, .. } = player.hold(0.1, |tracking| {
            tracking.hips = Some(Pose::new(vec3(0.1, 0.95, 0.09), turn * mount));
            tracking.feet[1] = Some(Pose::new(kick, turn * mount));
        });
        assert_near(solution.hips.position.x, 0.1, 0.01);
        assert_near(solution.hips.rotation.angle_between(turn), 0.0, 0.01);
        assert_near(solution.legs[1].target.position.distance(kick), 0.0, 0.01);
        assert_near(
            solution.legs[1].target.rotation.angle_between(turn),
            0.0,
            0.01,
        );
    }
}

#[test]
fn a_tracked_foot_ignores_jitter_and_follows_a_shuffle() {
    let mut player = Player::new(1.6, 72.0);
    let jitter = player.play(2.0, |tracking, time| {
        tracking.feet[1] = Some(at(0.1 + 0.005 * (40.0 * time).sin(), 0.08, 0.09))
    });
    assert_near(
        largest_move(&jitter, |frame| frame.joints.legs[1][2]),
        0.0,
        1e-4,
    );
    let moved = player.hold(0.5, |tracking| tracking.feet[1] = Some(at(0.2, 0.08, 0.09)));
    assert_near(moved.planted(1).unwrap().x, 0.2, 0.005);
}

#[test]
fn impossible_input_gives_no_nan_stretches_nothing_and_allocates_nothing() {
    const ODD: [f32; 8] = [
        0.0,
        1.0,
        -1.0,
        1e-20,
        9e6,
        f32::MAX,
        f32::INFINITY,
        f32::NAN,
    ];
    let mut seed = 1_u32;
    let mut number = || {
        seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let usual = f32::from((seed >> 8) as u16) / 16_384.0 - 2.0;
        *ODD.get((seed >> 26) as usize).unwrap_or(&usual)
    };
    let mut posture = Posture::new(&model()).unwrap();
    let allocations = allocation_counter::measure(|| {
        for round in 0..20_000 {
            let [origin, head, left, right, hips, foot] = [(); 6].map(|()| {
                let [x, y, z, rotation @ ..] = [(); 7].map(|()| number());
                Pose::new(vec3(x, y, z), Quat::from_array(rotation))
            });
            let tracking = Tracking {
                origin,
                world_scale: if round % 5 == 0 { number() } else { 1.0 },
                head,
                wrists: [Some(left), Some(right)],
                hips: (round % 2 == 0).then_some(hips),
                feet: [Some(foot), None],
            };
            for _ in 0..3 {
                let solution = posture.solve(&tracking, 0.2 * number());
                let rotations = [
                    solution.spine[0],
                    solution.spine[1],
                    solution.spine[2],
                    solution.neck,
                    solution.hips.rotation,
                ];
                assert!(
                    rotations
                        .iter()
                        .chain(&solution.shoulders)
                        .chain(&solution.toes)
                        .all(|rotation| rotation.is_normalized()),
                    "{solution:?}"
                );
                for limb in solution.arms.iter().chain(&solution.legs) {
                    assert!(
                        (limb.target.position + limb.pole).is_finite()
                            && limb.target.rotation.is_normalized(),
                        "{solution:?}"
                    );
                }
                assert!((0.89..1.21).contains(&solution.arm_scale));
                // Farther out, rounding alone exceeds the tolerance.
                if solution.hips.position.length() < 100.0 * solution.scale {
                    Frame::new(tracking, solution);
                }
            }
        }
    });
    assert_eq!(allocations.count_total, 0);
    let standing = Tracking::of_head(at(0.0, 1.6, 0.0));
    for _ in 0..500 {
        posture.solve(&standing, 0.1);
    }
    assert!(Frame::new(standing, posture.solve(&standing, 0.1)).stands());
}

#[test]
fn degenerate_models_are_refused() {
    let mut models = [model(); 4];
    models[0].neck.x = f32::NAN;
    models[1].arms[0][1] = models[1].arms[0][0];
    models[2].head.y = 0.5;
    models[3].eyes.y = 0.0;
    assert!(models.iter().all(|model| Posture::new(model).is_none()));
}
