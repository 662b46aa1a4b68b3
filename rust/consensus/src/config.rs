//! Raft configuration: timeouts, durability and limits.

use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    limits::MAX_FRAME_BYTES,
    store::Durability,
    time::Micros,
};

use crate::codec::{PEER_VERSION_MIN, PeerVersions};

const TICK_MIN: Micros = Micros(100);
const TICK_MAX: Micros = Micros::from_secs(1);
const TICKS_MAX: u32 = 10_000;

/// Default length of a tick.
pub const TICK: Micros = Micros::from_millis(1);
/// Ticks between a leader's heartbeats.
pub const HEARTBEAT_TICKS: u32 = 1;
/// Election timeout, in ticks, of the replica that campaigns first.
pub const ELECTION_TICKS: u32 = 5;
/// The increase in election timeout from one replica to the next, in ticks. It makes split votes
/// rare.
pub const STAGGER_TICKS: u32 = 2;
/// Ticks without contact to a quorum after which a leader steps down (raft-rs: `check_quorum`).
pub const QUORUM_SILENCE_TICKS: u32 = 20;
/// The log size since the last snapshot, in bytes, above which a new snapshot is requested.
pub const LOG_BYTES_KEPT_MAX: usize = 8 * 1024 * 1024;
/// The size of uncommitted entries, in bytes, above which proposals are rejected.
pub const ENTRIES_IN_FLIGHT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Raft configuration of one server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftConfig {
    /// This server's replica id, made of its server id and the incarnation of its store.
    pub replica: ReplicaId,
    /// The unit of all timeouts below.
    pub tick: Micros,
    /// Ticks between a leader's heartbeats, at least 1.
    pub heartbeat_ticks: u32,
    /// The shortest election timeout in ticks, which must be longer than two heartbeat intervals. A
    /// rolling restart may raise it but must never lower it, because a replica that restarts with a
    /// shorter timeout would vote sooner than it promised the leader.
    pub election_ticks: u32,
    /// The increase in election timeout from one replica to the next, in ticks. At least 1.
    pub stagger_ticks: u32,
    /// Ticks without contact to a quorum after which a leader steps down, at least
    /// `election_ticks`.
    pub quorum_silence_ticks: u32,
    /// The durability that a write needs before it counts as stored.
    pub durability: Durability,
    /// The log size since the last snapshot, in bytes, above which a new snapshot is requested.
    /// Each server scales it by a factor of up to two, so that servers do not all take snapshots at
    /// once. Compacted entries are retained for lagging followers until the log has this size. More
    /// than 16 groups share 16 times this size.
    pub log_bytes_kept_max: usize,
    /// The size of uncommitted entries, in bytes, above which proposals are rejected.
    pub entries_in_flight_bytes_max: usize,
    /// The versions of the peer protocol that this server supports.
    pub versions: PeerVersions,
    /// The group that lists all servers. Its addresses determine the connections, and its learners
    /// stay learners. If `None`, the addresses of group 0 determine the connections.
    pub directory: Option<GroupId>,
}

impl RaftConfig {
    /// The default configuration of a replica.
    #[must_use]
    pub const fn new(replica: ReplicaId) -> Self {
        Self {
            replica,
            tick: TICK,
            heartbeat_ticks: HEARTBEAT_TICKS,
            election_ticks: ELECTION_TICKS,
            stagger_ticks: STAGGER_TICKS,
            quorum_silence_ticks: QUORUM_SILENCE_TICKS,
            durability: Durability::Memory,
            log_bytes_kept_max: LOG_BYTES_KEPT_MAX,
            entries_in_flight_bytes_max: ENTRIES_IN_FLIGHT_BYTES_MAX,
            versions: PeerVersions::OURS,
            directory: None,
        }
    }

    /// The group whose addresses determine the connections.
    pub(crate) fn roster_group(&self) -> GroupId {
        self.directory.unwrap_or(GroupId::DEFAULT_ROOM)
    }

    /// Checks that every setting is in range. The error names the setting and its range.
    pub(crate) fn check(&self) -> Result<(), String> {
        let rules = [
            (
                self.replica.server() != ServerId(0),
                "the server id must be at least 1",
            ),
            (
                TICK_MIN <= self.tick && self.tick <= TICK_MAX,
                "a tick must be between 100 us and 1 s",
            ),
            (
                1 <= self.heartbeat_ticks,
                "there must be at least 1 tick between heartbeats",
            ),
            (
                2 * self.heartbeat_ticks < self.election_ticks && self.election_ticks <= TICKS_MAX,
                "the election timeout must be more than two heartbeats and at most 10,000 ticks",
            ),
            (
                1 <= self.stagger_ticks && self.stagger_ticks <= TICKS_MAX,
                "the election stagger must be between 1 and 10,000 ticks",
            ),
            (
                self.election_ticks <= self.quorum_silence_ticks,
                "the leader's quorum timeout must be at least the election timeout",
            ),
            (
                MAX_FRAME_BYTES <= self.entries_in_flight_bytes_max,
                "the in-flight limit must be at least 65536 bytes, the maximum size of an entry",
            ),
            (
                PEER_VERSION_MIN <= self.versions.max && self.versions.min <= self.versions.max,
                "the peer protocol versions must include a version that this program supports",
            ),
        ];
        match rules.iter().find(|(valid, _)| !valid) {
            None => Ok(()),
            Some((_, what)) => Err((*what).to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: RaftConfig = RaftConfig::new(ReplicaId::new(ServerId(1), 0));

    #[test]
    fn a_setting_out_of_range_is_rejected_with_its_range() {
        assert_eq!(VALID.check(), Ok(()));
        let none = PeerVersions { min: 2, max: 1 };
        let invalid = [
            (
                RaftConfig {
                    replica: ReplicaId::new(ServerId(0), 0),
                    ..VALID
                },
                "at least 1",
            ),
            (
                RaftConfig {
                    tick: Micros(99),
                    ..VALID
                },
                "between 100 us and 1 s",
            ),
            (
                RaftConfig {
                    tick: Micros(1_000_001),
                    ..VALID
                },
                "between 100 us and 1 s",
            ),
            (
                RaftConfig {
                    heartbeat_ticks: 0,
                    ..VALID
                },
                "at least 1 tick",
            ),
            (
                RaftConfig {
                    heartbeat_ticks: 3,
                    ..VALID
                },
                "more than two heartbeats",
            ),
            (
                RaftConfig {
                    election_ticks: 10_001,
                    quorum_silence_ticks: 10_001,
                    ..VALID
                },
                "at most 10,000 ticks",
            ),
            (
                RaftConfig {
                    stagger_ticks: 0,
                    ..VALID
                },
                "between 1 and 10,000",
            ),
            (
                RaftConfig {
                    quorum_silence_ticks: 4,
                    ..VALID
                },
                "at least the election timeout",
            ),
            (
                RaftConfig {
                    entries_in_flight_bytes_max: MAX_FRAME_BYTES - 1,
                    ..VALID
                },
                "65536 bytes",
            ),
            (
                RaftConfig {
                    versions: none,
                    ..VALID
                },
                "a version that this program supports",
            ),
        ];
        for (config, expected) in invalid {
            assert!(
                config.check().is_err_and(|what| what.contains(expected)),
                "{config:?}"
            );
        }
    }
}
