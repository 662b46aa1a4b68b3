//! Carries one speaker's decoded samples from the voice thread to an audio player.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
};

use glam::Vec3;
use synced_protocol::{id::PlayerId, time::Micros};
use synced_transport::clock;
use synced_voice::{
    Playout, Spatializer,
    timeline::{LEAD_MAX, Timeline, samples},
};

use super::{ears::Ears, voices::VoiceStatus};
use crate::engine::generator::{Generator, GeneratorSlot};

/// How long the first word waits for the main thread to start an audio player.
const START_PATIENCE: Micros = Micros::from_millis(120);
/// The length of the buffer that [`StreamWriter::fill`] needs.
pub(super) const BLOCK_SAMPLES: usize = samples(LEAD_MAX);
static SILENCE: [[f32; 2]; BLOCK_SAMPLES] = [[0.0; 2]; BLOCK_SAMPLES];

#[derive(Debug, Default)]
struct StreamState {
    is_radio: bool,
    slot: GeneratorSlot,
    volume_bits: AtomicU32,
    /// A unit vector with a byte per axis, which is finer than the measured directions. Zero for
    /// none.
    direction_bits: AtomicU32,
    level_bits: AtomicU32,
    is_speaking: AtomicBool,
}

impl StreamState {
    fn direction(&self) -> Option<Vec3> {
        let bytes = self.direction_bits.load(Relaxed).to_le_bytes();
        Vec3::from_slice(&bytes.map(|byte| byte.cast_signed().into())).try_normalize()
    }
}

/// The voice thread's end.
pub(super) struct StreamWriter {
    state: Arc<StreamState>,
    opened_at: Micros,
    /// `None` until the stream plays.
    timeline: Option<Timeline>,
    spatializer: Option<Spatializer>,
}

/// The main thread's end.
#[derive(Debug)]
pub(super) struct StreamControl {
    speaker: PlayerId,
    state: Arc<StreamState>,
}

/// Creates a stream whose volume is 0. A radio is heard without a position.
pub(super) fn open(
    speaker: PlayerId,
    is_radio: bool,
    now: Micros,
) -> (StreamWriter, StreamControl) {
    let state = Arc::new(StreamState {
        is_radio,
        ..StreamState::default()
    });
    let writer = StreamWriter {
        state: Arc::clone(&state),
        opened_at: now,
        timeline: None,
        spatializer: None,
    };
    (writer, StreamControl { speaker, state })
}

impl StreamWriter {
    pub(super) fn is_radio(&self) -> bool {
        self.state.is_radio
    }

    pub(super) const fn opened_at(&self) -> Micros {
        self.opened_at
    }

    /// Plays the samples that are due within `lead`. Without an audio player, they are discarded.
    pub(super) fn fill(
        &mut self,
        playout: &mut Playout,
        lead: Micros,
        block: &mut [f32; BLOCK_SAMPLES],
        ears: &mut Ears,
    ) {
        let state = &self.state;
        state.slot.try_with(|generator| {
            // In the other order, being preempted in between would make the device seem early.
            let (queued, now) = (generator.map_or(0, Generator::queued), clock::now());
            if generator.is_none() && now.since(self.opened_at) < START_PATIENCE {
                return;
            }
            let timeline = self.timeline.get_or_insert(Timeline::new(now + lead));
            let due_within = |span| samples((now + span).since(timeline.due()).min(LEAD_MAX));
            // A frame that is a little late may use up half of the lead.
            let (needed, wanted) = (due_within(Micros(lead.0 / 2)), due_within(lead));
            playout.pull(&mut block[..needed], now, queued);
            let decoded = needed + playout.pull_received(&mut block[needed..wanted], now);
            let transfer = timeline.advance(now, queued, decoded);
            if let Some(generator) = generator {
                let volume = f32::from_bits(state.volume_bits.load(Relaxed));
                generator.push(&SILENCE[..transfer.silence], volume);
                let played = &block[transfer.dropped..][..transfer.played];
                generator.push(
                    ears.render(&mut self.spatializer, state.direction(), played),
                    volume,
                );
            }
        });
        state.level_bits.store(playout.level().to_bits(), Relaxed);
        state.is_speaking.store(playout.is_speaking(), Relaxed);
    }
}

impl StreamControl {
    pub(super) const fn speaker(&self) -> PlayerId {
        self.speaker
    }

    pub(super) fn is_radio(&self) -> bool {
        self.state.is_radio
    }

    pub(super) fn has_ended(&self) -> bool {
        Arc::strong_count(&self.state) == 1
    }

    pub(super) fn slot(&self) -> &GeneratorSlot {
        &self.state.slot
    }

    /// Sets the factor for the samples.
    pub(super) fn set_volume(&self, volume: f32) {
        self.state.volume_bits.store(volume.to_bits(), Relaxed);
    }

    /// Sets the direction of the speaker in the listener's space, or `None` for mono samples.
    pub(super) fn set_direction(&self, direction: Option<Vec3>) {
        let unit = direction.map_or(Vec3::ZERO, |vector| vector.normalize_or(Vec3::NEG_Z));
        let axes = (unit * f32::from(i8::MAX)).round().extend(0.0).to_array();
        let bits = u32::from_le_bytes(axes.map(|axis| (axis as i8).cast_unsigned()));
        self.state.direction_bits.store(bits, Relaxed);
    }

    /// The status of the samples that are being played.
    pub(super) fn status(&self) -> VoiceStatus {
        VoiceStatus {
            level: f32::from_bits(self.state.level_bits.load(Relaxed)),
            is_speaking: self.state.is_speaking.load(Relaxed),
            fault: None,
        }
    }
}
