//! Searches for the weights of `rust/posture` with the least joint error.

use synced_posture::Weights;

use super::{clip::Clip, score, skeleton};

/// The factors by which a weight is tried up and down, in successive rounds.
const FACTORS: [f32; 3] = [1.4, 1.15, 1.05];
/// A change must lower the error by this share. Smaller gains come from the timing of single steps.
const GAIN_MIN: f32 = 0.001;

/// The mean of the clips' joint errors, in meters. A degenerate skeleton makes it infinite.
pub(super) fn error<'a>(clips: impl Iterator<Item = &'a Clip>, hz: f32, weights: &Weights) -> f32 {
    score::mean(clips.map(|clip| {
        let shown = skeleton::play(clip, hz, weights);
        shown.map_or(f32::INFINITY, |joints| score::joint_error(clip, &joints))
    }))
}

/// Varies one weight at a time, among those whose names start with `prefix`. Steps and changes of
/// posture make the error discontinuous, so it has no useful gradient.
pub(super) fn search(
    start: Weights,
    rounds: usize,
    prefix: &str,
    error: impl Fn(&Weights) -> f32,
) -> Weights {
    let mut best = start;
    let mut least = error(&best);
    let names = best.entries().map(|(name, _)| name);
    let names: Vec<&str> = names.filter(|name| name.starts_with(prefix)).collect();
    for factor in FACTORS.into_iter().cycle().take(rounds) {
        for varied in &names {
            for factor in [factor, factor.recip()] {
                let mut candidate = best.clone();
                for (_, value) in candidate.entries().filter(|(name, _)| name == varied) {
                    *value *= factor;
                }
                let error = error(&candidate);
                if error < least * (1.0 - GAIN_MIN) {
                    (best, least) = (candidate, error);
                    break;
                }
            }
        }
    }
    best
}

/// The rows of `rust/posture/src/weights.rs` that differ from the present ones.
pub(super) fn changed_rows(mut found: Weights) -> String {
    let mut present = Weights::FITTED;
    let changes = present
        .entries()
        .zip(found.entries())
        .filter(|(old, new)| old != new);
    changes
        .map(|(_, (name, value))| format!("    {name}: {value:.4},\n"))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::array;

    use glam::{Quat, Vec3, vec3};

    use super::*;
    use crate::mocap::clip::{EYES, Frame, HEAD, Joints};

    const HZ: f32 = 30.0;

    fn value(weights: &Weights, wanted: &str) -> f32 {
        let mut weights = weights.clone();
        *weights
            .entries()
            .find(|(name, _)| *name == wanted)
            .unwrap()
            .1
    }

    #[test]
    fn the_search_finds_the_optimum_of_the_chosen_weights_and_keeps_the_others() {
        let optimum = [
            ("cadence", 2.0),
            ("cadence_by_speed", 0.1),
            ("airborne", 9.0),
        ];
        let found = search(Weights::FITTED, 12, "cadence", |weights| {
            let gaps = optimum.map(|(name, best)| (value(weights, name) / best).ln().abs());
            gaps.iter().sum()
        });
        for (name, best) in &optimum[..2] {
            assert!((value(&found, name) / best - 1.0).abs() < 0.05, "{found:?}");
        }
        for name in ["airborne", "cadence_by_side_speed"] {
            assert_eq!(value(&found, name), value(&Weights::FITTED, name));
        }
    }

    /// An actor who reaches out to `width` and moves exactly as the fitted weights predict.
    fn reaching(width: f32) -> Clip {
        let rest: Joints = array::from_fn(|bone| match bone {
            ..=HEAD => Vec3::Y * (0.97 + 0.11 * bone as f32),
            6..10 => vec3(-[0.03, 0.18, 0.46, 0.72][bone - 6], 1.4, 0.0),
            10..14 => vec3([0.03, 0.18, 0.46, 0.72][bone - 10], 1.4, 0.0),
            14..18 => vec3(-0.1, [0.92, 0.5, 0.08, 0.02][bone - 14], 0.0),
            _ => vec3(0.1, [0.92, 0.5, 0.08, 0.02][bone - 18], 0.0),
        });
        let frames = (0..30_u8).map(|frame| {
            let wrist = vec3(width * f32::from(frame) / HZ, 1.2, -0.3);
            let mut trackers = [(rest[HEAD] + EYES, Quat::IDENTITY); 6];
            (trackers[1].0, trackers[2].0) = (wrist.with_x(-wrist.x), wrist);
            Frame {
                joints: rest,
                trackers,
            }
        });
        let mut clip = Clip {
            rest,
            frames: frames.collect(),
        };
        let shown = skeleton::play(&clip, HZ, &Weights::FITTED).unwrap();
        for (frame, joints) in clip.frames.iter_mut().zip(shown) {
            frame.joints = joints;
        }
        clip
    }

    #[test]
    fn the_search_recovers_a_perturbed_weight_and_a_held_out_clip_gains() {
        const NAME: &str = "elbow_swivel";
        let mut perturbed = Weights::FITTED;
        *perturbed
            .entries()
            .find(|(name, _)| *name == NAME)
            .unwrap()
            .1 = 0.9;
        assert_eq!(
            changed_rows(perturbed.clone()),
            "    elbow_swivel: 0.9000,\n"
        );
        let [fitted, held_out] = [0.5, 0.3].map(|width| [reaching(width)]);
        let before = error(held_out.iter(), HZ, &perturbed);
        let found = search(perturbed, 12, NAME, |weights| {
            error(fitted.iter(), HZ, weights)
        });
        let ratio = value(&found, NAME) / value(&Weights::FITTED, NAME);
        assert!((ratio - 1.0).abs() < 0.05, "{ratio}");
        assert!(error(held_out.iter(), HZ, &found) < before / 10.0);
    }
}
