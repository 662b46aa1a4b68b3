//! Statistics of a session.

use serde::{Deserialize, Serialize};
use synced_protocol::latency::{LatencyHistogram, LatencySummary};

/// Statistics since the session began.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientStats {
    /// From the measurement of a sample until its first datagram is passed to the transport.
    pub capture: LatencySummary,
    /// From the sending of another player's live datagram until the leader's timestamp.
    pub propagation: LatencySummary,
    /// From the leader's timestamp of a live datagram until its arrival here.
    pub relay: LatencySummary,
    /// From the leader's timestamp of a commit until its arrival here.
    pub publish: LatencySummary,
    /// From this player's proposal until its confirmation arrives.
    pub confirm: LatencySummary,
    /// From the loss of a leader, or a redirect, until the session is up again, for failovers that were not reported as a lost connection.
    pub failover: LatencySummary,
    /// The counters.
    pub counters: Counters,
    /// The current state of the live lane.
    pub live: LiveStats,
    /// The world.
    pub world: WorldStats,
    /// The servers.
    pub servers: KnownServersStats,
}

/// The known servers.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownServersStats {
    /// The server that this player is connected to; 0 for a single server, or none.
    pub server: u64,
    /// The term of the cluster's leader, whoever that is.
    pub term: u64,
    /// How many servers are known; 0 with a single server.
    pub known: u64,
    /// How many standby connections are up.
    pub watched: u64,
}

/// Recent state of the live lane.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveStats {
    /// Bits per sample on the wire, repeated samples and block headers included. 0 while none is sent.
    pub bits_per_sample: u64,
    /// Bits on the wire per captured sample, including repetitions and samples that were left out. 0 while none is captured.
    pub bits_per_captured_sample: u64,
    /// How many previous batches each datagram repeats.
    pub redundancy: u64,
    /// Loss of this player's live datagrams on the way to the leader, in 1/10000.
    pub up_loss: u64,
    /// Loss of other players' live datagrams until they arrive here, in 1/10000.
    pub down_loss: u64,
    /// The largest such loss that any other player has reported, in 1/10000.
    pub peers_loss: u64,
    /// The longest playout delay of any other player, in microseconds.
    pub playout_delay_us_max: u64,
    /// The largest jitter of any other player, in microseconds: the 99th percentile of the lateness minus its median.
    pub jitter_us_max: u64,
}

/// This player's replica of the world.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorldStats {
    /// The log index of its last commit.
    pub log_index: u64,
    /// Equal for equal worlds.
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
    /// Frames of the confirmed lane sent.
    frames_sent,
    /// Their bytes.
    frame_bytes_sent,
    /// Frames of the confirmed lane received.
    frames_received,
    /// Their bytes.
    frame_bytes_received,
    /// Datagrams sent, including pings.
    datagrams_sent,
    /// Their bytes.
    datagram_bytes_sent,
    /// Datagrams received, including pongs.
    datagrams_received,
    /// Their bytes.
    datagram_bytes_received,
    /// Datagrams that could not be decoded.
    datagrams_malformed,
    /// Live datagrams received from other players.
    live_received,
    /// Live datagrams of other players that were lost, by their sequence numbers.
    live_lost,
    /// How many of those were lost without a missing sample.
    live_healed,
    /// Blocks of live datagrams for nodes that do not exist, or that the sender may not stream.
    live_foreign,
    /// Live values and samples dropped because the game did not read its events.
    live_unread,
    /// Live values dropped because they are too large for a datagram, or because there are too many.
    live_values_too_large,
    /// Trackers refused because there are too many.
    trackers_too_many,
    /// Samples captured by this player's trackers.
    samples_captured,
    /// How many of those were left out because the receivers interpolate them.
    samples_thinned,
    /// Samples sent for the first time.
    samples_sent,
    /// Samples sent again.
    samples_repeated,
    /// Bytes of the blocks with samples.
    sample_bytes_sent,
    /// Samples received from other players, without duplicates.
    samples_received,
    /// How many of those arrived after a newer one.
    samples_late,
    /// Samples dropped because there were more than could be sent.
    samples_dropped,
    /// Commits applied.
    commits,
    /// This player's proposals that were confirmed.
    confirmed,
    /// This player's proposals that were rejected.
    rejected,
    /// How often the replica diverged from the leader's world.
    divergences,
    /// Reconnections after a lost connection.
    reconnects,
    /// Changes of leader that were too short to be reported as a lost connection.
    failovers,
    /// How often a server announced that another one leads.
    redirects,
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
