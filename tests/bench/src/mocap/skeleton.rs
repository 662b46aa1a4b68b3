//! Plays a clip without Godot, which would be too slow for a search.

use glam::Vec3;
use synced_posture::{Limb, Pose, Posture, Proportions, Solution, Tracking, Weights};

use super::clip::{BONES, Clip, EYES, FEET, HANDS, HEAD, Joints, SHOULDERS};

/// The joints that head and wrists lead to, or `None` if the actor's skeleton is degenerate.
pub(super) fn play(clip: &Clip, hz: f32, weights: &Weights) -> Option<Vec<Joints>> {
    let rest = clip.rest.map(|joint| joint * clip.model_scale());
    let limb = |end: usize| [rest[end - 2], rest[end - 1], rest[end]];
    let model = Proportions {
        eyes: rest[HEAD] + EYES * clip.model_scale(),
        hips: rest[0],
        spine: [rest[1], rest[2], rest[3]],
        neck: rest[HEAD - 1],
        head: rest[HEAD],
        shoulders: SHOULDERS.map(|shoulder| rest[shoulder]),
        arms: HANDS.map(limb),
        legs: FEET.map(limb),
        toes: FEET.map(|foot| rest[foot + 1]),
    };
    let mut posture = Posture::with_weights(&model, weights.clone())?;
    let frames = clip.frames.iter().map(|frame| {
        let [head, left, right, ..] = frame.trackers.map(|(at, turn)| Pose::new(at, turn));
        let tracking = Tracking {
            wrists: [Some(left), Some(right)],
            ..Tracking::of_head(head)
        };
        joints(&rest, &posture.solve(&tracking, hz.recip()))
    });
    Some(frames.collect())
}

fn joints(rest: &Joints, solved: &Solution) -> Joints {
    let mut turns = [solved.hips.rotation; BONES.len()];
    turns[1..HEAD - 1].copy_from_slice(&solved.spine);
    turns[HEAD - 1] = solved.neck;
    for side in 0..2 {
        turns[SHOULDERS[side]] = solved.shoulders[side];
    }
    let offset = |bone: usize| (rest[bone] - rest[BONES[bone].1]) * solved.scale;
    let mut joints = [solved.hips.position; BONES.len()];
    for (bone, (_, parent, _)) in BONES.into_iter().enumerate() {
        joints[bone] = joints[parent] + turns[parent] * offset(bone);
    }
    for side in 0..2 {
        let (foot, leg) = (FEET[side], solved.legs[side]);
        let arm = (HANDS[side], solved.arms[side], solved.arm_scale);
        for (end, limb, scale) in [arm, (foot, leg, 1.0)] {
            let lengths = [end - 1, end].map(|bone| offset(bone).length() * scale);
            joints[end - 1] = middle_joint(joints[end - 2], lengths, limb);
            joints[end] = limb.target.position;
        }
        joints[foot + 1] = joints[foot] + leg.target.rotation * offset(foot + 1);
    }
    joints
}

fn middle_joint(root: Vec3, [upper, lower]: [f32; 2], limb: Limb) -> Vec3 {
    let (axis, distance) = (limb.target.position - root).normalize_and_length();
    let along = (distance * distance + upper * upper - lower * lower) / (2.0 * distance);
    let out = (limb.pole - root).reject_from(axis).normalize_or_zero();
    root + axis * along + out * (upper * upper - along * along).max(0.0).sqrt()
}
