//! The receiving side: an adaptive jitter buffer, decoding, and a volume limit.

mod queue;
mod stretch;
mod target;

use opus::{Channels, Decoder, packet};
use synced_protocol::{time::Micros, voice::Frame};

use self::{
    queue::{Entry, Queue},
    stretch::Stretcher,
    target::Target,
};
use crate::{
    error::VoiceError,
    limiter::Limiter,
    loudness,
    units::{FRAME_SAMPLES, SAMPLE_RATE},
};

/// Frames that are later than this are skipped. Less is caught up by playing faster.
const MAX_LATENESS_US: i64 = 120_000;
/// A talk spurt ends after this many concealed frames in a row.
const MAX_CONCEALED: i64 = 6;
/// The end of a talk spurt is faded out over 5 ms.
const FADE_SAMPLES: usize = 240;

/// Turns one speaker's frames into samples, whatever their order, timing and content.
pub struct Playout {
    queue: Queue,
    target: Target,
    stretcher: Stretcher,
    limiter: Limiter,
    decoder: Decoder,
    /// `None` during a pause.
    spurt: Option<Spurt>,
    /// The decoded sound, of which `position` samples have been pulled.
    sound: Vec<f32>,
    position: usize,
    level: f32,
    delay: Micros,
    was_idle: bool,
    /// When the caller last began to fill an empty output queue.
    resumed_at: Option<Micros>,
}

#[derive(Default, Clone, Copy)]
struct Spurt {
    /// The number of frames concealed in a row.
    concealed: i64,
    /// How many of those were concealed while no frame waited, and may be either late or lost.
    undecided: i64,
}

/// What the decoder makes the next sound from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source<'a> {
    Frame(&'a [u8]),
    /// The copy of a lost frame that this payload of the next frame contains.
    CopyIn(&'a [u8]),
    Concealment,
}

impl Playout {
    /// An idle playout.
    ///
    /// # Errors
    /// If the codec cannot be started.
    pub fn new() -> Result<Self, VoiceError> {
        Ok(Self {
            queue: Queue::new(),
            target: Target::new(),
            stretcher: Stretcher::new(),
            limiter: Limiter::new(),
            decoder: Decoder::new(SAMPLE_RATE, Channels::Mono)?,
            spurt: None,
            sound: Vec::with_capacity(FRAME_SAMPLES + stretch::MAX_PERIOD),
            position: 0,
            level: 0.0,
            delay: Micros::ZERO,
            was_idle: true,
            resumed_at: None,
        })
    }

    /// Accepts a frame. It is ignored unless it contains one mono Opus frame of 20 ms.
    pub fn receive(&mut self, frame: &Frame, received_at: Micros) {
        if is_playable(&frame.payload)
            && let Some(time) = self.queue.insert(frame, received_at)
        {
            self.target.record_arrival(time, received_at);
        }
    }

    /// Fills `output` with mono samples at [`SAMPLE_RATE`], which are zeros during a pause.
    ///
    /// `queued` is the number of samples that were pulled earlier and have not been played yet.
    /// Small blocks and a short queue give the lowest delay.
    pub fn pull(&mut self, output: &mut [f32], now: Micros, queued: usize) {
        if self.was_idle && queued == 0 {
            self.resumed_at = Some(now);
        }
        let mut filled = self.pull_received(output, now);
        while filled < output.len() {
            self.refill(now);
            filled += self.pull_received(&mut output[filled..], now);
        }
    }

    /// Like [`Self::pull`], but stops at a frame that is missing, which may still arrive before its
    /// samples are needed. Returns the number of samples.
    pub fn pull_received(&mut self, output: &mut [f32], now: Micros) -> usize {
        let mut filled = 0;
        while filled < output.len() {
            if self.position == self.sound.len() {
                if self.spurt.is_some() && self.queue.missing() != Some(0) {
                    break;
                }
                self.refill(now);
            }
            let sound = &self.sound[self.position..];
            if sound.is_empty() {
                output[filled..].fill(0.0);
                filled = output.len();
                break;
            }
            let count = sound.len().min(output.len() - filled);
            output[filled..][..count].copy_from_slice(&sound[..count]);
            self.position += count;
            filled += count;
        }
        self.was_idle = self.is_idle();
        filled
    }

    /// Whether only zeros would be pulled until another frame is received.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        !self.is_speaking() && self.queue.get(0).is_none()
    }

    /// How far the speaker's mouth is open in the sound being pulled, from 0 to 1.
    #[must_use]
    pub fn level(&self) -> f32 {
        if self.is_speaking() { self.level } else { 0.0 }
    }

    /// Whether a talk spurt is being played.
    #[must_use]
    pub fn is_speaking(&self) -> bool {
        self.spurt.is_some() || self.position < self.sound.len()
    }

    /// The time from the capture of the latest frame until it was pulled.
    #[must_use]
    pub fn delay(&self) -> Micros {
        self.delay
    }

    /// Replaces the sound with the next, or with nothing during a pause.
    fn refill(&mut self, now: Micros) {
        self.sound.clear();
        self.position = 0;
        self.skip_stale_frames(now);
        let Some(spurt) = self.spurt.or_else(|| self.begin_spurt(now)) else {
            return;
        };
        self.spurt = self.continue_spurt(spurt, now);
        if self.spurt.is_none() {
            for (i, sample) in self.sound.iter_mut().rev().take(FADE_SAMPLES).enumerate() {
                *sample *= i as f32 / FADE_SAMPLES as f32;
            }
        }
        let rms = self.limiter.apply(&mut self.sound);
        self.level = loudness::to_level(loudness::decibels(rms * rms));
    }

    fn skip_stale_frames(&mut self, now: Micros) {
        while self
            .queue
            .get(1)
            .is_some_and(|next| self.lateness_us(next, now) > MAX_LATENESS_US)
        {
            self.queue.pop();
        }
    }

    /// Begins a talk spurt if its first frame is due, which sets the delay anew.
    fn begin_spurt(&mut self, now: Micros) -> Option<Spurt> {
        // A caller that fills its empty queue would use up the first frame before the second
        // arrives.
        if self.resumed_at == Some(now) || self.lateness_us(self.queue.get(0)?, now) < 0 {
            return None;
        }
        self.queue.give_up(i64::MAX);
        self.stretcher.begin_spurt();
        // Cannot fail.
        let _ = self.decoder.reset_state();
        Some(Spurt::default())
    }

    /// Decodes the next frame, or else restores or conceals it. Returns `None` as the spurt ends.
    fn continue_spurt(&mut self, spurt: Spurt, now: Micros) -> Option<Spurt> {
        let concealed = spurt.concealed + 1;
        let (Some(&first), Some(missing)) = (self.queue.get(0), self.queue.missing()) else {
            self.decode(Source::Concealment);
            let undecided = spurt.undecided + 1;
            return (concealed < MAX_CONCEALED).then_some(Spurt {
                concealed,
                undecided,
            });
        };
        // A longer gap is a pause whose announcement was lost, or was not forwarded.
        if (1..MAX_CONCEALED).contains(&missing) {
            self.target.record_loss();
        }
        self.queue.give_up(spurt.undecided);
        let missing = missing - spurt.undecided;
        if missing > 0 {
            let source = if missing == 1 {
                Source::CopyIn(&first.payload)
            } else {
                Source::Concealment
            };
            self.decode(source);
            self.queue.give_up(1);
        } else {
            self.play(&first, now);
            return (!first.is_last).then(Spurt::default);
        }
        (concealed < MAX_CONCEALED).then_some(Spurt {
            concealed,
            undecided: 0,
        })
    }

    fn play(&mut self, entry: &Entry, now: Micros) {
        self.queue.pop();
        self.decode(Source::Frame(&entry.payload));
        self.delay = now - entry.time;
        // While the target lags behind a slower network, catching up would only empty the queue.
        let waited_us = now.offset_from(entry.received_at).max(0);
        let surplus_us = self.lateness_us(entry, now).min(waited_us);
        self.stretcher.adjust(&mut self.sound, surplus_us);
    }

    fn decode(&mut self, source: Source<'_>) {
        let is_previous = matches!(source, Source::CopyIn(_));
        let payload = match source {
            Source::Frame(payload) | Source::CopyIn(payload) => payload,
            Source::Concealment => &[],
        };
        self.sound.resize(FRAME_SAMPLES, 0.0);
        // Nobody may hear a frame of another length, because a report's recording leaves it out.
        let decoded = self
            .decoder
            .decode_float(payload, &mut self.sound, is_previous);
        if decoded.ok() != Some(FRAME_SAMPLES) {
            self.sound.fill(0.0);
        }
    }

    /// How long ago a frame should have been played. It is negative before then.
    fn lateness_us(&self, entry: &Entry, now: Micros) -> i64 {
        now.offset_from(self.target.due(entry.time))
    }
}

/// Other packets would take longer to decode, or break the timing.
fn is_playable(payload: &[u8]) -> bool {
    packet::get_nb_frames(payload).is_ok_and(|frames| frames == 1)
        && packet::get_nb_samples(payload, SAMPLE_RATE).is_ok_and(|count| count == FRAME_SAMPLES)
        && packet::get_nb_channels(payload).is_ok_and(|channels| channels == Channels::Mono)
}
