//! The points in the commit of an entry at which a leader crashes.

use synced_protocol::{
    id::{GroupId, LogIndex},
    intent::{Record, RoomRole},
    message::{Change, LogEntry},
    replica,
    store::{EntryKind, StoreWrite},
};
use synced_testbed::{HostId, Random};

use crate::{plan::CrashesPlan, system::GROUP};

/// The entries of a transaction between rooms, in their order.
const STEPS: [&str; 6] = [
    "the home's intent",
    "a participant's intent",
    "a participant's refusal",
    "the home's outcome",
    "a participant's outcome",
    "the home's cleanup",
];
/// The number of points per entry: before and after its commit, with and without the messages.
const POINTS_PER_ENTRY: u64 = 4;
/// The number of points at which a leader can crash in a transaction between rooms.
pub const TRANSACTION_CRASH_POINTS: u64 = STEPS.len() as u64 * POINTS_PER_ENTRY;

/// The point in the commit of an entry at which the leader crashes.
#[derive(Debug, Clone, Copy)]
pub(super) struct CrashPoint {
    pub(super) group: GroupId,
    pub(super) index: LogIndex,
    /// Whether the crash follows the commit rather than the append.
    pub(super) is_committed: bool,
    /// Whether all messages that result from this step are still sent.
    pub(super) sends: bool,
    /// One bit for each server that gets its messages in any case.
    reaches: u64,
    entry: &'static str,
}

impl CrashPoint {
    /// Decides whether a leader crashes during the commit of an entry of `write`. In a room of the
    /// bank, only the point with the number `turn` is eligible.
    pub(super) fn choose(
        write: &StoreWrite,
        plan: &CrashesPlan,
        turn: u64,
        random: &mut Random,
    ) -> Option<Self> {
        let point = |index, entry, is_committed, sends, reaches| Self {
            group: write.group,
            index,
            is_committed,
            sends,
            reaches,
            entry,
        };
        if write.group == GROUP {
            let entry = write
                .entries
                .last()
                .filter(|entry| entry.kind == EntryKind::Normal && !entry.data.is_empty())?;
            return random.chance(plan.in_commit).then(|| {
                point(
                    entry.index,
                    "an entry",
                    random.below(2) == 1,
                    random.chance(0.5),
                    0,
                )
            });
        }
        if write.group == GroupId::DIRECTORY || !random.chance(plan.in_transaction) {
            return None;
        }
        let step = (turn % TRANSACTION_CRASH_POINTS / POINTS_PER_ENTRY) as usize;
        let entry = write
            .entries
            .iter()
            .find(|entry| step_of(write.group, &entry.data) == Some(step))?;
        let reaches = if random.chance(0.5) {
            random.next_u64()
        } else {
            0
        };
        Some(point(
            entry.index,
            STEPS[step],
            turn & 2 != 0,
            turn & 1 != 0,
            reaches,
        ))
    }

    /// Returns whether a server gets the messages that result from this step.
    pub(super) const fn reaches(self, host: HostId) -> bool {
        self.sends || self.reaches >> host.0 & 1 == 1
    }

    /// Returns the name under which the report counts this crash.
    pub(super) fn name(self) -> String {
        let state = match (self.is_committed, self.sends) {
            (false, false) => "appended",
            (false, true) => "sent",
            (true, false) => "committed",
            (true, true) => "announced",
        };
        format!("crashes with {} {state}", self.entry)
    }
}

/// Returns the position in [`STEPS`] of an entry of a room.
fn step_of(room: GroupId, data: &[u8]) -> Option<usize> {
    let Change::BetweenRooms(record) = replica::decode::<LogEntry>(data).ok()?.change else {
        return None;
    };
    match *record {
        Record::Prepare(intent) if matches!(intent.role, RoomRole::Home { .. }) => Some(0),
        Record::Prepare(_) => Some(1),
        Record::Prevent { .. } => Some(2),
        Record::Resolve { id, .. } if id.home == room => Some(3),
        Record::Resolve { .. } => Some(4),
        Record::Forget(_) => Some(5),
        Record::Refuse { .. } | Record::Claim(_) | Record::Seal(_) => None,
    }
}
