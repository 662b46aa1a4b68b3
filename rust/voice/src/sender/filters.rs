//! Removes echo and noise from the microphone's signal.

use nnnoiseless::DenoiseState;
use sonora::{AudioProcessing, Config, StreamConfig, config::EchoCanceller};

use super::settings::SenderSettings;
use crate::units::{BLOCK_SAMPLES, Block, SAMPLE_RATE};

/// The denoiser expects the range of 16-bit samples.
const DENOISER_SCALE: f32 = 32_768.0;
/// Limits noise suppression to 20 dB, because the denoiser also removes soft parts of speech.
const ORIGINAL_SHARE: f32 = 0.1;
const DENOISER_DELAY_US: i64 = 10_000;
const CANCELLER_DELAY_US: i64 = 8_000;

/// Each filter exists only while it is enabled.
#[derive(Default)]
pub(super) struct Filters {
    canceller: Option<Box<AudioProcessing>>,
    denoiser: Option<Denoiser>,
}

impl Filters {
    pub(super) fn configure(&mut self, settings: &SenderSettings) {
        if settings.echo_cancellation != self.canceller.is_some() {
            self.canceller = settings.echo_cancellation.then(new_canceller);
        }
        if settings.noise_suppression != self.denoiser.is_some() {
            self.denoiser = settings.noise_suppression.then(Denoiser::new);
        }
    }

    pub(super) fn delay_us(&self) -> i64 {
        i64::from(self.canceller.is_some()) * CANCELLER_DELAY_US
            + i64::from(self.denoiser.is_some()) * DENOISER_DELAY_US
    }

    /// Tells the echo canceller what the loudspeakers play. It finds the echo's delay by itself.
    pub(super) fn hear_reference(&mut self, block: &Block) {
        if let Some(canceller) = &mut self.canceller {
            // Fails only for a wrong block size.
            let _ = canceller.process_render_f32(&[block], &mut [&mut [0.0; BLOCK_SAMPLES]]);
        }
    }

    pub(super) fn apply(&mut self, block: &mut Block) {
        if let Some(canceller) = &mut self.canceller {
            let input = *block;
            // Fails only for a wrong block size.
            let _ = canceller.process_capture_f32(&[&input], &mut [block]);
        }
        if let Some(denoiser) = &mut self.denoiser {
            denoiser.apply(block);
        }
    }
}

struct Denoiser {
    state: Box<DenoiseState<'static>>,
    /// The previous input, to which the next output belongs.
    previous: Block,
}

impl Denoiser {
    fn new() -> Self {
        Self {
            state: DenoiseState::new(),
            previous: [0.0; BLOCK_SAMPLES],
        }
    }

    fn apply(&mut self, block: &mut Block) {
        let original = std::mem::replace(&mut self.previous, *block);
        self.state
            .process_frame(block, &self.previous.map(|sample| sample * DENOISER_SCALE));
        for (sample, original) in block.iter_mut().zip(original) {
            *sample = *sample / DENOISER_SCALE * (1.0 - ORIGINAL_SHARE) + original * ORIGINAL_SHARE;
        }
    }
}

fn new_canceller() -> Box<AudioProcessing> {
    let stream = StreamConfig::new(SAMPLE_RATE, 1);
    let config = Config {
        echo_canceller: Some(EchoCanceller::default()),
        ..Config::default()
    };
    let builder = AudioProcessing::builder().config(config);
    Box::new(builder.capture_config(stream).render_config(stream).build())
}
