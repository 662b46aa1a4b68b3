//! Removes noise by a gain for each band of frequencies, which a neural network chooses.
//!
//! The network, and the inputs that it was trained on, are those of RNNoise (Valin, "A Hybrid
//! DSP/Deep Learning Approach to Real-Time Full-Band Speech Enhancement", 2018).

mod analysis;
mod bands;
mod features;
mod layer;
mod model;
mod network;
mod pitch;
mod transform;

use std::array;

pub use model::NoiseModel;

use self::{
    analysis::Analysis,
    bands::{BANDS, Bands},
    network::Network,
    pitch::History,
    transform::Transform,
};
use crate::units::{BLOCK_SAMPLES, Block, PCM_SCALE};

/// The delay of [`Denoiser::apply`]: the overlap of two windows, and the network's look ahead.
pub(super) const DELAY_SAMPLES: usize = 2 * BLOCK_SAMPLES;
/// Later samples have too little weight in the window to be estimated.
pub(super) const PREVIEW_SAMPLES: usize = BLOCK_SAMPLES * 3 / 4;
/// The network has not been trained on spectra with less energy, in squared 16-bit steps.
const SILENT_ENERGY: f32 = 0.04;
/// A band's level falls at most to this share per block, like the reverberation of a small room.
const RELEASE: f32 = 0.6;

pub(super) struct Denoiser {
    history: History,
    transform: Transform,
    network: Network,
    /// The window to which the network's next gains belong.
    waiting: Analysis,
    /// The gains below which the next ones do not fall.
    least_gains: Bands,
    /// The second half of the latest filtered window.
    overlap: Block,
}

impl Denoiser {
    pub(super) fn new(model: &NoiseModel) -> Self {
        Self {
            history: History::SILENCE,
            transform: Transform::new(),
            network: Network::new(model.clone()),
            waiting: Analysis::SILENCE,
            least_gains: [0.0; BANDS],
            overlap: [0.0; BLOCK_SAMPLES],
        }
    }

    /// Removes the noise, and returns the probability that the sound has speech.
    pub(super) fn apply(&mut self, block: &mut Block) -> f32 {
        self.history.push(&block.map(|sample| sample * PCM_SCALE));
        let period = self.history.pitch_period();
        let [spectrum, earlier] =
            [0, period].map(|age| self.transform.analyze(self.history.window(age)));
        let latest = Analysis::new(spectrum, earlier);
        let (gains, probability) = self.judge(&latest, period);
        let [first, second] = self.transform.synthesize(self.waiting.filtered(&gains));
        self.waiting = latest;
        *block = array::from_fn(|i| (self.overlap[i] + first[i]) / PCM_SCALE);
        self.overlap = second;
        probability
    }

    /// Estimates the first samples that the next call of [`Self::apply`] will return, from the one
    /// window of two that has been filtered.
    pub(super) fn preview(&self) -> [f32; PREVIEW_SAMPLES] {
        array::from_fn(|i| self.overlap[i] / self.transform.weight(BLOCK_SAMPLES + i) / PCM_SCALE)
    }

    /// Returns the gains for the waiting window, and the probability of speech.
    fn judge(&mut self, latest: &Analysis, period: usize) -> (Bands, f32) {
        if latest.energies.iter().sum::<f32>() < SILENT_ENERGY {
            return ([1.0; BANDS], 0.0);
        }
        let (gains, probability) = self.network.step(&features::describe(latest, period));
        let gains: Bands = array::from_fn(|i| gains[i].max(self.least_gains[i]));
        // A band that gets louder has a new sound, which the old gain must not let through.
        self.least_gains = array::from_fn(|i| {
            RELEASE * (gains[i] * self.waiting.energies[i] / latest.energies[i]).min(1.0)
        });
        (gains, probability)
    }
}
