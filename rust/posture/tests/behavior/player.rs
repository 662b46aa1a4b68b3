//! A player who moves by script, and the joints that an engine would show for them.

use std::f32::consts::{FRAC_PI_2, PI};

use glam::{Quat, Vec3, vec3};
use synced_posture::{Limb, Pose, Posture, Proportions, Solution, Tracking};

pub(crate) const SIDES: [f32; 2] = [-1.0, 1.0];

pub(crate) fn model() -> Proportions {
    Proportions {
        eyes: vec3(0.0, 1.6, -0.09),
        hips: Vec3::Y * 0.95,
        spine: [1.05, 1.17, 1.3].map(|y| Vec3::Y * y),
        neck: Vec3::Y * 1.44,
        head: Vec3::Y * 1.53,
        shoulders: SIDES.map(|x| vec3(0.03 * x, 1.39, 0.0)),
        arms: SIDES.map(|sign| [0.18, 0.46, 0.71].map(|x| vec3(sign * x, 1.39, 0.0))),
        legs: SIDES.map(|x| [0.9, 0.48, 0.08].map(|y| vec3(0.09 * x, y, 0.0))),
        toes: SIDES.map(|x| vec3(0.09 * x, 0.02, -0.13)),
    }
}

pub(crate) fn at(x: f32, y: f32, z: f32) -> Pose {
    Pose::new(vec3(x, y, z), Quat::IDENTITY)
}

/// A wrist whose fingers point forward, with the palm down.
pub(crate) fn wrist(position: Vec3) -> Option<Pose> {
    Some(Pose::new(
        position,
        Quat::from_rotation_y(PI) * Quat::from_rotation_x(FRAC_PI_2),
    ))
}

/// One frame, with the joints in the play area.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Frame {
    pub(crate) tracking: Tracking,
    pub(crate) solution: Solution,
    pub(crate) joints: Proportions,
}

impl Frame {
    /// Panics if a limb would have to stretch, or has no direction to bend in.
    pub(crate) fn new(tracking: Tracking, solution: Solution) -> Self {
        let (rest, Solution { scale, hips, .. }) = (model(), solution);
        let on_hips = |joint: Vec3| hips.position + hips.rotation * (joint - rest.hips) * scale;
        let mut spine = [on_hips(rest.spine[0]); 3];
        for i in 0..2 {
            spine[i + 1] =
                spine[i] + solution.spine[i] * (rest.spine[i + 1] - rest.spine[i]) * scale;
        }
        let on_chest = |joint: Vec3| spine[2] + solution.spine[2] * (joint - rest.spine[2]) * scale;
        let (neck, shoulders) = (on_chest(rest.neck), rest.shoulders.map(on_chest));
        let head = neck + solution.neck * (rest.head - rest.neck) * scale;
        let joints = Proportions {
            eyes: head + solution.head * (rest.eyes - rest.head) * scale,
            hips: hips.position,
            spine,
            neck,
            head,
            shoulders,
            arms: [0, 1].map(|i| {
                let collarbone = solution.shoulders[i] * (rest.arms[i][0] - rest.shoulders[i]);
                bend(
                    rest.arms[i],
                    scale * solution.arm_scale,
                    shoulders[i] + collarbone * scale,
                    solution.arms[i],
                )
            }),
            legs: [0, 1].map(|i| {
                bend(
                    rest.legs[i],
                    scale,
                    on_hips(rest.legs[i][0]),
                    solution.legs[i],
                )
            }),
            toes: [0, 1].map(|i| {
                let ankle = solution.legs[i].target;
                ankle.position + ankle.rotation * (rest.toes[i] - rest.legs[i][2]) * scale
            }),
        };
        Self {
            tracking,
            solution,
            joints,
        }
    }

    /// An ankle's position on the ground, unless it is in the air.
    pub(crate) fn planted(&self, side: usize) -> Option<Vec3> {
        let (ankle, origin) = (self.joints.legs[side][2], self.tracking.origin);
        let on_ground = (origin.position + origin.rotation * ankle).with_y(0.0);
        (ankle.y < 0.1 * self.solution.scale).then_some(on_ground)
    }

    pub(crate) fn stands(&self) -> bool {
        self.planted(0).is_some() && self.planted(1).is_some()
    }
}

fn bend(rest: [Vec3; 3], scale: f32, root: Vec3, limb: Limb) -> [Vec3; 3] {
    let [upper, lower] = [0, 1].map(|i| rest[i].distance(rest[i + 1]) * scale);
    let (axis, distance) = (limb.target.position - root).normalize_and_length();
    assert!(distance < 1.001 * (upper + lower), "stretched: {limb:?}");
    let along = (distance * distance + upper * upper - lower * lower) / (2.0 * distance);
    let out = (limb.pole - root).reject_from(axis);
    assert!(out.length() > 0.5 * upper, "pole on the axis: {limb:?}");
    let radius = (upper * upper - along * along).max(0.0).sqrt();
    [
        root,
        root + axis * along + out.normalize() * radius,
        limb.target.position,
    ]
}

pub(crate) struct Player {
    pub(crate) posture: Posture,
    tracking: Tracking,
    hz: f32,
}

impl Player {
    pub(crate) fn new(eye_height: f32, hz: f32) -> Self {
        Self {
            posture: Posture::new(&model()).unwrap(),
            tracking: Tracking::of_head(at(0.0, eye_height, 0.0)),
            hz,
        }
    }

    pub(crate) fn standing() -> Self {
        let mut player = Self::new(1.6, 72.0);
        player.wait(1.0);
        player
    }

    /// The script gets the time since the call, in seconds.
    pub(crate) fn play(&mut self, seconds: f32, script: impl Fn(&mut Tracking, f32)) -> Vec<Frame> {
        let frames = (1..=(seconds * self.hz) as u32).map(|frame| {
            script(&mut self.tracking, frame as f32 / self.hz);
            Frame::new(
                self.tracking,
                self.posture.solve(&self.tracking, self.hz.recip()),
            )
        });
        frames.collect()
    }

    pub(crate) fn hold(&mut self, seconds: f32, change: impl Fn(&mut Tracking)) -> Frame {
        self.play(seconds, |tracking, _| change(tracking))
            .pop()
            .unwrap()
    }

    pub(crate) fn wait(&mut self, seconds: f32) -> Frame {
        self.hold(seconds, |_| {})
    }

    /// Moves the head within a second, and rests for two.
    pub(crate) fn move_head(&mut self, to: Vec3, pitch: f32) -> Vec<Frame> {
        self.move_head_to(Pose::new(to, Quat::from_rotation_x(pitch)))
    }

    pub(crate) fn move_head_to(&mut self, to: Pose) -> Vec<Frame> {
        let from = self.tracking.head;
        self.play(3.0, |tracking, time| {
            let share = 0.5 - 0.5 * (PI * time.min(1.0)).cos();
            tracking.head.position = from.position.lerp(to.position, share);
            tracking.head.rotation = from.rotation.slerp(to.rotation, share);
        })
    }
}
