//! Measures how loud samples are.

/// The loudness at which a mouth is closed, and at which it is fully open.
const MOUTH_DBFS: [f32; 2] = [-55.0, -15.0];
const SILENCE_DBFS: f32 = -127.0;

/// The root mean square of samples.
pub(crate) fn rms(samples: &[f32]) -> f32 {
    let energy: f32 = samples.iter().map(|sample| sample * sample).sum();
    (energy / samples.len().max(1) as f32).sqrt()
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
