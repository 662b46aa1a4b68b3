//! Statistics of a session.

use serde::{Deserialize, Serialize};
use synced_protocol::latency::{LatencyHistogram, LatencySummary};

use crate::inspection::Inspector;

/// Statistics since the session began.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientStats {
    /// The time from measuring a sample to passing its first datagram to the transport.
    pub capture: LatencySummary,
    /// The time from another player sending a live datagram to a server timestamping it.
    pub propagation: LatencySummary,
    /// The time from a server timestamping a live datagram to its arrival at this client.
    pub relay: LatencySummary,
    /// The time from the leader timestamping a commit to its arrival at this client.
    pub publish: LatencySummary,
    /// The time from this player's proposal to the arrival of its confirmation.
    pub confirm: LatencySummary,
    /// The time from losing a server, or being redirected, until the session is up again. Only
    /// includes failovers that were not reported as a lost connection.
    pub failover: LatencySummary,
    /// How often each kind of event has occurred.
    pub counters: Counters,
    /// The current state of the live lane.
    pub live: LiveStats,
    /// The figures of this player's copy of the world.
    pub world: WorldStats,
    /// What the client knows about the cluster.
    pub servers: KnownServersStats,
}

/// Statistics about the servers that the client can connect to.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownServersStats {
    /// The server that this player is connected to, or 0 for a standalone server or when
    /// disconnected.
    pub server: u64,
    /// The cluster's current Raft term.
    pub term: u64,
    /// The number of known servers, or 0 for a standalone server.
    pub known: u64,
    /// The number of established standby connections.
    pub watched: u64,
}

/// Recent state of the live lane.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveStats {
    /// Bits per sample on the wire, including repeated samples and block headers. 0 if no samples
    /// are being sent.
    pub bits_per_sample: u64,
    /// Bits on the wire per captured sample, accounting for repeated and omitted samples. 0 if no
    /// samples are being captured.
    pub bits_per_captured_sample: u64,
    /// The number of previous batches that each datagram repeats.
    pub redundancy: u64,
    /// The loss rate of this player's live datagrams on the way to the server, in units of 0.01%.
    pub up_loss: u64,
    /// The loss rate of other players' live datagrams on the way to this client, in units of 0.01%.
    pub down_loss: u64,
    /// The highest `down_loss` that any other player has reported, in units of 0.01%.
    pub peers_loss: u64,
    /// The longest playout delay of any other player, in microseconds.
    pub playout_delay_us_max: u64,
    /// The largest jitter of any other player, in microseconds: the 99th percentile of the lateness
    /// minus its median.
    pub jitter_us_max: u64,
    /// The bytes per second to which congestion control limits this player's live data, or 0 if the
    /// uplink has shown no limit.
    pub up_limit: u64,
}

/// This player's replica of the world.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorldStats {
    /// The log index of the last commit.
    pub log_index: u64,
    /// The world's digest, which is equal for equal worlds.
    pub digest: u64,
    /// The number of nodes.
    pub nodes: u64,
}

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident),+ $(,)?) => {
        /// Event counters.
        #[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        pub struct Counters {
            $($(#[$doc])* pub $name: u64,)+
        }
    };
}

counters! {
    /// Frames sent on the confirmed lane.
    frames_sent,
    /// Bytes sent on the confirmed lane.
    frame_bytes_sent,
    /// Frames received on the confirmed lane.
    frames_received,
    /// Bytes received on the confirmed lane.
    frame_bytes_received,
    /// Datagrams sent, including pings.
    datagrams_sent,
    /// Bytes sent in datagrams.
    datagram_bytes_sent,
    /// Datagrams received, including pongs.
    datagrams_received,
    /// Bytes received in datagrams.
    datagram_bytes_received,
    /// Datagrams that could not be decoded.
    datagrams_malformed,
    /// Live datagrams received from other players.
    live_received,
    /// Live datagrams from other players that were lost, according to their sequence numbers.
    live_lost,
    /// Lost live datagrams whose samples were all recovered.
    live_healed,
    /// Blocks of live datagrams for nodes that do not exist, or that the sender may not stream.
    live_foreign,
    /// Live values and samples dropped because the game did not read its events.
    live_unread,
    /// Live values dropped because they are too large for a datagram, or because there are too
    /// many.
    live_values_too_large,
    /// Trackers refused because there are too many.
    trackers_too_many,
    /// Samples captured by this player's trackers.
    samples_captured,
    /// Captured samples that were omitted because receivers can interpolate them.
    samples_thinned,
    /// Samples sent for the first time.
    samples_sent,
    /// Samples sent again.
    samples_repeated,
    /// Bytes sent in sample blocks.
    sample_bytes_sent,
    /// Samples received from other players, without duplicates.
    samples_received,
    /// Received samples that arrived after a newer sample.
    samples_late,
    /// Samples dropped because there were more than could be sent.
    samples_dropped,
    /// Commits applied.
    commits,
    /// This player's proposals that were confirmed.
    confirmed,
    /// This player's proposals that were rejected.
    rejected,
    /// Times that the replica diverged from the server's world.
    divergences,
    /// Reconnections after a lost connection.
    reconnects,
    /// Failovers that were too short to be reported as a lost connection.
    failovers,
    /// Times that a server redirected this client.
    redirects,
    /// Nodes of the cache on the device from which the join started.
    nodes_offered,
}

/// Histograms and counters of one session.
#[derive(Debug, Default, Clone)]
pub(crate) struct SessionMeter {
    pub(crate) capture: LatencyHistogram,
    pub(crate) propagation: LatencyHistogram,
    pub(crate) relay: LatencyHistogram,
    pub(crate) publish: LatencyHistogram,
    pub(crate) confirm: LatencyHistogram,
    pub(crate) failover: LatencyHistogram,
    pub(crate) counters: Counters,
    /// `None` unless a debugger is recording.
    pub(crate) inspector: Option<Box<Inspector>>,
}

impl SessionMeter {
    /// Returns the bits per sample since the counters had the values in `before`.
    pub(crate) fn sample_bits(&self, before: &Counters) -> LiveStats {
        let now = &self.counters;
        let sent = now.samples_sent + now.samples_repeated;
        let sent = sent - before.samples_sent - before.samples_repeated;
        let captured = now.samples_captured - before.samples_captured;
        let bits = 8 * (now.sample_bytes_sent - before.sample_bytes_sent);
        LiveStats {
            bits_per_sample: bits.checked_div(sent).unwrap_or_default(),
            bits_per_captured_sample: bits.checked_div(captured).unwrap_or_default(),
            ..LiveStats::default()
        }
    }

    pub(crate) fn stats(&self) -> ClientStats {
        ClientStats {
            capture: self.capture.summary(),
            propagation: self.propagation.summary(),
            relay: self.relay.summary(),
            publish: self.publish.summary(),
            confirm: self.confirm.summary(),
            failover: self.failover.summary(),
            counters: self.counters,
            live: LiveStats::default(),
            world: WorldStats::default(),
            servers: KnownServersStats::default(),
        }
    }
}
