//! A window of sound, compared with the window one pitch period before it.

use std::array;

use super::{
    bands::{self, BANDS, Bands},
    transform::{self, Spectrum},
};

/// Keeps quotients finite.
const TINY: f32 = 0.001;

pub(super) struct Analysis {
    /// In squared 16-bit steps.
    pub energies: Bands,
    /// How much each band repeats after a period, from -1 to 1.
    pub periodicity: Bands,
    spectrum: Spectrum,
    earlier: Spectrum,
    earlier_energies: Bands,
}

impl Analysis {
    pub(super) const SILENCE: Self = Self {
        energies: [0.0; BANDS],
        periodicity: [0.0; BANDS],
        spectrum: transform::SILENCE,
        earlier: transform::SILENCE,
        earlier_energies: [0.0; BANDS],
    };

    pub(super) fn new(spectrum: Spectrum, earlier: Spectrum) -> Self {
        let [energies, earlier_energies] = [&spectrum, &earlier].map(bands::energies);
        let shared = bands::products(&spectrum, &earlier);
        Self {
            energies,
            periodicity: array::from_fn(|i| {
                shared[i] / (energies[i] * earlier_energies[i] + TINY).sqrt()
            }),
            spectrum,
            earlier,
            earlier_energies,
        }
    }

    /// Returns the spectrum with these gains. A band is too wide to remove the noise between two
    /// harmonics, so the earlier period is added first, which strengthens only the harmonics.
    pub(super) fn filtered(&self, gains: &Bands) -> Spectrum {
        let mut spectrum = self.earlier;
        let shares = array::from_fn(|i| {
            let share = comb_strength(self.periodicity[i], gains[i]);
            share * (self.energies[i] / (self.earlier_energies[i] + TINY)).sqrt()
        });
        bands::scale(&mut spectrum, &shares);
        for (sum, value) in spectrum.iter_mut().zip(&self.spectrum) {
            *sum += value;
        }
        let combed = bands::energies(&spectrum);
        let gains = array::from_fn(|i| gains[i] * (self.energies[i] / (combed[i] + TINY)).sqrt());
        bands::scale(&mut spectrum, &gains);
        spectrum
    }
}

/// RNNoise's rule: 0 in a band without noise or without pitch, and at most 1.
fn comb_strength(periodicity: f32, gain: f32) -> f32 {
    let (periodic, kept) = (periodicity.max(0.0).powi(2), gain.powi(2));
    (periodic * (1.0 - kept) / ((1.0 - periodic) * kept + TINY))
        .clamp(0.0, 1.0)
        .sqrt()
}
