//! Renders a voice for headphones, so that it comes from a direction.

mod hrtf;
mod load;

use glam::Vec3;
pub use hrtf::Hrtf;
pub use load::RenderLoad;
use sofar::{
    filter::Filter,
    render::{FilterTransition, Renderer, RendererPlan},
};

use self::hrtf::TAPS;
use crate::error::VoiceError;

/// The block of the convolution, by which the sound is delayed.
const PARTITION: usize = 32;
/// A new direction fades in over 8 ms, which is less than a frame of a headset.
const CROSSFADE_SAMPLES: usize = 384;
/// A direction is looked up again when it has changed by this angle, in radians.
const TURN_MIN: f32 = 0.02;

/// Convolves one speaker's samples with the responses for that speaker's direction.
pub struct Spatializer {
    hrtf: Hrtf,
    renderer: Renderer,
    filter: Filter,
    /// The direction that was looked up last, and its measurement.
    selected: Option<(Vec3, usize)>,
    input: [f32; PARTITION],
    /// The previous partition at the left and the right ear.
    output: [[f32; PARTITION]; 2],
    position: usize,
    silent_samples: usize,
}

impl Spatializer {
    /// Creates a spatializer that has heard only silence.
    ///
    /// # Errors
    /// If the renderer rejects its configuration.
    pub fn new(hrtf: &Hrtf) -> Result<Self, VoiceError> {
        let plan = RendererPlan::builder(TAPS)
            .with_partition_len(PARTITION)
            .build()?;
        let transition = FilterTransition::crossfade(CROSSFADE_SAMPLES);
        Ok(Self {
            hrtf: hrtf.clone(),
            renderer: Renderer::builder(&plan)
                .with_filter_transition(transition)
                .build()?,
            filter: Filter::new(TAPS),
            selected: None,
            input: [0.0; PARTITION],
            output: [[0.0; PARTITION]; 2],
            position: 0,
            silent_samples: 0,
        })
    }

    /// Renders any number of mono samples at 48 kHz as `[left, right]`, within -1 to 1.
    ///
    /// `direction` points from the listener to the speaker: +X is right, +Y is up and -Z is ahead.
    /// Its length does not matter. A vector that is zero or not finite means ahead.
    ///
    /// # Errors
    /// If the renderer rejects its configuration.
    pub fn render(
        &mut self,
        direction: Vec3,
        samples: &[f32],
        ears: &mut [[f32; 2]],
    ) -> Result<(), VoiceError> {
        self.turn(direction.normalize_or(Vec3::NEG_Z))?;
        for (sample, ears) in samples.iter().zip(ears) {
            let [left, right] = &self.output;
            *ears = [
                left[self.position].clamp(-1.0, 1.0),
                right[self.position].clamp(-1.0, 1.0),
            ];
            self.input[self.position] = *sample;
            self.position = (self.position + 1) % PARTITION;
            if self.position == 0 {
                self.convolve()?;
            }
        }
        Ok(())
    }

    fn turn(&mut self, direction: Vec3) -> Result<(), VoiceError> {
        if self
            .selected
            .is_some_and(|(before, _)| before.distance(direction) < TURN_MIN)
        {
            return Ok(());
        }
        let index = self.hrtf.nearest(direction);
        if self
            .selected
            .replace((direction, index))
            .is_none_or(|(_, before)| before != index)
        {
            self.hrtf.fill(index, &mut self.filter);
            self.renderer.set_filter(&self.filter)?;
        }
        Ok(())
    }

    fn convolve(&mut self) -> Result<(), VoiceError> {
        if self.input != [0.0; PARTITION] {
            self.silent_samples = 0;
        } else if self.silent_samples > TAPS {
            // The output is silent too, and most speakers pause most of the time.
            return Ok(());
        } else {
            self.silent_samples += PARTITION;
        }
        let [left, right] = &mut self.output;
        Ok(self.renderer.process_block(&self.input, left, right)?)
    }
}
