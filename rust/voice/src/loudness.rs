//! Measures how loud samples are.

/// The loudness at which a mouth is closed, and at which it is fully open.
const MOUTH_DBFS: [f32; 2] = [-55.0, -15.0];
pub(crate) const SILENCE_DBFS: f32 = -127.0;
const LANES: usize = 16;

/// The root mean square of samples.
pub(crate) fn rms(samples: &[f32]) -> f32 {
    let energies = fold_lanes(samples, |energy, sample| energy + sample * sample);
    let energy: f32 = energies.into_iter().sum();
    (energy / samples.len().max(1) as f32).sqrt()
}

/// The largest magnitude of samples.
pub(crate) fn peak(samples: &[f32]) -> f32 {
    let peaks = fold_lanes(samples, |peak, sample| sample.abs().max(peak));
    peaks.into_iter().fold(0.0, f32::max)
}

/// Folds samples into independent results, which lets the compiler use vector instructions.
fn fold_lanes(samples: &[f32], fold: impl Fn(f32, f32) -> f32) -> [f32; LANES] {
    let mut lanes = [0.0; LANES];
    let mut add = |chunk: &[f32]| {
        for (lane, sample) in lanes.iter_mut().zip(chunk) {
            *lane = fold(*lane, *sample);
        }
    };
    let (chunks, rest) = samples.as_chunks::<LANES>();
    chunks.iter().for_each(|chunk| add(chunk));
    add(rest);
    lanes
}

/// The loudness of samples, in decibels relative to full scale.
pub(crate) fn dbfs(samples: &[f32]) -> f32 {
    decibels(rms(samples).powi(2))
}

/// Converts a mean square to decibels relative to full scale.
pub(crate) fn decibels(power: f32) -> f32 {
    (10.0 * power.log10()).max(SILENCE_DBFS)
}

/// Converts decibels to a factor for samples.
pub(crate) fn amplitude(decibels: f32) -> f32 {
    (decibels * std::f32::consts::LN_10 / 20.0).exp()
}

/// Converts a loudness to a frame's `loudness`.
pub(crate) fn to_byte(dbfs: f32) -> u8 {
    (dbfs.min(0.0) - SILENCE_DBFS).round() as u8
}

/// Converts a loudness to the opening of a mouth, from 0 to 1.
pub(crate) fn to_level(dbfs: f32) -> f32 {
    let [closed, open] = MOUTH_DBFS;
    ((dbfs - closed) / (open - closed)).clamp(0.0, 1.0)
}
