//! Commits the last live values of a player who leaves.
//!
//! Live values are not in the log, and clients that missed a datagram have other ones. So the leader commits those that it has
//! before the player is removed.

use synced_protocol::{
    id::{LogIndex, PlayerId},
    message::{Change, FinalValue, LiveEntry},
    mutation::OnOwnerLeft,
    replica::LiveSnapshot,
    time::Micros,
    value::Value,
};

use crate::{config::RESTED_ENTRY_BYTES, server::Server};

/// Index, timestamp, tags, player and count in an entry's frame, at their longest.
const ENTRY_OVERHEAD_BYTES: usize = 64;
/// Node, property, index and length of a value, at their longest.
const VALUE_OVERHEAD_BYTES: usize = 32;

impl Server {
    /// Appends the latest live values of all nodes that outlive their leaving owner.
    pub(crate) fn confirm_live_values(&mut self, now: Micros, player: PlayerId) {
        for values in split_by_size(self.outliving_values(player), |entry| &entry.value) {
            self.append(now, Change::FinalValues { player, values });
        }
    }

    /// Sends the leader the latest live values of a player of this server, before it is told that the player is gone.
    pub(crate) fn hand_over_live_values(&mut self, now: Micros, player: PlayerId) {
        if self.is_leader {
            return;
        }
        let own = self.world.nodes();
        let own = own.filter(|node| self.world.may_stream(player, node));
        let values = own.flat_map(|node| self.live_values.of_node(node.id()));
        let values: Vec<LiveEntry> = values.collect();
        let hlc = self.stamp(now);
        for values in split_by_size(values.into_iter(), |entry| &entry.value) {
            let snapshot = LiveSnapshot {
                live: values,
                poses: Vec::new(),
            };
            self.log.send_before_requests(hlc, &snapshot);
        }
    }

    fn outliving_values(&self, player: PlayerId) -> impl Iterator<Item = FinalValue> {
        let nodes = self.world.nodes().filter(move |node| {
            let is_despawned =
                node.owner() == player && node.policy().on_owner_left == OnOwnerLeft::Despawn;
            self.world.owns(player, node) && !is_despawned
        });
        // Another player goes on simulating a body: it does not rest where it was last.
        let nodes = nodes.filter(|node| !node.is_body());
        let entries = nodes.flat_map(|node| self.live_values.of_node(node.id()));
        entries.map(|entry| self.rested(entry))
    }

    fn rested(&self, entry: LiveEntry) -> FinalValue {
        FinalValue {
            node: entry.node,
            property: entry.property,
            newer_than: self.newer_than(entry.stamp),
            value: entry.value,
        }
    }

    /// The last log entry before a live value with this timestamp. It is newer than every committed entry, or it would not be
    /// stored any more. Where several servers write logs, an entry on its way may get a later place, and its value stays then.
    fn newer_than(&self, stamp: Micros) -> LogIndex {
        let in_flight = self.in_flight.last_before(stamp);
        in_flight.unwrap_or(self.world.log_index())
    }
}

/// Splits values into lists that each fit into a frame.
fn split_by_size<T>(
    values: impl Iterator<Item = T>,
    value_of: impl Fn(&T) -> &Value,
) -> Vec<Vec<T>> {
    let mut entries = Vec::new();
    let mut room = 0;
    for value in values {
        let bytes = VALUE_OVERHEAD_BYTES + value_of(&value).frame_weight();
        match entries.last_mut() {
            Some(entry) if bytes <= room => Vec::push(entry, value),
            _ => {
                room = RESTED_ENTRY_BYTES - ENTRY_OVERHEAD_BYTES;
                entries.push(vec![value]);
            }
        }
        room = room.saturating_sub(bytes);
    }
    entries
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        control,
        hlc::HlcTimestamp,
        id::{NodeId, PropertyId},
        limits::MAX_LIVE_VALUE_BYTES,
        message::{Commit, LogEntry, ServerMessage},
    };

    use super::*;

    /// A value of `bytes` that takes the most space in a frame.
    fn value(bytes: usize) -> FinalValue {
        FinalValue {
            node: NodeId(u64::MAX),
            property: PropertyId(u8::MAX),
            newer_than: LogIndex(u64::MAX),
            value: Value::PackedByteArray(vec![7; bytes - 3]),
        }
    }

    fn frame_bytes(values: Vec<FinalValue>) -> usize {
        let change = Change::FinalValues {
            player: PlayerId::MAX,
            values,
        };
        let commit = Commit {
            log_index: LogIndex(u64::MAX),
            entry: LogEntry {
                hlc: HlcTimestamp(u64::MAX),
                change,
            },
        };
        let message = ServerMessage::Commit(commit);
        control::encode(&message).unwrap().len()
    }

    #[test]
    fn every_value_is_in_an_entry_and_every_entry_fits_its_limit() {
        for bytes in [4, 20, 200, MAX_LIVE_VALUE_BYTES] {
            let count = 3 * RESTED_ENTRY_BYTES / bytes;
            let entries = split_by_size((0..count).map(|_| value(bytes)), |entry| &entry.value);
            assert_eq!(entries.iter().map(Vec::len).sum::<usize>(), count);
            let sizes: Vec<_> = entries.into_iter().map(frame_bytes).collect();
            let largest = sizes.iter().max().copied().unwrap();
            assert!(largest <= RESTED_ENTRY_BYTES, "{sizes:?}");
            assert!(2 * sizes[0] > RESTED_ENTRY_BYTES, "{sizes:?}");
        }
    }

    #[test]
    fn without_values_there_is_no_entry() {
        let nothing = split_by_size(std::iter::empty(), |entry: &FinalValue| &entry.value);
        assert_eq!(nothing, Vec::<Vec<_>>::new());
    }
}
