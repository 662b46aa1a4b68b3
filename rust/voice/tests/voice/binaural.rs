//! Voices that come from a direction.

use std::f32::consts::TAU;

use glam::{Quat, Vec3};
use synced_protocol::time::Micros;
use synced_voice::{Hrtf, RenderLoad, SAMPLE_RATE, Spatializer, VoiceError};

use crate::sound::{SAMPLES_PER_MS, START, dbfs, noise, silence};

const KEMAR: &[u8] = include_bytes!("../../../../addons/synced_node/voice/kemar.bin");
const BANDS_HZ: [f32; 3] = [500.0, 2_000.0, 5_000.0];
/// From `MIT_KEMAR_normal_pinna.sofa`: degrees to the left, and the milliseconds and the decibels
/// in each band by which the left ear leads.
const MEASURED: [(f32, f32, [f32; 3]); 5] = [
    (0.0, 0.0, [0.0; 3]),
    (45.0, 0.46, [3.6, 9.3, 14.7]),
    (90.0, 0.71, [4.2, 7.6, 13.6]),
    (135.0, 0.42, [4.3, 5.9, 5.6]),
    (180.0, 0.0, [0.0; 3]),
];

fn spatializer() -> Spatializer {
    Spatializer::new(&Hrtf::from_bytes(KEMAR).unwrap()).unwrap()
}

fn to_the_left(degrees: f32) -> Vec3 {
    Quat::from_rotation_y(degrees.to_radians()) * Vec3::NEG_Z
}

/// The sum of 20 tones between two frequencies.
fn band(low_hz: f32, high_hz: f32) -> Vec<f32> {
    let sample = |i: u32| {
        let hertz = (0..20).map(|step| low_hz + (high_hz - low_hz) * step as f32 / 20.0);
        hertz
            .map(|hertz| 0.01 * (TAU * hertz * i as f32 / SAMPLE_RATE as f32).sin())
            .sum()
    };
    (0..SAMPLE_RATE / 2).map(sample).collect()
}

/// Renders in ticks of about 4 ms, and returns the left and the right ear.
fn heard(sound: &[f32], direction: impl Fn(f32) -> Vec3) -> [Vec<f32>; 2] {
    let (mut spatializer, mut ears) = (spatializer(), vec![[0.0; 2]; sound.len()]);
    for (tick, (sound, ears)) in sound.chunks(191).zip(ears.chunks_mut(191)).enumerate() {
        spatializer
            .render(direction(tick as f32), sound, ears)
            .unwrap();
    }
    [0, 1].map(|ear| ears.iter().map(|both| both[ear]).collect())
}

fn levels(direction: Vec3, hertz: f32) -> [f32; 2] {
    heard(&band(0.89 * hertz, 1.12 * hertz), |_| direction).map(|ear| dbfs(&ear))
}

#[test]
fn delay_and_level_between_the_ears_are_as_measured() {
    for (degrees, delay_ms, levels_db) in MEASURED {
        for (sign, near) in [(1.0, 0), (-1.0, 1)] {
            let direction = 3.0 * to_the_left(sign * degrees);
            let ears = heard(&band(200.0, 1_500.0), |_| direction);
            let similarity = |lag: &usize| -> f32 {
                ears[near]
                    .iter()
                    .zip(&ears[1 - near][*lag..])
                    .map(|(a, b)| a * b)
                    .sum()
            };
            let lag = (0..60)
                .max_by(|a, b| similarity(a).total_cmp(&similarity(b)))
                .unwrap();
            assert!(
                (lag as f32 / SAMPLES_PER_MS as f32 - delay_ms).abs() < 0.1,
                "{degrees}: {lag}"
            );
            for (hertz, expected) in BANDS_HZ.into_iter().zip(levels_db) {
                let [left, right] = levels(direction, hertz);
                assert!(
                    (sign * (left - right) - expected).abs() < 2.0,
                    "{degrees}, {hertz}: {left} {right}"
                );
            }
        }
    }
}

#[test]
fn ahead_behind_and_above_sound_different() {
    let colors = [Vec3::NEG_Z, Vec3::Z, Vec3::Y]
        .map(|direction| [1_000.0, 4_500.0, 7_500.0].map(|hertz| levels(direction, hertz)[0]));
    for (one, other) in [(0, 1), (0, 2), (1, 2)] {
        assert!(
            !Vec3::from(colors[one]).abs_diff_eq(colors[other].into(), 3.0),
            "{colors:?}"
        );
    }
}

#[test]
fn a_speaker_who_moves_or_jumps_causes_no_click() {
    let tone = band(300.0, 300.0);
    // The second difference of a low tone is small, and that of a step is not.
    let roughness = |degrees_per_tick: f32| {
        let [left, _] = heard(&tone, |tick| to_the_left(90.0 + tick * degrees_per_tick));
        left[480..]
            .windows(3)
            .map(|w| (w[0] - 2.0 * w[1] + w[2]).abs())
            .fold(0.0, f32::max)
    };
    for speed in [0.5, 3.0, 137.0] {
        assert!(
            roughness(speed) < 2.0 * roughness(0.0),
            "{speed}: {}",
            roughness(speed)
        );
    }
}

#[test]
fn any_direction_is_heard_and_silence_stays_silent() {
    let sound = [noise(50, 1.0), silence(50)].concat().repeat(2);
    for direction in [Vec3::ZERO, Vec3::NAN, Vec3::MAX, Vec3::NEG_Y, Vec3::NEG_X] {
        let [left, _] = heard(&sound, |_| direction);
        let (first, second) = left.split_at(100 * SAMPLES_PER_MS);
        assert!(first == second && dbfs(first) > -20.0, "{direction}");
        assert!(first.iter().all(|sample| sample.abs() <= 1.0));
        assert!(
            first[55 * SAMPLES_PER_MS..]
                .iter()
                .all(|sample| *sample == 0.0)
        );
    }
    for damaged in [&[], &KEMAR[..4], &KEMAR[..1_000], &KEMAR[4..]] {
        assert!(matches!(Hrtf::from_bytes(damaged), Err(VoiceError::Data)));
    }
}

#[test]
fn a_moving_speaker_does_not_allocate() {
    let (mut spatializer, sound) = (spatializer(), noise(4, 0.1));
    let mut circle = || {
        for tick in 0..100 {
            spatializer
                .render(to_the_left(7.0 * tick as f32), &sound, &mut [[0.0; 2]; 192])
                .unwrap();
        }
    };
    circle();
    assert_eq!(allocation_counter::measure(circle).count_total, 0);
}

#[test]
fn a_slow_device_is_told_from_a_busy_one() {
    let is_too_slow = |spent_us: &[u64]| {
        let (mut load, mut now) = (RenderLoad::default(), START);
        spent_us.iter().cycle().take(2_000).any(|spent| {
            now = now + Micros(4_000 + spent);
            load.record(now, Micros(*spent));
            load.is_too_high()
        })
    };
    assert!(!is_too_slow(&[100, 100, 100, 50_000]));
    assert!(is_too_slow(&[2_000, 2_000, 2_000, 100]));
}
