//! Encodes frames with libopus, within a budget of bytes and with forward error correction (FEC).

use opus::{Application, Bandwidth, Bitrate, Channels, Signal};
use synced_protocol::{
    live::Loss,
    voice::{FRAME_DURATION, MAX_FRAME_BYTES, Payload},
};

use super::settings::BITRATES;
use crate::units::SAMPLE_RATE;

/// How much later than its input a frame's sound is.
pub(super) const LOOKAHEAD_US: i64 = 6_500;

const COMPLEXITY: i32 = 6;
/// libopus exceeds its bitrate in dense speech. The excess is paid back over this many frames.
const REPAYMENT_FRAMES: i32 = 25;
/// The most unused bytes that are kept for later, in frames' worth.
const MAX_SAVED_FRAMES: i32 = 2;
/// libopus protects only the loudest frames, and coarsely, unless it expects more than is lost.
const LOSS_FACTOR: f32 = 1.5;
/// Below 6%, libopus leaves out FEC at low bitrates: see `decide_fec` in its `opus_encoder.c`.
const EXPECTED_PERCENT_MIN: f32 = 6.0;
const EXPECTED_PERCENT_MAX: f32 = 20.0;
/// Less loss than this is only concealed.
const LOSS_PERCENT_MIN: f32 = 0.4;
/// The loss that is assumed at first, because measuring it takes a second of speech.
const FIRST_LOSS_PERCENT: f32 = 1.0;
/// Loss comes and goes, so its peak is remembered. It halves in 3 s of speech.
const LOSS_DECAY: f32 = 0.9954;
/// With more loss, the bytes for the band from 8 to 12 kHz are better spent on FEC.
const WIDEBAND_LOSS_PERCENT: f32 = 2.0;

pub(super) struct Encoder {
    opus: opus::Encoder,
    bitrate: u32,
    /// The bytes that earlier frames left unused, or exceeded the bitrate by.
    saved_bytes: i32,
    loss_percent: f32,
}

impl Encoder {
    pub(super) fn new() -> opus::Result<Self> {
        // `Voip` differs in a high-pass filter, which thins low voices.
        let mut opus = opus::Encoder::new(SAMPLE_RATE, Channels::Mono, Application::Audio)?;
        opus.set_complexity(COMPLEXITY)?;
        opus.set_signal(Signal::Voice)?;
        opus.set_inband_fec(true)?;
        Ok(Self {
            opus,
            bitrate: 0,
            saved_bytes: 0,
            loss_percent: FIRST_LOSS_PERCENT,
        })
    }

    pub(super) fn set_bitrate(&mut self, bitrate: u32) {
        self.bitrate = bitrate.clamp(*BITRATES.start(), *BITRATES.end());
    }

    pub(super) fn report_loss(&mut self, loss: Loss) {
        self.loss_percent = self.loss_percent.max(100.0 * loss.ratio());
    }

    /// Forgets the sound before a pause, which would otherwise begin the next frame.
    pub(super) fn reset(&mut self) {
        // Cannot fail.
        let _ = self.opus.reset_state();
    }

    pub(super) fn encode(&mut self, samples: &[f32]) -> Option<Payload> {
        let bytes = self.frame_bytes() + self.saved_bytes / REPAYMENT_FRAMES;
        let bitrate = bytes.max(self.frame_bytes() / 2) * (8_000_000 / FRAME_DURATION.0) as i32;
        self.opus.set_bitrate(Bitrate::Bits(bitrate)).ok()?;
        self.opus
            .set_packet_loss_perc(self.expected_percent())
            .ok()?;
        let bandwidth = if self.loss_percent > WIDEBAND_LOSS_PERCENT {
            Bandwidth::Wideband
        } else {
            Bandwidth::Superwideband
        };
        self.opus.set_max_bandwidth(bandwidth).ok()?;
        self.loss_percent *= LOSS_DECAY;
        let mut bytes = [0; MAX_FRAME_BYTES];
        let length = self.opus.encode_float(samples, &mut bytes).ok()?;
        let most = MAX_SAVED_FRAMES * self.frame_bytes();
        self.saved_bytes = (self.saved_bytes + self.frame_bytes() - length as i32).min(most);
        Payload::new(&bytes[..length])
    }

    fn expected_percent(&self) -> i32 {
        if self.loss_percent < LOSS_PERCENT_MIN {
            return 0;
        }
        (LOSS_FACTOR * self.loss_percent).clamp(EXPECTED_PERCENT_MIN, EXPECTED_PERCENT_MAX) as i32
    }

    fn frame_bytes(&self) -> i32 {
        (u64::from(self.bitrate) * FRAME_DURATION.0 / 8_000_000) as i32
    }
}
