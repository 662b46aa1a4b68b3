//! Describes a window of sound in the terms that the network was trained on. Every constant here is
//! a part of the model.

use std::{array, f32::consts::PI, sync::LazyLock};

use super::{
    analysis::Analysis,
    bands::{BANDS, Bands},
};

pub(super) const FEATURES: usize = 2 * BANDS + 1;
/// The least energy of a band.
const ENERGY_FLOOR: f32 = 0.01;
/// A band counts as at most this many bels below the one before it, and below any lower band.
const STEEPEST_FALL: f32 = 1.5;
const RANGE: f32 = 7.0;
/// What is subtracted from the first coefficients of the levels.
const USUAL_CEPSTRUM: [f32; 2] = [12.0, 4.0];
/// The pitch period that is given as 0, and the step that is given as 1, in samples.
const USUAL_PERIOD: f32 = 300.0;
const PERIOD_UNIT: f32 = 100.0;

/// The rows of a discrete cosine transform, with the scale that is orthonormal for 22 values.
static COSINES: LazyLock<[Bands; BANDS]> = LazyLock::new(|| {
    array::from_fn(|row| {
        let scale = (if row == 0 { 1.0_f32 } else { 2.0 } / 22.0).sqrt();
        array::from_fn(|i| scale * (PI * row as f32 * (i as f32 + 0.5) / BANDS as f32).cos())
    })
});

/// Returns the shape of the spectrum, how periodic its bands are, and the pitch.
pub(super) fn describe(analysis: &Analysis, period: usize) -> [f32; FEATURES] {
    let mut features = [(period as f32 - USUAL_PERIOD) / PERIOD_UNIT; FEATURES];
    features[..BANDS].copy_from_slice(&cosine_transform(&levels(&analysis.energies)));
    features[BANDS..2 * BANDS].copy_from_slice(&cosine_transform(&analysis.periodicity));
    for (feature, usual) in features.iter_mut().zip(USUAL_CEPSTRUM) {
        *feature -= usual;
    }
    features
}

/// The level of each band in bels, without the valleys that louder bands mask.
fn levels(energies: &Bands) -> Bands {
    let [mut previous, mut highest] = [ENERGY_FLOOR.log10(); 2];
    energies.map(|energy| {
        let masked = (previous - STEEPEST_FALL).max(highest - RANGE);
        previous = (energy + ENERGY_FLOOR).log10().max(masked);
        highest = highest.max(previous);
        previous
    })
}

fn cosine_transform(values: &Bands) -> Bands {
    let product = |row: &Bands| row.iter().zip(values).map(|(a, b)| a * b).sum();
    COSINES.each_ref().map(product)
}
