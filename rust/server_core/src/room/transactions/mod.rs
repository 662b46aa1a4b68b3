//! The leader's side of transactions between rooms. [`synced_protocol::intent`] describes the
//! protocol, and `tests/model` has its specification.
//!
//! A leader evaluates an intent on the world that has all appended entries, so it knows its vote
//! before the entry is committed.

mod access;
pub(super) mod coordinator;
pub(super) mod participant;
pub(super) mod proposal;

use std::collections::BTreeMap;

use synced_protocol::{id::NodeId, intent::TransactionId, time::Micros};
use synced_world::Blocker;

/// The time after which an unanswered message to another room is repeated.
const REPEAT_INTERVAL: Micros = Micros::from_millis(100);

/// The nodes for which requests wait, each with a transaction that has locked it.
pub(super) type Contested = BTreeMap<NodeId, TransactionId>;

/// Why a request cannot enter the log now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Obstacle<Reason> {
    /// The request must be tried again once the lock is released. Without a lock, it waits for the
    /// log, the directory or the keys for tokens.
    Wait(Option<Blocker>),
    Refused(Reason),
}

impl<Reason> From<Reason> for Obstacle<Reason> {
    fn from(reason: Reason) -> Self {
        Self::Refused(reason)
    }
}

/// Returns the session time since a transaction began.
fn age(id: TransactionId, session_time: Micros) -> Micros {
    session_time.since(id.started.physical())
}
