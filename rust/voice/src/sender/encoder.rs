//! Encodes frames with libopus, within a budget of bytes and with forward error correction (FEC).
//!
//! At 16 kbit/s, libopus silently leaves out FEC unless it is tuned as here: see `decide_fec` in
//! its `opus_encoder.c`.

use opus::{Application, Bitrate, Channels, Signal};
use synced_protocol::voice::{FRAME_DURATION, MAX_FRAME_BYTES, Payload};

use super::settings::BITRATES;
use crate::units::{FRAME_SAMPLES, SAMPLE_RATE};

/// How much later than its input a frame's sound is.
pub(super) const LOOKAHEAD_US: i64 = 6_500;

const COMPLEXITY: i32 = 6;
/// The gaps between words take few bytes, so syllables can have more than the bitrate.
const GENEROUS: Tuning = Tuning {
    bitrate_percent: 117,
    expected_loss_percent: 9,
};
/// For when the budget is used up. Expecting more loss keeps libopus from narrowing the band.
const THRIFTY: Tuning = Tuning {
    bitrate_percent: 101,
    expected_loss_percent: 25,
};
/// The most unused bytes that are kept for later, in frames' worth.
const MAX_SAVED_FRAMES: i32 = 10;

/// The expected loss does not follow the real one, because each listener loses different frames.
struct Tuning {
    bitrate_percent: u32,
    expected_loss_percent: i32,
}

pub(super) struct Encoder {
    opus: opus::Encoder,
    bitrate: u32,
    /// The bytes that earlier frames left unused, or exceeded the bitrate by.
    saved_bytes: i32,
}

impl Encoder {
    pub(super) fn new() -> opus::Result<Self> {
        let mut opus = opus::Encoder::new(SAMPLE_RATE, Channels::Mono, Application::Voip)?;
        opus.set_complexity(COMPLEXITY)?;
        opus.set_signal(Signal::Voice)?;
        opus.set_inband_fec(true)?;
        opus.set_dtx(true)?;
        Ok(Self {
            opus,
            bitrate: 0,
            saved_bytes: 0,
        })
    }

    pub(super) fn set_bitrate(&mut self, bitrate: u32) {
        let bitrate = bitrate.clamp(*BITRATES.start(), *BITRATES.end());
        if bitrate == self.bitrate {
            return;
        }
        // libopus needs a higher bitrate to begin FEC than to keep it, and remembers across resets.
        self.bitrate = *BITRATES.end();
        self.encode(&[0.0; FRAME_SAMPLES]);
        self.reset();
        self.bitrate = bitrate;
        self.saved_bytes = MAX_SAVED_FRAMES * self.frame_bytes();
    }

    /// Forgets the sound before a pause, which would otherwise begin the next frame.
    pub(super) fn reset(&mut self) {
        // Cannot fail.
        let _ = self.opus.reset_state();
    }

    pub(super) fn encode(&mut self, samples: &[f32]) -> Option<Payload> {
        let tuning = if self.saved_bytes < 0 {
            THRIFTY
        } else {
            GENEROUS
        };
        let bitrate = self.bitrate * tuning.bitrate_percent / 100;
        self.opus
            .set_bitrate(Bitrate::Bits(bitrate.cast_signed()))
            .ok()?;
        self.opus
            .set_packet_loss_perc(tuning.expected_loss_percent)
            .ok()?;
        let mut bytes = [0; MAX_FRAME_BYTES];
        let length = self.opus.encode_float(samples, &mut bytes).ok()?;
        let most = MAX_SAVED_FRAMES * self.frame_bytes();
        self.saved_bytes = (self.saved_bytes + self.frame_bytes() - length as i32).min(most);
        Payload::new(&bytes[..length])
    }

    /// Whether libopus has found only background noise for 200 ms (discontinuous transmission).
    pub(super) fn hears_silence(&mut self) -> bool {
        self.opus.get_in_dtx().unwrap_or(false)
    }

    fn frame_bytes(&self) -> i32 {
        (u64::from(self.bitrate) * FRAME_DURATION.0 / 8_000_000) as i32
    }
}
