//! Carries one speaker's decoded samples from the voice thread to an audio player.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
};

use synced_protocol::{id::PlayerId, time::Micros};
use synced_transport::clock;
use synced_voice::Playout;

use super::{
    timeline::{LEAD_MAX, Timeline, samples},
    voices::VoiceStatus,
};
use crate::engine::generator::{Generator, GeneratorSlot};

/// How long the first word waits for the main thread to start an audio player.
const START_PATIENCE: Micros = Micros::from_millis(120);
/// The length of the buffer that [`StreamWriter::fill`] needs.
pub(super) const BLOCK_SAMPLES: usize = samples(LEAD_MAX);
static SILENCE: [f32; BLOCK_SAMPLES] = [0.0; BLOCK_SAMPLES];

#[derive(Debug, Default)]
struct StreamState {
    is_radio: bool,
    slot: GeneratorSlot,
    volume_bits: AtomicU32,
    level_bits: AtomicU32,
    is_speaking: AtomicBool,
}

/// The voice thread's end.
#[derive(Debug)]
pub(super) struct StreamWriter {
    state: Arc<StreamState>,
    opened_at: Micros,
    /// `None` until the stream plays.
    timeline: Option<Timeline>,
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
                generator.push(&block[transfer.dropped..][..transfer.played], volume);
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

    /// The status of the samples that are being played.
    pub(super) fn status(&self) -> VoiceStatus {
        VoiceStatus {
            level: f32::from_bits(self.state.level_bits.load(Relaxed)),
            is_speaking: self.state.is_speaking.load(Relaxed),
            fault: None,
        }
    }
}
