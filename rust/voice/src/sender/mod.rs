//! The sending side: resampling, echo and noise removal, gain control, activation and encoding.

mod denoiser;
mod echo;
mod encoder;
mod gain;
mod gate;
mod input;
mod level;
mod noise;
mod settings;
mod suppressor;

pub use denoiser::NoiseModel;
pub use settings::{Activation, BITRATES, DEFAULT_BITRATE, SenderSettings};
use synced_protocol::{
    live::Loss,
    time::Micros,
    voice::{FRAME_DURATION, Frame},
};

use self::{
    echo::Canceller,
    encoder::Encoder,
    gain::GainControl,
    gate::Gate,
    input::Input,
    level::SpeechLevel,
    suppressor::{Detection, Suppressor},
};
use crate::{
    error::VoiceError,
    loudness,
    units::{FrameSamples, SAMPLE_RATE},
};

/// A capture time that is further than this from the expected one means that samples were lost.
const TIME_JUMP_US: u64 = 60_000;
/// The time constant with which smaller differences are followed.
const TIME_SMOOTHING_US: i64 = 500_000;

/// Turns a microphone's samples into frames.
pub struct Sender {
    settings: SenderSettings,
    microphone: Input,
    reference: Input,
    /// It exists only while it is enabled.
    canceller: Option<Canceller>,
    /// `None` without a model.
    suppressor: Option<Suppressor>,
    speech_level: SpeechLevel,
    gain: GainControl,
    gate: Gate,
    encoder: Encoder,
    /// The expected capture time of the next sample.
    next_time: Option<Micros>,
    sequence: u16,
    /// The loudness of the latest frame, while a talk spurt lasts.
    spurt_dbfs: Option<f32>,
    /// For how much longer the filters put out sound from the time of a mute, in microseconds.
    stale_us: i64,
}

impl Sender {
    /// A sender with the default settings, for a microphone with this sample rate in hertz.
    /// Without a model, noise and level stay as they are, and any audible sound counts as speech.
    ///
    /// # Errors
    /// If the sample rate is not between 8 and 384 kHz, or if the codec cannot be started.
    pub fn new(sample_rate: u32, model: Option<&NoiseModel>) -> Result<Self, VoiceError> {
        let mut sender = Self {
            settings: SenderSettings::default(),
            microphone: Input::new(sample_rate)?,
            reference: Input::new(SAMPLE_RATE)?,
            canceller: None,
            suppressor: model.map(Suppressor::new),
            speech_level: SpeechLevel::new(),
            gain: GainControl::new(),
            gate: Gate::default(),
            encoder: Encoder::new()?,
            next_time: None,
            sequence: 0,
            spurt_dbfs: None,
            stale_us: 0,
        };
        sender.set_settings(sender.settings);
        Ok(sender)
    }

    /// Changes the microphone's sample rate, in hertz.
    ///
    /// # Errors
    /// If the sample rate is not between 8 and 384 kHz. The previous rate then stays.
    pub fn set_sample_rate(&mut self, sample_rate: u32) -> Result<(), VoiceError> {
        self.microphone.set_sample_rate(sample_rate)
    }

    /// Changes the settings. Enabling echo cancellation allocates.
    pub fn set_settings(&mut self, settings: SenderSettings) {
        if settings.echo_cancellation != self.canceller.is_some() {
            self.canceller = settings.echo_cancellation.then(Canceller::new);
        }
        self.encoder.set_bitrate(settings.bitrate);
        self.settings = settings;
    }

    /// Reports the recent loss on the way to the listeners. Error correction takes a part of the
    /// bitrate that follows it, and ends some seconds of speech after the last report of loss.
    pub fn report_loss(&mut self, loss: Loss) {
        self.encoder.report_loss(loss);
    }

    /// Processes any number of samples with `N` channels, and calls `send` for each frame to send.
    ///
    /// `time` is when the first sample was captured. Its jitter is smoothed out. A frame's time is
    /// that of the sound which it decodes to, so it includes the delay of the filters and the
    /// codec.
    pub fn capture<const N: usize>(
        &mut self,
        mut samples: &[[f32; N]],
        time: Micros,
        mut send: impl FnMut(Frame),
    ) {
        if samples.is_empty() {
            return;
        }
        let end = self.advance_time(time, self.microphone.duration_us(samples.len()));
        while let Some(mut sound) = self.microphone.next_frame(&mut samples) {
            let mut detection = self.filter(&mut sound);
            if self.stale_us > 0 {
                self.stale_us -= FRAME_DURATION.0.cast_signed();
                sound.fill(0.0);
                detection = None;
            }
            let age_us = self.microphone.duration_us(samples.len()) + self.delay_us();
            if let Some(frame) = self.encode(&sound, detection, end.shifted(-age_us)) {
                send(frame);
            }
            self.sequence = self.sequence.wrapping_add(1);
        }
        if self.settings.is_muted {
            self.stale_us = self.delay_us() - encoder::LOOKAHEAD_US;
        }
    }

    /// Passes what the loudspeakers play to the echo canceller, if that is enabled. Call it before
    /// capturing the samples that contain the echo.
    ///
    /// # Errors
    /// If the sample rate is not between 8 and 384 kHz.
    pub fn echo_reference<const N: usize>(
        &mut self,
        mut samples: &[[f32; N]],
        sample_rate: u32,
    ) -> Result<(), VoiceError> {
        if let Some(canceller) = &mut self.canceller {
            self.reference.set_sample_rate(sample_rate)?;
            while let Some(frame) = self.reference.next_frame(&mut samples) {
                canceller.hear_reference(&frame);
            }
        }
        Ok(())
    }

    /// How far the speaker's mouth is open, from 0 to 1. It is 0 while nothing is sent.
    #[must_use]
    pub fn level(&self) -> f32 {
        self.spurt_dbfs
            .filter(|_| self.is_speaking())
            .map_or(0.0, loudness::to_level)
    }

    /// Whether frames are being sent.
    #[must_use]
    pub fn is_speaking(&self) -> bool {
        self.spurt_dbfs.is_some() && !self.settings.is_muted
    }

    /// Returns the smoothed time at which samples end that began at about `time`.
    fn advance_time(&mut self, time: Micros, duration_us: i64) -> Micros {
        let expected = self.next_time.unwrap_or(time);
        let error_us = time.offset_from(expected);
        let start = if error_us.unsigned_abs() > TIME_JUMP_US {
            time
        } else {
            expected.shifted(error_us * duration_us.min(TIME_SMOOTHING_US) / TIME_SMOOTHING_US)
        };
        *self.next_time.insert(start.shifted(duration_us))
    }

    /// The age of a frame's first sample as the frame is completed.
    fn delay_us(&self) -> i64 {
        self.microphone.delay_us()
            + self.canceller.as_ref().map_or(0, |_| echo::DELAY_US)
            + self.suppressor.as_ref().map_or(0, |_| suppressor::DELAY_US)
            + FRAME_DURATION.0.cast_signed()
            + encoder::LOOKAHEAD_US
    }

    fn filter(&mut self, samples: &mut FrameSamples) -> Option<Detection> {
        // The canceller keeps following the room while the player is muted.
        if let Some(canceller) = &mut self.canceller {
            canceller.apply(samples);
        }
        if self.settings.is_muted {
            samples.fill(0.0);
            return None;
        }
        let (speech_dbfs, is_enabled) = (self.speech_level.dbfs(), self.settings.noise_suppression);
        let detection = self
            .suppressor
            .as_mut()?
            .apply(samples, speech_dbfs, is_enabled);
        if !self.canceller.as_ref().is_some_and(Canceller::may_leak) {
            self.speech_level.hear(detection);
        }
        if self.settings.gain_control {
            self.gain.apply(samples, self.speech_level.dbfs());
        }
        Some(detection)
    }

    fn encode(
        &mut self,
        samples: &FrameSamples,
        detection: Option<Detection>,
        time: Micros,
    ) -> Option<Frame> {
        let dbfs = loudness::dbfs(samples);
        let is_last = !self.gate.admits(detection, dbfs, &self.settings);
        if self.spurt_dbfs.take().is_none() {
            if is_last {
                return None;
            }
            self.encoder.reset();
        }
        let payload = self.encoder.encode(samples)?;
        self.spurt_dbfs = (!is_last).then_some(dbfs);
        Some(Frame {
            sequence: self.sequence,
            time,
            loudness: loudness::to_byte(dbfs),
            is_last,
            payload,
        })
    }
}
