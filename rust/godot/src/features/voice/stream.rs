//! The ring buffer that carries one speaker's decoded samples to the main thread.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use godot::prelude::*;
use rtrb::{Consumer, Producer, RingBuffer};
use synced_protocol::{id::PlayerId, time::Micros};
use synced_voice::Playout;

use super::{
    timeline::{LEAD_MAX, TICK, Timeline, duration, samples},
    voices::VoiceStatus,
};

/// How much is decoded while the main thread stalls.
const CAPACITY: Micros = Micros::from_millis(500);
/// The length of the buffer that [`StreamWriter::fill`] needs.
pub(super) const BLOCK_SAMPLES: usize = samples(LEAD_MAX);

/// The voice thread's end.
#[derive(Debug)]
pub(super) struct StreamWriter {
    is_radio: bool,
    samples: Producer<Vector2>,
    statuses: Producer<(Micros, VoiceStatus)>,
    /// The origin of the [`Timeline`] in microseconds, which the main thread writes.
    origin: Arc<AtomicU64>,
    written: usize,
}

/// The main thread's end.
#[derive(Debug)]
pub(super) struct StreamReader {
    speaker: PlayerId,
    is_radio: bool,
    samples: Consumer<Vector2>,
    /// The status of each block, and when the block is due.
    statuses: Consumer<(Micros, VoiceStatus)>,
    status: VoiceStatus,
    origin: Arc<AtomicU64>,
    timeline: Timeline,
}

/// Creates a stream whose first sample is due at `origin`. A radio is heard without a position.
pub(super) fn open(
    speaker: PlayerId,
    is_radio: bool,
    origin: Micros,
) -> (StreamWriter, StreamReader) {
    let (samples_in, samples_out) = RingBuffer::new(samples(CAPACITY));
    let (statuses_in, statuses_out) = RingBuffer::new((2 * CAPACITY.0 / TICK.0) as usize);
    let shared_origin = Arc::new(AtomicU64::new(origin.0));
    let writer = StreamWriter {
        is_radio,
        samples: samples_in,
        statuses: statuses_in,
        origin: Arc::clone(&shared_origin),
        written: 0,
    };
    let reader = StreamReader {
        speaker,
        is_radio,
        samples: samples_out,
        statuses: statuses_out,
        status: VoiceStatus::default(),
        origin: shared_origin,
        timeline: Timeline::new(origin),
    };
    (writer, reader)
}

impl StreamWriter {
    pub(super) const fn is_radio(&self) -> bool {
        self.is_radio
    }

    /// Decodes the samples that are due within `lead`.
    pub(super) fn fill(
        &mut self,
        playout: &mut Playout,
        now: Micros,
        lead: Micros,
        block: &mut [f32; BLOCK_SAMPLES],
    ) {
        let due = Micros(self.origin.load(Relaxed)) + duration(self.written);
        let count = samples((now + lead).since(due).min(LEAD_MAX)).min(self.samples.slots());
        let Some(chunk) = self
            .samples
            .write_chunk_uninit(count)
            .ok()
            .filter(|_| count > 0)
        else {
            return;
        };
        let block = &mut block[..count];
        playout.pull(block, now, samples(due.since(now)));
        self.written += chunk.fill_from_iter(block.iter().copied().map(Vector2::splat));
        let status = VoiceStatus {
            level: playout.level(),
            is_speaking: playout.is_speaking(),
            fault: None,
        };
        _ = self.statuses.push((due, status));
    }
}

impl StreamReader {
    pub(super) const fn speaker(&self) -> PlayerId {
        self.speaker
    }

    pub(super) const fn is_radio(&self) -> bool {
        self.is_radio
    }

    pub(super) fn has_ended(&self) -> bool {
        self.samples.is_abandoned()
    }

    /// The status of the samples that are being played.
    pub(super) fn status(&mut self, now: Micros) -> VoiceStatus {
        while let Ok(&(due, status)) = self.statuses.peek()
            && due <= now
        {
            self.status = status;
            _ = self.statuses.pop();
        }
        self.status
    }

    /// Replaces `buffer` with the samples for a generator that still holds `queued` ones.
    pub(super) fn read(&mut self, now: Micros, queued: usize, buffer: &mut PackedVector2Array) {
        let transfer = self.timeline.advance(now, queued, self.samples.slots());
        self.origin.store(self.timeline.origin().0, Relaxed);
        if let Ok(dropped) = self.samples.read_chunk(transfer.dropped) {
            dropped.commit_all();
        }
        buffer.resize(transfer.silence + transfer.played);
        let (silence, played) = buffer.as_mut_slice().split_at_mut(transfer.silence);
        silence.fill(Vector2::ZERO);
        _ = self.samples.pop_entire_slice(played);
    }
}
