//! The network: two convolutions over time, and three gated recurrent units.

use std::array;

use wide::f32x8;

use super::{
    bands::{BANDS, Bands},
    features::FEATURES,
    layer::{MAX_INPUTS, TILE_ROWS},
    model::{GATES, NARROW, NoiseModel, Recurrent, SPAN, WIDE},
};

const VECTORS: usize = WIDE / TILE_ROWS;

pub(super) struct Network {
    model: NoiseModel,
    /// The inputs of the convolutions, oldest first.
    features: [[f32; FEATURES]; SPAN],
    narrow: [[f32; NARROW]; SPAN],
    /// The output of the second convolution, and the state of each recurrent unit.
    wide: [[f32; WIDE]; MAX_INPUTS / WIDE],
}

impl Network {
    pub(super) const fn new(model: NoiseModel) -> Self {
        Self {
            model,
            features: [[0.0; _]; _],
            narrow: [[0.0; _]; _],
            wide: [[0.0; _]; _],
        }
    }

    /// Returns the gains for the previous block, and the probability of speech.
    pub(super) fn step(&mut self, features: &[f32; FEATURES]) -> (Bands, f32) {
        let layers = self.model.layers();
        self.features.rotate_left(1);
        self.features[SPAN - 1] = *features;
        let narrow: [_; NARROW / TILE_ROWS] = layers.first.apply(self.features.as_flattened());
        self.narrow.rotate_left(1);
        self.narrow[SPAN - 1] = numbers(narrow.map(f32x8::tanh));
        let wide: [_; VECTORS] = layers.second.apply(self.narrow.as_flattened());
        self.wide[0] = numbers(wide.map(f32x8::tanh));
        for (i, unit) in layers.recurrent.iter().enumerate() {
            self.wide[i + 1] = next_state(unit, &self.wide[i], &self.wide[i + 1]);
        }
        let gains: [_; BANDS / TILE_ROWS] = layers.gains.apply(self.wide.as_flattened());
        let speech: [_; 1] = layers.speech.apply(self.wide.as_flattened());
        let [probability] = numbers(speech.map(share));
        (numbers(gains.map(share)), probability)
    }
}

fn next_state(unit: &Recurrent, input: &[f32; WIDE], state: &[f32; WIDE]) -> [f32; WIDE] {
    let from_input: [_; GATES * VECTORS] = unit.input.apply(input);
    let from_state: [_; GATES * VECTORS] = unit.state.apply(state);
    numbers::<VECTORS, _>(array::from_fn(|i| {
        let old = f32x8::from_array(state.as_chunks().0[i]);
        let [update, reset, candidate] = array::from_fn(|gate| {
            let row = gate * VECTORS + i;
            (from_input[row], from_state[row] + unit.diagonal[row] * old)
        });
        let new = (candidate.0 + share(reset.0 + reset.1) * candidate.1).tanh();
        new + share(update.0 + update.1) * (old - new)
    }))
}

/// The logistic function. It gives 0 for what is not a number, which extreme weights can cause.
fn share(values: f32x8) -> f32x8 {
    (1.0 / (1.0 + (-values).exp())).max(f32x8::ZERO)
}

/// The first `M` numbers of the vectors.
fn numbers<const N: usize, const M: usize>(vectors: [f32x8; N]) -> [f32; M] {
    let numbers = vectors.map(f32x8::to_array);
    array::from_fn(|i| numbers.as_flattened()[i])
}
