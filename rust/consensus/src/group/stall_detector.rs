//! Detects followers whose replication has stalled.
//!
//! raft-rs answers each heartbeat response from a lagging follower with another AppendEntries, in
//! case the previous message was lost. Messages are not lost while a connection is up, so such
//! responses are passed to raft-rs only if the follower makes no progress. This saves two frames
//! per heartbeat.

use std::collections::BTreeMap;

use synced_protocol::{id::ReplicaId, time::Micros};

/// How long a follower may make no progress before it is sent entries again.
const STALL_TIMEOUT: Micros = Micros::from_millis(8);

/// Each follower's match index, and the time at which it last changed.
#[derive(Debug, Default)]
pub(super) struct StallDetector(BTreeMap<ReplicaId, (u64, Micros)>);

impl StallDetector {
    /// Whether `matched` has been unchanged for [`STALL_TIMEOUT`]. If so, restarts the timeout.
    pub(super) fn has_stalled(&mut self, replica: ReplicaId, matched: u64, now: Micros) -> bool {
        let (before, since) = self.0.entry(replica).or_insert((matched, now));
        let stalled = *before == matched && now.since(*since) >= STALL_TIMEOUT;
        if stalled || *before != matched {
            (*before, *since) = (matched, now);
        }
        stalled
    }
}
