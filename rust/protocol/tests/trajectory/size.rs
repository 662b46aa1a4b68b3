//! The size of batches, keyframes included.

use synced_protocol::{
    input::{InputFrame, Precision, encode_batch},
    time::Micros,
};
use synced_testbed::motion::{Curve, add_noise};

const ORIGIN: Micros = Micros::from_secs(1_000_000);
const SAMPLES: usize = 1_500;

/// The mean bits per sample in batches of `count` samples.
fn bits_per_sample(samples: &[InputFrame], count: usize, precision: Precision) -> f64 {
    let mut bytes = Vec::new();
    let batches = samples.chunks_exact(count);
    let sum: usize = batches
        .clone()
        .map(|batch| {
            bytes.clear();
            let newest = batch.last().unwrap().sampled_at;
            encode_batch(batch, precision, newest + Micros(400), &mut bytes);
            8 * bytes.len()
        })
        .sum();
    sum as f64 / (batches.len() * count) as f64
}

fn smooth(motion: Curve) -> Vec<InputFrame> {
    motion.captured(0.0, SAMPLES, ORIGIN)
}

fn noisy(motion: Curve) -> Vec<InputFrame> {
    let mut samples = smooth(motion);
    add_noise(&mut samples, 1);
    samples
}

/// Keeps every `step`th sample.
fn thinned(samples: Vec<InputFrame>, step: usize) -> Vec<InputFrame> {
    samples.into_iter().step_by(step).collect()
}

#[test]
fn a_moving_hand_takes_68_bits_per_sample_in_batches_of_4_and_36_in_batches_of_11() {
    for motion in Curve::GENTLE {
        let samples = smooth(motion);
        let [fours, elevens, forties] =
            [4, 11, 40].map(|count| bits_per_sample(&samples, count, Precision::Fine));
        println!("{motion:?} {fours:.1} {elevens:.1} {forties:.1}");
        assert!(fours <= 68.0, "{motion:?}: {fours}");
        assert!(elevens <= 36.0, "{motion:?}: {elevens}");
        assert!(forties <= 24.0, "{motion:?}: {forties}");
    }
}

#[test]
fn sensor_noise_takes_at_most_22_bits_more() {
    for motion in Curve::GENTLE {
        let [smooth, noisy] = [smooth(motion), noisy(motion)];
        for count in [4, 11, 40] {
            let [quiet, loud] =
                [&smooth, &noisy].map(|samples| bits_per_sample(samples, count, Precision::Fine));
            println!("{motion:?} in {count}: {quiet:.1}, noisy {loud:.1}");
            assert!(loud <= quiet + 22.0, "{motion:?}: {loud}");
        }
    }
}

#[test]
fn a_hand_at_rest_takes_at_most_20_bits() {
    let elevens = bits_per_sample(&smooth(Curve::Rest), 11, Precision::Fine);
    assert!(elevens <= 20.0, "{elevens}");
}

#[test]
fn keeping_every_fourth_sample_adds_at_most_18_bits_per_sample() {
    for motion in Curve::GENTLE {
        let samples = smooth(motion);
        let each = bits_per_sample(&samples, 11, Precision::Fine);
        let one_in_four = bits_per_sample(&thinned(samples, 4), 11, Precision::Fine);
        println!("{motion:?} {each:.1}, one in four {one_in_four:.1}");
        assert!(one_in_four <= each + 18.0, "{motion:?}: {one_in_four}");
    }
}

#[test]
fn a_hand_without_velocities_takes_at_most_2_bits_more() {
    for motion in Curve::GENTLE {
        let mut samples = smooth(motion);
        let with_velocities = bits_per_sample(&samples, 11, Precision::Fine);
        for sample in &mut samples {
            sample.linear_velocity = Default::default();
            sample.angular_velocity = Default::default();
        }
        let without_velocities = bits_per_sample(&samples, 11, Precision::Fine);
        println!("{motion:?} {with_velocities:.1}, without velocities {without_velocities:.1}");
        assert!(
            without_velocities <= with_velocities + 2.0,
            "{motion:?}: {without_velocities}"
        );
    }
}

#[test]
fn a_coarser_precision_takes_fewer_bits() {
    for motion in Curve::GENTLE {
        let samples = smooth(motion);
        let [exact, fine, coarse] = [Precision::Exact, Precision::Fine, Precision::Coarse]
            .map(|precision| bits_per_sample(&samples, 11, precision));
        println!("{motion:?} {exact:.1} {fine:.1} {coarse:.1}");
        assert!(coarse + 5.0 < fine && fine + 5.0 < exact, "{motion:?}");
    }
}

#[test]
fn a_jump_costs_as_much_as_a_keyframe() {
    let samples = smooth(Curve::Tap);
    let mut jumping = samples[..11].to_vec();
    for sample in &mut jumping[6..] {
        sample.position.x += 3.0;
    }
    let steady = bits_per_sample(&samples[..11], 11, Precision::Fine);
    for is_jump in [true, false] {
        jumping[6].is_jump = is_jump;
        let jumped = bits_per_sample(&jumping, 11, Precision::Fine);
        assert!(11.0 * (jumped - steady) <= 200.0, "{jumped} {steady}");
    }
}
