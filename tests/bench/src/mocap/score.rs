//! Compares shown joints with an actor's.

use glam::{Quat, Vec3};

use super::clip::{BONES, Clip, FEET, HANDS, HEAD, Joints, SHOULDERS};

/// A joint counts as planted up to this far above its standing height, in meters.
const PLANTED_HEIGHT: f32 = 0.01;

/// The mean, or 0 of nothing.
pub(super) fn mean(values: impl Iterator<Item = f32>) -> f32 {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    sum / f32::max(count, 1.0)
}

/// The mean distance over 20 joints, in meters. The collarbones are left out, because they start
/// at the upper chest in most recordings.
pub(super) fn joint_error(clip: &Clip, shown: &[Joints]) -> f32 {
    mean(clip.frames.iter().zip(shown).map(|(frame, shown)| {
        let bones = (0..BONES.len()).filter(|bone| !SHOULDERS.contains(bone));
        mean(bones.map(|bone| frame.joints[bone].distance(shown[bone])))
    }))
}

/// The baseline: upright with hanging arms, turned with the head and scaled to its height.
pub(super) fn doll(clip: &Clip) -> Vec<Joints> {
    let mut pose = clip.rest;
    for joint in HANDS.into_iter().flat_map(|hand| [hand - 1, hand]) {
        pose[joint] = pose[joint - 1] - Vec3::Y * clip.rest[joint].distance(clip.rest[joint - 1]);
    }
    let frames = clip.frames.iter().map(|frame| {
        let (head, right) = (frame.joints[HEAD], frame.trackers[0].1 * Vec3::X);
        let turn = Quat::from_rotation_y((-right.z).atan2(right.x));
        let scale = Vec3::new(1.0, head.y / pose[HEAD].y, 1.0);
        pose.map(|joint| head + turn * ((joint - pose[HEAD]) * scale))
    });
    frames.collect()
}

/// How far the lowest joint sinks below the floor, in meters. Wrists only follow their trackers.
pub(super) fn sinking(shown: &[Joints]) -> f32 {
    let bones = (0..BONES.len()).filter(|bone| !HANDS.contains(bone));
    let depths = bones.flat_map(|bone| shown.iter().map(move |joints| -joints[bone].y));
    depths.fold(0.0, f32::max)
}

/// The largest distance of a wrist from a tracker that its arm can reach, in meters, and the share
/// of all wrists, in reach or not, that are more than 1 cm from their trackers.
pub(super) fn wrist_errors(clip: &Clip, shown: &[Joints]) -> (f32, f32) {
    let wrists = clip.frames.iter().zip(shown).flat_map(|(frame, shown)| {
        HANDS.map(|hand| {
            let [shoulder, elbow, wrist] = [shown[hand - 2], shown[hand - 1], shown[hand]];
            let (upper, lower) = (shoulder.distance(elbow), elbow.distance(wrist));
            let reach = (upper - lower).abs()..upper + lower;
            let tracker = frame.joints[hand];
            (
                wrist.distance(tracker),
                reach.contains(&shoulder.distance(tracker)),
            )
        })
    });
    let in_reach = wrists.clone().filter(|wrist| wrist.1).map(|wrist| wrist.0);
    (
        in_reach.fold(0.0, f32::max),
        mean(wrists.map(|wrist| f32::from(wrist.0 > 0.01))),
    )
}

/// The mean horizontal speed of ankles and toes that are on the floor in two consecutive frames,
/// in m/s, and the share of the time for which they are.
pub(super) fn sliding(clip: &Clip, shown: &[Joints], hz: f32) -> (f32, f32) {
    let shin = |joints: &Joints| joints[FEET[0]].distance(joints[FEET[0] - 1]);
    let speeds = shown.windows(2).flat_map(|pair| {
        [FEET[0], FEET[0] + 1, FEET[1], FEET[1] + 1].map(|joint| {
            let standing = clip.rest[joint].y * shin(&pair[0]) / shin(&clip.rest);
            let is_planted = pair
                .iter()
                .all(|frame| frame[joint].y < standing + PLANTED_HEIGHT);
            is_planted.then(|| (pair[1][joint] - pair[0][joint]).with_y(0.0).length() * hz)
        })
    });
    (
        mean(speeds.clone().flatten()),
        mean(speeds.map(|speed| f32::from(speed.is_some()))),
    )
}
