//! Encodes the motion of a player without a screen, without the buffers of a session.
//!
//! A batch has as many samples as thinning keeps on average: the newest one, and sometimes the
//! previous one. The datagrams follow the server's demand, as those of a session do.

use bytes::Bytes;
use synced_client::TrackerDemand;
use synced_protocol::{
    id::PlayerId,
    input::{InputFrame, Lod, Precision},
    live::{Demand, LiveWriter},
    time::{Micros, Now},
};

use super::people::{Person, TRACKERS, node_of};

/// The default interval of a session at the exact LOD.
const INTERVAL_MIN: Micros = Micros::from_millis(4);
/// A crowd that began at the exact LOD would overload the machine until the first demands.
const FIRST_DEMAND_WAIT: Micros = Micros::from_secs(1);

/// One in this many batches repeats a sample. A test compares the bytes with those of sessions.
const REPEAT_ONE_IN: usize = 5;

/// All times are session times.
pub(super) struct MotionSender {
    player: PlayerId,
    writer: LiveWriter,
    sequence: u32,
    previous: Option<[InputFrame; TRACKERS]>,
    demand: TrackerDemand,
    due_at: Micros,
}

impl MotionSender {
    pub(super) fn new(player: PlayerId, first_at: Micros) -> Self {
        Self {
            player,
            writer: LiveWriter::default(),
            sequence: 0,
            previous: None,
            demand: TrackerDemand::new(
                first_at + FIRST_DEMAND_WAIT,
                Lod::HALF_RATE,
                Micros::ZERO,
                Micros::ZERO,
            ),
            due_at: first_at,
        }
    }

    pub(super) const fn due_at(&self) -> Micros {
        self.due_at
    }

    pub(super) fn on_demand(&mut self, now: Micros, demand: &Demand<'_>, uplink: Micros) {
        if let Some(Ok((_, lod))) = demand.entries().next() {
            let phase = Micros::from_millis(demand.phase_ms.into());
            self.demand = TrackerDemand::new(now, lod, phase, uplink);
        }
    }

    /// Returns the datagram that is due.
    pub(super) fn poll(&mut self, now: Micros, person: &Person) -> Option<Bytes> {
        if now < self.due_at {
            return None;
        }
        let times = Now {
            local: now,
            session: now,
        };
        let wait = self.demand.aligned_wait(times, INTERVAL_MIN);
        self.due_at = now + wait.unwrap_or(INTERVAL_MIN);
        let frames = person.all_at(now).map(|state| state.frame(now));
        let previous = self.previous.replace(frames)?;
        self.writer.begin(self.sequence, now);
        self.sequence += 1;
        for (tracker, batch) in previous.into_iter().zip(frames).enumerate() {
            let is_single = !(self.sequence as usize + tracker).is_multiple_of(REPEAT_ONE_IN);
            // Six samples always fit.
            let _ = self.writer.input(
                node_of(self.player, tracker),
                &<[_; 2]>::from(batch)[usize::from(is_single)..],
                Precision::default(),
            );
        }
        Some(Bytes::copy_from_slice(self.writer.bytes()))
    }
}
