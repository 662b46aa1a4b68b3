//! The overlapping, triangular bands in which the network hears and filters.

use super::transform::Spectrum;

pub(super) const BANDS: usize = 32;
/// The middle of each band, in steps of 50 Hz.
const CENTERS: [usize; BANDS] = [
    2, 4, 6, 8, 10, 12, 15, 18, 21, 24, 28, 32, 36, 41, 47, 53, 60, 68, 77, 87, 98, 110, 124, 140,
    157, 176, 198, 223, 251, 282, 317, 356,
];
/// The last band ends at 20 kHz.
const END: usize = 400;
/// The first and the last band are flat on their outer side, and weigh less in exchange.
const OUTER_WEIGHT: f32 = 2.0 / 3.0;
/// For each frequency, the band below it, and the share that belongs to the band above it.
static PLACES: [(usize, f32); END] = {
    let mut places = [(0, 0.0); END];
    let (mut bin, mut band) = (CENTERS[0], 0);
    while bin < END {
        if band + 2 < BANDS && bin == CENTERS[band + 1] {
            band += 1;
        }
        let share = (bin - CENTERS[band]) as f32 / (CENTERS[band + 1] - CENTERS[band]) as f32;
        places[bin] = (band, share.min(1.0));
        bin += 1;
    }
    places
};

pub(super) type Bands = [f32; BANDS];

pub(super) fn energies(spectrum: &Spectrum) -> Bands {
    products(spectrum, spectrum)
}

/// The inner product of two spectra in each band.
pub(super) fn products(first: &Spectrum, second: &Spectrum) -> Bands {
    let mut sums = [0.0; BANDS];
    for ((first, second), &(band, share)) in first.iter().zip(second).zip(&PLACES) {
        let product = (first * second.conj()).re;
        sums[band] += (1.0 - share) * product;
        sums[band + 1] += share * product;
    }
    sums[0] *= OUTER_WEIGHT;
    sums[BANDS - 1] *= OUTER_WEIGHT;
    sums
}

/// Multiplies each frequency by the gains of its bands, and removes those above all bands.
pub(super) fn scale(spectrum: &mut Spectrum, gains: &Bands) {
    for (value, &(band, share)) in spectrum.iter_mut().zip(&PLACES) {
        *value *= (1.0 - share) * gains[band] + share * gains[band + 1];
    }
    spectrum[END..].fill(0.0.into());
}
