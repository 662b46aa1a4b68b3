//! Raft consensus for the servers of a cluster: leader election, log replication, membership
//! changes and snapshots, for many groups in one process.
//!
//! [`Consensus`] drives raft-rs without any I/O. Its driver passes in time, received bytes and
//! completed writes. It returns [`RaftOutput`]s for the network and the disk, [`RaftEvent`]s for
//! the state machine, and the time of its next deadline.
//!
//! # What is added to raft-rs
//! - **Elections** use a clock instead of ticks. Each voter has a different election timeout, which
//!   makes split votes rare, and the previous leader has the longest. After a stall, at most two
//!   missed ticks are run.
//! - **The leader lease** ([`Consensus::holds_lease`]) runs from the send time of the heartbeats
//!   that a quorum has acknowledged. It ends before a leader transfer. After a restart, a replica
//!   grants no votes until any lease based on its earlier responses has expired. This assumes that
//!   no clock runs more than 1% faster than another, or stops while its server runs.
//! - **A closed port** ([`Consensus::peer_port_closed`]) starts elections at the first missing
//!   ping. A false notice can end a lease early, so reads use [`Consensus::confirm_leadership`].
//! - **Heartbeats** of all groups to one server share a datagram and never wait for a disk.
//! - **Quiescence**: an established group runs no ticks and sends no heartbeats, even while it
//!   commits. One ping per pair of servers renews the leases and detects failures for all their
//!   groups, at the fastest [`Pace`] among them.
//! - **Proposals** are sent at once if nothing is in flight, otherwise as a batch within 4 ms.
//! - **Snapshots** are sent in chunks alongside other messages, and resume after a lost connection.
//!   A state machine may [build an offered snapshot](Consensus::report_offers) by itself.
//! - **Membership**: new servers join as learners first. A server that has lost its store is
//!   replaced by its new incarnation automatically. Any leader completes a joint consensus, and a
//!   leader that is removed transfers its leadership.
//!
//! # Rules for the driver
//! - Messages and events that depend on a write are returned only after [`Consensus::stored`]. The
//!   driver may therefore send any returned message without waiting for a write.
//! - Pass in all received messages before calling [`Consensus::advance`], so that no server is
//!   presumed dead while its messages are queued.
//! - Read the time for [`Consensus::receive`] after the message has arrived. A follower's promise
//!   not to vote starts at that time, and must not start before the leader sent the message.
//! - Frames must arrive in order, and may only be lost with their connection. Report a new
//!   connection with [`Consensus::peer_up`] before passing in its messages.
//! - A replica that has lost acknowledged data must rejoin with a new
//!   [`ReplicaId`](synced_protocol::id::ReplicaId). If it does not, and a leader's heartbeat
//!   reveals the loss, the replica stops participating and reports the reason in its
//!   [`GroupStatus`].
//! - The creation of a group is entry 1 of its log, so that a server that joins is always sent a
//!   snapshot.
//!
//! No other crate uses raft-rs. Its parser never reads bytes from the network: `codec/wire.md`
//! specifies this crate's own message format.

mod adaptive_timeout;
mod codec;
mod config;
mod consensus;
mod engine;
mod error;
mod event;
mod group;
mod liveness;
mod members;
mod outbox;
mod output;
mod pace;
mod peers;
mod recreated_log;
mod status;
#[cfg(test)]
mod tests;

pub use codec::{PEER_VERSION, PEER_VERSION_MIN, PeerVersions};
pub use config::{
    ELECTION_TICKS, ENTRIES_IN_FLIGHT_BYTES_MAX, HEARTBEAT_TICKS, LOG_BYTES_KEPT_MAX,
    QUORUM_SILENCE_TICKS, RaftConfig, STAGGER_TICKS, TICK,
};
pub use consensus::Consensus;
pub use error::{ChangeError, ConsensusError, ProposeError};
pub use event::RaftEvent;
pub use members::TargetMembers;
pub use output::{MAX_HEARTBEAT_BYTES, MAX_MESSAGE_BYTES, PeerLane, RaftOutput};
pub use pace::Pace;
pub use recreated_log::{INDEX_GAP, RecreatedLog, TERM_GAP};
pub use status::{GroupPresence, GroupStatus, LogPosition, RaftCounters, RaftRole, ReplicaStatus};
