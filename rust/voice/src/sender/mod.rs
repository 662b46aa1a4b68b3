//! The sending side: resampling, echo and noise removal, gain control, activation and encoding.

mod analysis;
mod clicks;
mod echo;
mod encoder;
mod floor;
mod gain;
mod gate;
mod input;
mod settings;
mod suppressor;

pub use settings::{Activation, BITRATES, DEFAULT_BITRATE, SenderSettings};
use synced_protocol::{
    live::Loss,
    time::Micros,
    voice::{FRAME_DURATION, Frame},
};

use self::{
    analysis::{Analysis, Content},
    clicks::ClickLimiter,
    echo::Canceller,
    encoder::Encoder,
    gain::GainControl,
    gate::Gate,
    input::Input,
    suppressor::Suppressor,
};
use crate::{
    error::VoiceError,
    loudness,
    units::{Block, SAMPLE_RATE},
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
    clicks: ClickLimiter,
    analysis: Box<Analysis>,
    suppressor: Box<Suppressor>,
    gain: GainControl,
    gate: Gate,
    encoder: Encoder,
    /// The expected capture time of the next sample.
    next_time: Option<Micros>,
    first_half: Option<(Block, Content)>,
    sequence: u16,
    /// The loudness of the latest frame, while a talk spurt lasts.
    spurt_dbfs: Option<f32>,
}

impl Sender {
    /// A sender with the default settings, for a microphone with this sample rate in hertz.
    ///
    /// # Errors
    /// If the sample rate is not between 8 and 384 kHz, or if the codec cannot be started.
    pub fn new(sample_rate: u32) -> Result<Self, VoiceError> {
        let mut sender = Self {
            settings: SenderSettings::default(),
            microphone: Input::new(sample_rate)?,
            reference: Input::new(SAMPLE_RATE)?,
            canceller: None,
            clicks: ClickLimiter::default(),
            analysis: Box::new(Analysis::new()),
            suppressor: Box::new(Suppressor::new()),
            gain: GainControl::new(),
            gate: Gate::default(),
            encoder: Encoder::new()?,
            next_time: None,
            first_half: None,
            sequence: 0,
            spurt_dbfs: None,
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
        while let Some(mut block) = self.microphone.next_block(&mut samples) {
            let content = self.filter(&mut block);
            let Some((first_half, first_content)) = self.first_half.take() else {
                self.first_half = Some((block, content));
                continue;
            };
            let age_us = self.microphone.duration_us(samples.len()) + self.delay_us();
            let (content, time) = (content.max(first_content), end.shifted(-age_us));
            if let Some(frame) = self.encode([first_half, block], content, time) {
                send(frame);
            }
            self.sequence = self.sequence.wrapping_add(1);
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
            while let Some(block) = self.reference.next_block(&mut samples) {
                canceller.hear_reference(&block);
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
            + FRAME_DURATION.0.cast_signed()
            + encoder::LOOKAHEAD_US
    }

    fn filter(&mut self, block: &mut Block) -> Content {
        if self.settings.is_muted {
            block.fill(0.0);
        }
        if let Some(canceller) = &mut self.canceller {
            canceller.apply(block);
        }
        // The estimates of the room and the voice are kept for when the player returns.
        if self.settings.is_muted {
            return Content::Background;
        }
        if self.settings.noise_suppression {
            self.clicks
                .apply(block, suppressor::severity(&self.analysis));
        }
        let content = self.analysis.hear(block);
        if self.settings.noise_suppression {
            self.suppressor.apply(block, &self.analysis);
        }
        content
    }

    fn encode(&mut self, mut blocks: [Block; 2], content: Content, time: Micros) -> Option<Frame> {
        let samples = blocks.as_flattened_mut();
        if self.settings.gain_control {
            self.gain.apply(samples, self.analysis.speech_dbfs());
        }
        let dbfs = loudness::dbfs(samples);
        let is_last = !self.gate.admits(content, dbfs, &self.settings);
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
