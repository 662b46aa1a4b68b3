//! The state of a cluster as one server knows it, for operators.

use serde::{Deserialize, Serialize};
use synced_consensus::{GroupStatus, RaftRole};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::MemberAddress,
};

/// The role of a server that holds no replica of the default room.
const NO_ROLE: &str = "none";

/// The state of one server in its cluster.
// The OpenAPI description names only the fields that programs can rely on.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct ClusterStats {
    /// The cluster's name.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub cluster: String,
    /// This server's id.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub server: u16,
    /// The server's region, or an empty string.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub region: String,
    /// The server's incarnation, which starts at 0 and changes when the server is recreated.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub incarnation: u32,
    /// The role in the default room: `leader`, `follower`, `candidate`, `learner` or `failed`, or
    /// `none` if the server holds no replica of it. The fields about Raft describe that room.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub role: String,
    /// Whether the server is drained, and accepts no players until it is restarted.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub drained: bool,
    /// The reason for the role `failed`.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub failure: Option<String>,
    /// The latest known Raft term.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u16>,
    /// The index of the last log entry.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub last: u64,
    /// The index of the last entry that is known to be committed.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub committed: u64,
    /// The index of the last applied entry.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub applied: u64,
    /// The index of the last entry in the snapshot.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub snapshot: u64,
    /// The size of the entries after the snapshot, in bytes.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub log_bytes: u64,
    /// The servers whose votes count.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub voters: Vec<u16>,
    /// The learners: servers without a vote.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub learners: Vec<u16>,
    /// All servers of the cluster.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub servers: Vec<u16>,
    /// The leader of the directory, if known.
    pub directory_leader: Option<u16>,
    /// Whether servers are joining or leaving. Removed servers are needed until that is complete.
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub changing: bool,
    /// Elections that this server started.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub elections_started: u64,
    /// Elections that this server won.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub elections_won: u64,
    /// How often this server lost leadership without transferring it.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub leaderships_lost: u64,
    /// Invalid Raft messages received.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub messages_refused: u64,
    /// Snapshots sent to other servers.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub snapshots_sent: u64,
    /// Snapshots received from other servers.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub snapshots_received: u64,
    /// Whether the clock is synchronized with session time.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub time_is_sure: bool,
    /// A message for the operator if the wall clock is wrong.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub clock_trouble: Option<String>,
    /// Counters over all peers.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub counters: PeerCounters,
    /// The other servers.
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub peers: Vec<PeerStats>,
}

impl ClusterStats {
    /// Returns whether the server claims to lead the default room.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.role == role(RaftRole::Leader)
    }

    /// Returns whether the server is not a voter yet, because it lost its state or was just added.
    #[must_use]
    pub fn is_newcomer(&self) -> bool {
        self.role != NO_ROLE && self.voters.is_empty()
    }

    /// Returns what this server knows about another one.
    #[must_use]
    pub fn peer(&self, server: u16) -> Option<&PeerStats> {
        self.peers.iter().find(|peer| peer.server == server)
    }
}

/// Counters over all peers.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerCounters {
    /// Messages that could not be decoded.
    pub malformed: u64,
    /// Messages ignored because their timestamp was too far ahead.
    pub stamps_refused: u64,
    /// Session times from other servers that were rejected as implausible.
    pub answers_refused: u64,
    /// Whether more than half of the peers have had a different session time for too long.
    pub disagrees: bool,
    /// Frames with live values sent to all peers.
    pub standby_frames_sent: u64,
}

/// Another server, as seen by this one.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerStats {
    /// The peer's id.
    pub server: u16,
    /// The address at which the peer accepts other servers.
    pub peer: String,
    /// The address at which the peer accepts players.
    pub players: String,
    /// Whether the peer is connected.
    pub up: bool,
    /// The peer's session time minus this server's, in microseconds.
    pub clock_offset_us: Option<i64>,
    /// The peer's wall clock minus this server's, in microseconds.
    pub wall_offset_us: Option<i64>,
    /// The round-trip time, in microseconds.
    pub delay_us: Option<u64>,
    /// The number of log entries that the peer has not acknowledged. Set only on the leader.
    pub lag_entries: Option<u64>,
    /// The age of the last heartbeat that the peer acknowledged, in microseconds. Set only on the
    /// leader.
    pub silence_us: Option<u64>,
    /// Whether the peer is receiving a snapshot. Set only on the leader.
    pub in_snapshot: bool,
}

/// Creates the statistics from the default room's status and the addresses of the other servers.
pub(super) fn from_raft<'a>(
    status: Option<&GroupStatus>,
    others: impl Iterator<Item = &'a MemberAddress>,
    is_connected: impl Fn(ServerId) -> bool,
) -> ClusterStats {
    let peers = others
        .map(|member| {
            let server = member.peer.server;
            let latest = status.and_then(|status| {
                let replica = status.members.latest_of(server)?;
                status.peers.iter().find(|peer| peer.replica == replica)
            });
            PeerStats {
                server: server.0,
                peer: member.peer.address.clone(),
                players: member.players.clone(),
                up: is_connected(server),
                lag_entries: latest.map(|peer| peer.lag_entries),
                silence_us: latest.and_then(|peer| Some(peer.silence?.0)),
                in_snapshot: latest.is_some_and(|peer| peer.in_snapshot),
                ..PeerStats::default()
            }
        })
        .collect();
    let Some(status) = status else {
        return ClusterStats {
            role: NO_ROLE.to_owned(),
            peers,
            ..ClusterStats::default()
        };
    };
    let (members, counters) = (&status.members, status.counters);
    ClusterStats {
        role: role(status.role).to_owned(),
        term: status.term.0,
        leader: status.leader.map(|leader| leader.0),
        last: status.last.0,
        committed: status.committed.0,
        applied: status.applied.0,
        snapshot: status.snapshot.0,
        log_bytes: status.log_bytes as u64,
        voters: servers(&members.voters),
        learners: servers(&members.learners),
        changing: !members.outgoing.is_empty(),
        elections_started: counters.elections_started,
        elections_won: counters.elections_won,
        leaderships_lost: counters.leaderships_lost,
        messages_refused: counters.messages_refused,
        snapshots_sent: counters.snapshots_sent,
        snapshots_received: counters.snapshots_received,
        peers,
        ..ClusterStats::default()
    }
}

pub(super) fn servers(replicas: &[ReplicaId]) -> Vec<u16> {
    replicas.iter().map(|replica| replica.server().0).collect()
}

const fn role(role: RaftRole) -> &'static str {
    match role {
        RaftRole::Leader => "leader",
        RaftRole::Follower => "follower",
        RaftRole::Candidate => "candidate",
        RaftRole::Learner => "learner",
        RaftRole::Failed => "failed",
    }
}
