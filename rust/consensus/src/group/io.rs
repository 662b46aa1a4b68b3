//! The parts of a server that its groups share.

use std::collections::VecDeque;

use synced_protocol::{
    id::GroupId,
    store::{StoreWrite, WriteId},
    time::Micros,
    versions::Format,
};

use super::log_budget::LogBudget;
use crate::{config::RaftConfig, event::RaftEvent, liveness::Liveness, peers::PeerTable};

/// The server's resources that a group uses.
pub(crate) struct GroupIo<'a> {
    pub(crate) now: Micros,
    pub(crate) config: &'a RaftConfig,
    pub(crate) peers: &'a mut PeerTable,
    pub(crate) liveness: &'a mut Liveness,
    pub(crate) events: &'a mut VecDeque<(GroupId, RaftEvent)>,
    /// The writes that groups wait for, oldest first.
    pub(crate) awaited_writes: &'a mut VecDeque<(WriteId, GroupId)>,
    pub(crate) last_write: &'a mut WriteId,
    /// Bytes of the entries that all groups have written since the start.
    pub(crate) written_bytes: &'a mut u64,
    pub(crate) log_budget: LogBudget,
}

/// Queues a write to the store for `group` and returns its id. `fill` sets the contents.
pub(crate) fn queue_write(
    io: &mut GroupIo<'_>,
    group: GroupId,
    fill: impl FnOnce(&mut StoreWrite),
) -> WriteId {
    let id = WriteId(io.last_write.0 + 1);
    *io.last_write = id;
    let mut write = StoreWrite {
        // Entries are opaque here, so the server sets their format.
        format: Format::OLDEST_WRITTEN,
        id,
        group,
        durability: io.config.durability,
        snapshot: None,
        entries: Vec::new(),
        hard_state: None,
        lifecycle: None,
    };
    fill(&mut write);
    io.peers.write(write);
    id
}
