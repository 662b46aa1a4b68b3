//! A server's counters and measurements.

use serde::{Deserialize, Serialize};
use synced_protocol::latency::LatencySummary;

use crate::cluster::stats::ClusterStats;

/// A server's counters and measurements since its start.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerStats {
    /// From the sending of a live datagram, in session time as its player knows it, to its arrival here.
    pub propagation: LatencySummary,
    /// From the proposal of a log entry by this server, as leader, until a quorum had stored it.
    #[serde(default)]
    pub replication: LatencySummary,
    /// Event counters.
    pub counters: ServerCounters,
    /// Rejected blocks of live datagrams, by reason.
    pub refused: BlockRejections,
    /// What was sent.
    pub sent: SentTraffic,
    /// Connections that this server closed, by reason.
    pub cut_offs: Disconnects,
    /// Players who are present now.
    pub players: usize,
    /// Those of them who are connected to this server.
    #[serde(default)]
    pub served: usize,
    /// Nodes in the world now.
    pub nodes: usize,
    /// Nodes of the scenes that were despawned, and stay away.
    #[serde(default)]
    pub despawned: usize,
    /// The last log entry that was applied.
    pub log_index: u64,
    /// The world's digest there, as 16 hexadecimal digits.
    pub digest: String,
    /// Why the server's log has failed, as on a full disk. The server serves nobody then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The state of the cluster, for one of its servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<ClusterStats>,
}

macro_rules! counters {
    ($(#[$of:meta])* $kind:ident: $($(#[$doc:meta])* $name:ident),+ $(,)?) => {
        $(#[$of])*
        #[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        pub struct $kind {
            $($(#[$doc])* pub $name: u64,)+
        }
    };
}

counters! {
    /// Event counters.
    ServerCounters:
    /// Connections that were established.
    connections,
    /// Players who joined.
    players_joined,
    /// Players who reconnected and resumed at their cursor.
    players_resumed,
    /// Players who left for good.
    players_left,
    /// Clients that wanted to join or resume and were told to ask elsewhere or again.
    redirects,
    /// Join snapshots made, each for all who waited for one.
    snapshots_made,
    /// Join snapshots sent.
    snapshots_sent,
    /// Log entries that changed something and were published.
    commits,
    /// Rejected proposals.
    rejections,
    /// Of those, how many exceeded the rate limit.
    proposals_throttled,
    /// Proposals that were sent twice and counted once.
    duplicates,
    /// Frames of the confirmed lane received.
    frames_received,
    /// Their bytes.
    frame_bytes_received,
    /// Datagrams received, including pings.
    datagrams_received,
    /// Their bytes.
    datagram_bytes_received,
    /// Datagrams dropped because they exceeded the rate limit.
    datagrams_throttled,
    /// Datagrams dropped because their timestamp was too far in the future.
    datagrams_ahead,
    /// Blocks of live datagrams relayed.
    blocks_relayed,
    /// Blocks of live datagrams rejected, for any reason.
    blocks_refused,
}

counters! {
    /// Rejected blocks of live datagrams, by reason.
    BlockRejections:
    /// The node does not exist, belongs to another player, or the property is not live.
    authority,
    /// Moved too fast.
    speed,
    /// Turned too fast.
    angular_speed,
    /// Too far from the origin.
    area,
    /// Too old.
    age,
    /// Too many new samples.
    samples,
}

counters! {
    /// What was sent to all players together.
    SentTraffic:
    /// Frames of the confirmed lane.
    frames,
    /// Their bytes.
    frame_bytes,
    /// Datagrams of the live lane, including pongs, counted per receiver.
    datagrams,
    /// Their bytes.
    datagram_bytes,
}

counters! {
    /// Connections that this server closed, by reason.
    Disconnects:
    /// Refused at the handshake.
    refused,
    /// Sent something that cannot be decoded.
    malformed,
    /// Exceeded a rate limit by far.
    flooding,
    /// Does not read what it is sent.
    too_slow,
    /// No handshake within the timeout.
    handshake_timeout,
    /// The player reconnected.
    superseded,
}
