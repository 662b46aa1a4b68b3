//! The differences between player connections and peer connections.

use std::time::Duration;

use synced_protocol::limits::{MAX_FRAME_BYTES, MAX_PEER_FRAME_BYTES};

use crate::{congestion::controller::CongestionControl, limits};

/// The limits and behavior of one kind of connection. [`limits`] documents the values.
#[derive(Debug)]
pub(crate) struct ConnectionPolicy {
    /// Whether a second, low-priority stream carries bulk frames.
    pub(crate) has_bulk_stream: bool,
    pub(crate) frame_bytes_max: usize,
    /// The capacity of each stream's send queue.
    pub(crate) queue_bytes_max: usize,
    /// Whether the logic still receives data from a connection that it has closed.
    pub(crate) receives_while_closing: bool,
    /// Whether sending an empty or oversized frame closes the connection. The frame is dropped in
    /// either case.
    pub(crate) closes_on_invalid_frame: bool,
    /// Whether a full send queue is logged as a warning. Slow players are routine.
    pub(crate) warns_on_full_queue: bool,
    pub(crate) stall_timeout: Duration,
    /// Whether the connecting side applies the stall timeout too. A busy server slows its players
    /// down on purpose, and their reconnections would add to its load.
    pub(crate) client_detects_stalls: bool,
    pub(crate) flush_timeout: Duration,
    pub(crate) idle_timeout: Duration,
    pub(crate) keep_alive_interval: Duration,
    /// Whether the accepting side sends keep-alive packets too.
    pub(crate) server_keeps_alive: bool,
    /// Whether the connecting side may change its address.
    pub(crate) allows_migration: bool,
    /// Whether strangers can complete a handshake, so that their connections must be metered.
    pub(crate) is_public: bool,
    pub(crate) handshake_timeout: Duration,
    pub(crate) handshakes_unvalidated_max: usize,
    pub(crate) loopback_handshakes_max: Option<usize>,
    pub(crate) streams_max: u32,
    /// The number of unidirectional streams that the remote side may open.
    pub(crate) uni_streams_max: u32,
    pub(crate) stream_window_bytes: u32,
    pub(crate) send_window_bytes: u64,
    pub(crate) congestion: CongestionControl,
    pub(crate) datagram_send_buffer_bytes: usize,
    /// The assumed round-trip time of a new connection. A lost first packet is retransmitted after
    /// three times this value.
    pub(crate) initial_rtt: Duration,
    /// How many later packets must be acknowledged before a packet is declared lost. Live traffic
    /// is paced, so a gap in packet numbers is far more often reordering than loss.
    pub(crate) packet_threshold: u32,
    pub(crate) max_ack_delay: Duration,
}

/// The policy for connections between a client and its server.
pub(crate) const PLAYER_POLICY: ConnectionPolicy = ConnectionPolicy {
    has_bulk_stream: false,
    frame_bytes_max: MAX_FRAME_BYTES,
    queue_bytes_max: limits::SEND_QUEUE_BYTES_MAX,
    receives_while_closing: false,
    closes_on_invalid_frame: true,
    warns_on_full_queue: false,
    stall_timeout: limits::SEND_STALL_TIMEOUT,
    client_detects_stalls: false,
    flush_timeout: limits::CLOSE_FLUSH_TIMEOUT,
    idle_timeout: limits::IDLE_TIMEOUT,
    keep_alive_interval: limits::KEEP_ALIVE_INTERVAL,
    server_keeps_alive: false,
    allows_migration: true,
    is_public: true,
    handshake_timeout: limits::HANDSHAKE_TIMEOUT,
    handshakes_unvalidated_max: limits::HANDSHAKES_UNVALIDATED_MAX,
    loopback_handshakes_max: None,
    streams_max: 1,
    uni_streams_max: 0,
    stream_window_bytes: limits::STREAM_WINDOW_BYTES,
    send_window_bytes: limits::SEND_WINDOW_BYTES,
    congestion: CongestionControl::Adaptive,
    datagram_send_buffer_bytes: limits::DATAGRAM_SEND_BUFFER_BYTES,
    initial_rtt: Duration::from_millis(100),
    packet_threshold: 64,
    max_ack_delay: limits::MAX_ACK_DELAY,
};

/// The policy for a player's connection over a carrier, which reports a lost peer by itself.
pub(crate) const CARRIER_POLICY: ConnectionPolicy = ConnectionPolicy {
    idle_timeout: limits::CARRIER_IDLE_TIMEOUT,
    stall_timeout: limits::CARRIER_IDLE_TIMEOUT,
    congestion: CongestionControl::AdaptiveWithStalls,
    server_keeps_alive: true,
    ..PLAYER_POLICY
};

/// The policy for connections between the servers of a cluster.
pub(crate) const PEER_POLICY: ConnectionPolicy = ConnectionPolicy {
    has_bulk_stream: true,
    frame_bytes_max: MAX_PEER_FRAME_BYTES,
    queue_bytes_max: limits::PEER_QUEUE_BYTES_MAX,
    receives_while_closing: true,
    closes_on_invalid_frame: false,
    warns_on_full_queue: true,
    stall_timeout: limits::PEER_STALL_TIMEOUT,
    client_detects_stalls: true,
    flush_timeout: limits::PEER_FLUSH_TIMEOUT,
    idle_timeout: limits::PEER_IDLE_TIMEOUT,
    keep_alive_interval: limits::PEER_KEEP_ALIVE_INTERVAL,
    server_keeps_alive: true,
    allows_migration: false,
    is_public: false,
    handshake_timeout: limits::PEER_HANDSHAKE_TIMEOUT,
    handshakes_unvalidated_max: limits::PEER_HANDSHAKES_UNVALIDATED_MAX,
    loopback_handshakes_max: Some(limits::PEER_LOOPBACK_HANDSHAKES_MAX),
    streams_max: limits::PEER_STREAMS_MAX,
    uni_streams_max: 0,
    stream_window_bytes: limits::PEER_STREAM_WINDOW_BYTES,
    send_window_bytes: limits::PEER_SEND_WINDOW_BYTES,
    congestion: CongestionControl::FixedWindow(limits::PEER_CONGESTION_WINDOW_BYTES),
    datagram_send_buffer_bytes: limits::PEER_DATAGRAM_SEND_BUFFER_BYTES,
    initial_rtt: Duration::from_millis(10),
    packet_threshold: 16,
    max_ack_delay: Duration::from_millis(5),
};

/// The policy for HTTP/3 on the port for players.
pub(crate) const PUBLIC_HTTP_POLICY: ConnectionPolicy = ConnectionPolicy {
    idle_timeout: limits::HTTP_IDLE_TIMEOUT,
    // Its work is charged from the first packet on, so the address must not be forged.
    handshakes_unvalidated_max: 0,
    // quinn's async layer offers no way to limit migrations.
    allows_migration: false,
    uni_streams_max: limits::HTTP_CONTROL_STREAMS,
    ..PLAYER_POLICY
};

/// The policy for HTTP/3 on the peer port, on both sides.
pub(crate) const PEER_HTTP_POLICY: ConnectionPolicy = ConnectionPolicy {
    idle_timeout: limits::PEER_HTTP_IDLE_TIMEOUT,
    handshakes_unvalidated_max: PUBLIC_HTTP_POLICY.handshakes_unvalidated_max,
    uni_streams_max: limits::HTTP_CONTROL_STREAMS,
    keep_alive_interval: limits::KEEP_ALIVE_INTERVAL,
    ..PEER_POLICY
};
