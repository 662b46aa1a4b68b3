//! All limits of the client, and assertions about how they relate.

use synced_protocol::{
    limits::{
        MAX_DATAGRAM_BYTES, MAX_MUTATION_BYTES, MAX_NODES, MAX_SERVERS, MAX_UNSUBSCRIBED_NODES,
        MAX_WORLD_MEMORY_BYTES,
    },
    rate_limit::RateLimit,
    time::Micros,
};

const MIB: usize = 1024 * 1024;

/// The maximum amount of memory that a hostile server or host can make a game hold, in bytes.
///
/// It excludes instances of the game's own scenes (a server can spawn up to [`MAX_NODES`]), the
/// fixed state of their `SyncedNode`s, and any data that scripts keep.
pub const HOSTILE_SERVER_MEMORY_MAX: usize = 256 * MIB;
/// A game ends a session whose [measured memory](crate::MemoryGauge) exceeds this many bytes.
///
/// The rest of [`HOSTILE_SERVER_MEMORY_MAX`] is for what is not measured: playout buffers, live
/// values in the engine, the allocator's gaps, and the growth between two checks.
pub const SESSION_MEMORY_MAX: usize = 208 * MIB;
/// The maximum [memory](synced_protocol::memory) cost of queued events, in bytes. It allows for a
/// whole world with its live values, and the commits that follow. The session ends if it is
/// exceeded.
pub const QUEUED_EVENTS_MEMORY_MAX: usize = 2 * MAX_WORLD_MEMORY_BYTES;
/// When queued events take this much memory, further live values and samples are dropped.
pub const QUEUED_EVENTS_LIVE_MEMORY_MAX: usize = 16 * MIB;
/// The maximum memory of the events in the ring buffer to the game, in bytes.
pub const EVENT_RING_MEMORY_MAX: usize = 8 * MIB;
/// The maximum memory of a snapshot's live values and poses, in bytes.
pub const SNAPSHOT_LIVE_MEMORY_MAX: usize = 49 * MIB;
/// The maximum memory for other players' live strings, arrays and dictionaries, counting the
/// largest value of each property. Values that exceed it are dropped until their owner confirms
/// them.
pub const LIVE_HEAP_MEMORY_MAX: usize = 16 * MIB;
/// The maximum memory of all playout buffers, excluding their newest values, in bytes. When it is
/// exceeded, the largest buffers keep only their newest value.
pub const PLAYOUT_MEMORY_MAX: usize = 16 * MIB;
/// The maximum number of other players' controllers whose recent sample times are remembered.
pub const REMOTE_TRACKERS_MAX: usize = 4_096;
/// The maximum number of other players whose loss and jitter are measured.
pub const REMOTE_PLAYERS_MAX: usize = 1_024;
/// The maximum number of proposals in flight. Further proposals are queued locally.
pub const PROPOSALS_IN_FLIGHT_MAX: usize = synced_protocol::limits::MAX_PROPOSALS_IN_FLIGHT;
/// The size up to which proposals are [bundled](synced_protocol::bundle), in bytes. A server of
/// any format accepts it.
pub const BUNDLE_BYTES_MAX: usize = 8 * 1024;
/// The maximum number of undecided proposals, sent or unsent. Further proposals are rejected
/// locally. Declarations of a scene's nodes and despawns are counted separately, up to the size of
/// a world.
pub const PROPOSALS_PENDING_MAX: usize = 32_768;
/// The maximum total size of undecided proposals, in bytes.
pub const PROPOSALS_PENDING_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The maximum rate of frames with proposals. Further proposals are queued. Servers accept a
/// slightly higher rate.
pub const PROPOSALS_PER_SECOND_MAX: u32 = 800;
/// The maximum burst of those frames. Servers accept this burst in addition to all frames in
/// flight, which the network may deliver at the same time.
pub const PROPOSAL_BURST_MAX: u32 = 400;
/// The maximum bandwidth for proposals, in bytes per second. Further proposals are queued. Servers
/// accept twice this rate.
pub const PROPOSAL_BYTES_PER_SECOND_MAX: u32 = 2 * 1024 * 1024;
/// The maximum burst of proposals in bytes.
pub const PROPOSAL_BURST_BYTES_MAX: u32 = 1024 * 1024;
/// The maximum number of events queued for the game. Beyond this, the game is considered
/// unresponsive and the session ends.
pub const QUEUED_EVENTS_MAX: usize = 3 * MAX_NODES;
/// When this many events are queued for the game, further live values and samples are dropped.
/// Later updates replace them.
pub const QUEUED_EVENTS_LIVE_MAX: usize = 8_192;
/// The capacity of the ring buffer for commands to the network thread. Further commands of a frame
/// wait for the next frame.
pub const COMMAND_RING: usize = 2_048;
/// The capacity of the ring buffer for events to the game.
pub const EVENT_RING: usize = 4_096;
/// The retry interval for events that did not fit in the ring buffer.
pub const EVENT_RETRY: Micros = Micros::from_millis(4);
/// How often the positions of streamed nodes are checked for changes that servers should know.
pub const POSITION_INTERVAL: Micros = Micros::from_millis(250);
/// The maximum number of trackers per player.
pub const TRACKERS_MAX: usize = 16;
/// The maximum rate of interest messages. Further messages are queued. Servers accept twice this
/// rate.
pub const INTERESTS_PER_SECOND_MAX: u32 = 500;
/// The maximum burst of interest messages, which is enough to send every unsubscription.
pub const INTEREST_BURST_MAX: u32 = MAX_UNSUBSCRIBED_NODES as u32;
/// An unchanged aim is sent again after this time.
pub const AIM_RESEND_INTERVAL: Micros = Micros::from_millis(250);
/// How long a detail waits for a datagram with samples before it gets its own.
pub const DETAIL_WAIT_MAX: Micros = Micros::from_millis(20);
/// A received detail is dropped if it follows the previous one of its kind more closely.
pub const DETAIL_SPACING_MIN: Micros = Micros::from_millis(5);
/// The maximum number of live values per player. Further values are dropped and counted.
pub const LIVE_VALUES_MAX: usize = synced_protocol::push::MAX_ALIASES;
/// The maximum number of unsent samples per tracker. Beyond this, the oldest samples are dropped
/// and counted.
pub const TRACKER_BACKLOG_MAX: usize = 256;
/// The minimum interval between datagrams with samples.
pub const BATCH_INTERVAL_MIN: Micros = Micros::from_millis(1);
/// The maximum interval between datagrams with samples. 20 datagrams per second minimize bandwidth.
pub const BATCH_INTERVAL_MAX: Micros = Micros::from_millis(50);
/// The maximum number of previous batches that a datagram repeats.
pub const REDUNDANCY_MAX: u8 = 8;
/// The maximum burst of live datagrams, in bytes. It is smaller than the transport's send buffer,
/// so the transport drops nothing.
pub const LIVE_BURST_BYTES_MAX: u32 = 12 * 1024;
/// The default bandwidth limit for live data, in bytes per second.
pub const LIVE_BYTES_PER_SECOND_MAX: u32 = 600_000;
/// The maximum rate of live datagrams. Servers accept 100 more per second.
pub const LIVE_DATAGRAMS_PER_SECOND_MAX: u32 = 1_000;
/// The maximum burst of live datagrams.
pub const LIVE_BURST_DATAGRAMS_MAX: u32 = 32;
/// The upper limit on the configured number of standby connections.
pub const STANDBY_CONNECTIONS_MAX: usize = 4;
/// The number of additional connections kept during server discovery, to servers that cannot accept
/// players yet.
pub const DISCOVERY_CONNECTIONS_MAX: usize = 2;

/// How long a stalled server may still handle a hello from a connection that the client has given
/// up. The server's other connections would time out during a longer stall.
pub const STRAY_HELLO_TIME_MAX: Micros = Micros::from_secs(5);
/// The initial delay before a failed standby connection is retried. It doubles with each failure.
pub const STANDBY_RETRY_MIN: Micros = Micros::from_millis(250);
/// The maximum delay before a failed standby connection is retried.
pub const STANDBY_RETRY_MAX: Micros = Micros::from_secs(8);
/// The time over which the clients of a lost server spread their new standby connections.
pub const STANDBY_SPREAD: Micros = Micros::from_secs(1);
/// A failover that completes within this time is not reported as a lost connection.
pub const FAILOVER_GRACE: Micros = Micros::from_millis(250);
/// A server that is suspected to have failed must respond within two round trips plus this time.
pub const SUSPICION_MIN: Micros = Micros::from_millis(5);
/// The connect timeout for a server that another server recommended. It may be unreachable from the
/// client even though other servers can reach it.
pub const NAMED_SERVER_TIMEOUT: Micros = Micros::from_secs(1);
/// The response timeout for the first server that is tried after a connection loss, in addition to
/// two round trips.
pub const ANSWER_TIMEOUT_MIN: Micros = Micros::from_millis(100);
/// The number of server discovery attempts that are made without a delay.
pub const DISCOVERY_IMMEDIATE_ATTEMPTS: u32 = 2;
/// The initial backoff of server discovery. It doubles with each further attempt.
pub const DISCOVERY_BACKOFF_MIN: Micros = Micros::from_millis(4);
/// The maximum backoff of server discovery.
pub const DISCOVERY_BACKOFF_MAX: Micros = Micros::from_millis(250);
/// A session that was up for this long resets the backoff of server discovery.
pub const DISCOVERY_STABLE_AFTER: Micros = Micros::from_millis(500);
/// How often a session asks for another room if the room that a server chose is full or closed.
pub const ROOM_RESTARTS_MAX: u8 = 3;
/// The delay before a session asks for another room, so that the directory learns of the change.
pub const ROOM_RESTART_DELAY: Micros = Micros::from_millis(250);
/// How often a guest tries to reach a hosting game that does not answer.
pub const HOST_REDIAL_INTERVAL: Micros = Micros::from_millis(500);

const _: () = assert!(SESSION_MEMORY_MAX < HOSTILE_SERVER_MEMORY_MAX);
const _: () = assert!(2 * MAX_WORLD_MEMORY_BYTES < SESSION_MEMORY_MAX);
const _: () = assert!(STANDBY_CONNECTIONS_MAX + DISCOVERY_CONNECTIONS_MAX < MAX_SERVERS);
const _: () = assert!(DISCOVERY_BACKOFF_MAX.0 <= FAILOVER_GRACE.0);
const _: () = assert!(PROPOSALS_IN_FLIGHT_MAX <= PROPOSALS_PENDING_MAX);
const _: () = assert!(QUEUED_EVENTS_LIVE_MAX < QUEUED_EVENTS_MAX);
const _: () = assert!(LIVE_BURST_BYTES_MAX as usize > 4 * MAX_DATAGRAM_BYTES);
const _: () = assert!(PROPOSAL_BURST_BYTES_MAX as usize > 2 * MAX_MUTATION_BYTES);
const _: () = assert!(1_000_000 / BATCH_INTERVAL_MIN.0 <= LIVE_DATAGRAMS_PER_SECOND_MAX as u64);

/// A smaller room is not stored, because its snapshot arrives sooner than a patch. In bytes.
pub const CACHE_FILE_BYTES_MIN: usize = 8 * 1024;

/// The maximum size of the reliable messages that wait to be sent to one player, in bytes. Beyond
/// it, they are dropped and the game is told.
pub const MESSAGES_UNSENT_BYTES_MAX: usize = 16 * MIB;
/// The maximum size of the unreliable messages that wait to be sent, in bytes.
pub const UNRELIABLE_UNSENT_BYTES_MAX: usize = MIB;
/// An unreliable message is dropped if the rate limits delay it for longer than this.
pub const UNRELIABLE_WAIT_MAX: Micros = Micros::from_millis(250);
/// An unreliable message of more chunks than this is paced. The server would drop the end of such a
/// burst, and with it the whole message.
pub const UNRELIABLE_BURST_CHUNKS_MAX: u8 = 32;
/// The rate limit for those messages, in bytes. It is about half of what a receiver's default
/// budget allows, and delivers the largest message before its first chunk expires.
pub const UNRELIABLE_PACE: RateLimit = RateLimit::new(400 << 10, 8 << 10);
/// The maximum memory of the incomplete messages from all players, in bytes. Beyond it, those of
/// the player who uses the most are dropped and the game is told.
pub const MESSAGES_INCOMPLETE_BYTES_MAX: usize = 64 * MIB;
/// When the messages that wait for the game take this many bytes, no further ones are accepted.
/// Players who have many waiting are refused at half of it. Senders repeat the reliable ones.
pub const MESSAGES_UNREAD_BYTES_MAX: usize = 16 * MIB;
/// When the messages that wait for scripts on the main thread take this many bytes, it collects no
/// further ones.
pub const MESSAGES_COLLECTED_BYTES_MAX: usize = 8 * MIB;
/// The maximum memory of the packets that Godot's multiplayer has not taken, as in a game that has
/// stopped polling, in bytes.
pub const PEER_UNREAD_BYTES_MAX: usize = 64 * MIB;
/// The rate limit for the chunks that are accepted from one player.
pub const MESSAGE_CHUNKS: RateLimit = RateLimit::new(8_000, 2_048);
/// The rate limit for sending messages, in bytes. Together with that of live data, the burst fits
/// into the transport's send buffer.
pub const MESSAGE_UPLINK: RateLimit = RateLimit::new(8 << 20, 40 << 10);
/// How long an acknowledgement waits for a packet to the same player. It is longer than a frame.
pub const MESSAGE_ACK_DELAY: Micros = Micros::from_millis(25);
/// How long a leaving player waits until its reliable messages are acknowledged.
pub const MESSAGES_LINGER_MAX: Micros = Micros::from_millis(300);
/// How long a leaving player waits for each answer to its writes of players' data.
pub const PLAYER_DATA_LINGER_MAX: Micros = Micros::from_secs(1);
/// How long a game that leaves while it is suspended tries to tell its server.
pub const FAREWELL_TIME_MAX: Micros = Micros::from_secs(1);
