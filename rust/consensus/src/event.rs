//! Events of a Raft group: commits, changes of leader and members, snapshots.

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, ServerId, Term},
    store::Members,
};

/// An event of one group, in log order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RaftEvent {
    /// An entry was committed. Only entries with data are reported, each once, in log order.
    Committed {
        /// The entry's index.
        index: LogIndex,
        /// The term in which the entry was proposed.
        term: Term,
        /// The data that was proposed.
        data: Bytes,
    },
    /// Replace the state machine's state by this snapshot, which covers every entry up to `index`.
    Restored {
        /// The last entry that the snapshot covers.
        index: LogIndex,
        /// The parts that were passed to [`Consensus::snapshot`](crate::Consensus::snapshot).
        parts: Vec<Bytes>,
    },
    /// This server is the leader, and has reported every entry that earlier leaders committed. It
    /// can now serve requests.
    Leading {
        /// The leader's term.
        term: Term,
    },
    /// This server is not the leader, or not ready to serve yet. Entries that it proposed and that
    /// were not reported as committed may be lost.
    Following {
        /// The latest known term.
        term: Term,
        /// The leader of that term, if known. It is never this server.
        leader: Option<ServerId>,
    },
    /// The group's members have changed.
    MembersChanged(Members),
    /// Call [`Consensus::snapshot`](crate::Consensus::snapshot) with the state as of this event or
    /// later.
    SnapshotWanted,
    /// The leader offers a snapshot, whose download waits for
    /// [`Consensus::answer_offer`](crate::Consensus::answer_offer). A later offer replaces this
    /// one. Only reported after [`Consensus::report_offers`](crate::Consensus::report_offers).
    SnapshotOffered {
        /// The leader that has made the offer.
        from: ServerId,
        /// The last entry that the snapshot covers.
        index: LogIndex,
        /// The size of its parts, in bytes.
        bytes: u64,
    },
}
