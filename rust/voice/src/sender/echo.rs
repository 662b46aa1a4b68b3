//! Removes the loudspeakers' sound from the microphone's signal.

use sonora::{AudioProcessing, Config, StreamConfig, config::EchoCanceller};

use crate::units::{BLOCK_SAMPLES, Block, SAMPLE_RATE};

pub(super) const DELAY_US: i64 = 8_000;

pub(super) struct Canceller(Box<AudioProcessing>);

impl Canceller {
    pub(super) fn new() -> Self {
        let stream = StreamConfig::new(SAMPLE_RATE, 1);
        let config = Config {
            echo_canceller: Some(EchoCanceller {
                // The filter takes the fundamental out of low voices.
                enforce_high_pass_filtering: false,
                ..EchoCanceller::default()
            }),
            ..Config::default()
        };
        let builder = AudioProcessing::builder().config(config);
        let builder = builder.capture_config(stream).render_config(stream);
        Self(Box::new(builder.build()))
    }

    /// Takes what the loudspeakers play. The canceller finds the echo's delay by itself.
    pub(super) fn hear_reference(&mut self, block: &Block) {
        // Fails only for a wrong block size.
        let _ = self
            .0
            .process_render_f32(&[block], &mut [&mut [0.0; BLOCK_SAMPLES]]);
    }

    pub(super) fn apply(&mut self, block: &mut Block) {
        let input = *block;
        // Fails only for a wrong block size.
        let _ = self.0.process_capture_f32(&[&input], &mut [block]);
    }
}
