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
pub(super) fn search(rounds: usize, prefix: &str, error: impl Fn(&Weights) -> f32) -> Weights {
    let mut best = Weights::FITTED;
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

#[cfg(test)]
mod tests {
    use super::*;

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
        let found = search(12, "cadence", |weights| {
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
}
