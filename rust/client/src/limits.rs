//! All limits of the client, and assertions about how they relate.

use synced_protocol::{
    limits::{
        MAX_DATAGRAM_BYTES, MAX_MUTATION_BYTES, MAX_NODES, MAX_SERVERS, MAX_UNWANTED_NODES,
        MAX_WORLD_MEMORY_BYTES,
    },
    time::Micros,
};

const MIB: usize = 1024 * 1024;

/// The most memory that a hostile server or host can make a game hold, in bytes.
///
/// | holder | MiB |
/// |---|---|
/// | five decoded worlds (the replica, an arriving snapshot, two differences as events, the game's copy), each with a copy in Variants (confirmed, shown, read back, the script's own, one in passing) | 5 × [`MAX_WORLD_MEMORY_BYTES`] = 320 |
/// | the game's index of references to missing nodes | [`MAX_WORLD_MEMORY_BYTES`] = 64 |
/// | events, queued and in the ring buffer | [`QUEUED_EVENTS_MEMORY_MAX`] + [`EVENT_RING_MEMORY_MAX`] = 136 |
/// | live values and poses of a snapshot | [`SNAPSHOT_LIVE_MEMORY_MAX`] = 48 |
/// | four copies of the newest live strings and arrays | 4 × [`LIVE_HEAP_MEMORY_MAX`] = 64 |
/// | older values in playout buffers | 1.5 × [`PLAYOUT_MEMORY_MAX`] = 24 |
/// | [`REMOTE_TRACKERS_MAX`], [`REMOTE_PLAYERS_MAX`], players, timestamps, one message, QUIC's buffers | 112 |
///
/// The sum is not reached, since no value is the worst case for all holders at once. It excludes
/// the instances of the game's own scenes, of which a server can spawn [`MAX_NODES`], with the
/// fixed state of their `SyncedNode`s, and whatever scripts keep.
pub const HOSTILE_SERVER_MEMORY_MAX: usize = 6 * MAX_WORLD_MEMORY_BYTES
    + QUEUED_EVENTS_MEMORY_MAX
    + EVENT_RING_MEMORY_MAX
    + SNAPSHOT_LIVE_MEMORY_MAX
    + 4 * LIVE_HEAP_MEMORY_MAX
    + 3 * PLAYOUT_MEMORY_MAX / 2
    + 112 * MIB;
/// The maximum [memory](synced_protocol::memory) of queued events, in bytes: a whole world with its
/// live values, and the commits that follow. Beyond it the session ends.
pub const QUEUED_EVENTS_MEMORY_MAX: usize = 2 * MAX_WORLD_MEMORY_BYTES;
/// When queued events take this much memory, further live values and samples are dropped.
pub const QUEUED_EVENTS_LIVE_MEMORY_MAX: usize = 16 * MIB;
/// The maximum memory of the events in the ring buffer to the game, in bytes.
pub const EVENT_RING_MEMORY_MAX: usize = 8 * MIB;
/// The maximum memory of a snapshot's live values and poses, in bytes.
pub const SNAPSHOT_LIVE_MEMORY_MAX: usize = 48 * MIB;
/// The maximum memory of other players' live strings, arrays and dictionaries, counting the largest
/// value of each property. Beyond it such values are dropped until their owner confirms them.
pub const LIVE_HEAP_MEMORY_MAX: usize = 16 * MIB;
/// The maximum memory of all playout buffers without their newest values, in bytes. Beyond it the
/// largest buffers keep only their newest value.
pub const PLAYOUT_MEMORY_MAX: usize = 16 * MIB;
/// The maximum number of other players' controllers whose recent sample times are remembered.
pub const REMOTE_TRACKERS_MAX: usize = 4_096;
/// The maximum number of other players whose loss and jitter are measured.
pub const REMOTE_PLAYERS_MAX: usize = 1_024;
/// The maximum number of proposals in flight; later ones are queued here.
pub const PROPOSALS_IN_FLIGHT_MAX: usize = synced_protocol::limits::MAX_PROPOSALS_IN_FLIGHT;
/// The maximum number of undecided proposals, sent or not. Further ones are rejected here.
pub const PROPOSALS_PENDING_MAX: usize = 4_096;
/// The maximum bytes of undecided proposals.
pub const PROPOSALS_PENDING_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The maximum rate of proposals; further ones are queued. A leader accepts a slightly higher rate.
pub const PROPOSALS_PER_SECOND_MAX: u32 = 800;
/// The maximum burst of proposals. A leader accepts it on top of all that are in flight, which the network may have delayed until then.
pub const PROPOSAL_BURST_MAX: u32 = 400;
/// The maximum bytes of proposals per second; further ones are queued. Half of what a leader accepts.
pub const PROPOSAL_BYTES_PER_SECOND_MAX: u32 = 2 * 1024 * 1024;
/// The maximum burst of proposals in bytes.
pub const PROPOSAL_BURST_BYTES_MAX: u32 = 1024 * 1024;
/// The maximum number of events that are queued for the game. Beyond it the game counts as dead, and the session ends.
pub const QUEUED_EVENTS_MAX: usize = 4 * MAX_NODES;
/// When this many events are queued for the game, further live values and samples are dropped: later ones replace them.
pub const QUEUED_EVENTS_LIVE_MAX: usize = 8_192;
/// The capacity of the ring buffer for commands to the network thread.
pub const COMMAND_RING: usize = 1_024;
/// The capacity of the ring buffer for events to the game.
pub const EVENT_RING: usize = 4_096;
/// How soon to retry events that did not fit into the ring buffer.
pub const EVENT_RETRY: Micros = Micros::from_millis(4);
/// The maximum number of trackers per player.
pub const TRACKERS_MAX: usize = 16;
/// The maximum rate of interest messages; further ones are queued. Half of what a leader accepts.
pub const INTERESTS_PER_SECOND_MAX: u32 = 500;
/// The maximum burst of interest messages: all that there can be.
pub const INTEREST_BURST_MAX: u32 = MAX_UNWANTED_NODES as u32;
/// An unchanged aim is sent again after this time.
pub const AIM_RESEND_INTERVAL: Micros = Micros::from_millis(250);
/// The minimum interval between two messages with a hand's joints.
pub const JOINTS_INTERVAL_MIN: Micros = Micros::from_millis(33);
/// The maximum number of live values per player. Further ones are dropped and counted.
pub const LIVE_VALUES_MAX: usize = 16_384;
/// The maximum number of unsent samples per tracker. Beyond it the oldest are dropped and counted.
pub const TRACKER_BACKLOG_MAX: usize = 256;
/// The minimum interval between datagrams with samples.
pub const BATCH_INTERVAL_MIN: Micros = Micros::from_millis(1);
/// The maximum interval: twenty datagrams per second, to save bytes.
pub const BATCH_INTERVAL_MAX: Micros = Micros::from_millis(50);
/// How many previous batches a datagram repeats at most.
pub const REDUNDANCY_MAX: u8 = 8;
/// The maximum burst of live datagrams in bytes. Below the transport's own buffer, so that it drops none.
pub const LIVE_BURST_BYTES_MAX: u32 = 12 * 1024;
/// The default of the maximum live bytes per second.
pub const LIVE_BYTES_PER_SECOND_MAX: u32 = 300_000;
/// The maximum rate of live datagrams. A leader accepts a hundred more per second.
pub const LIVE_DATAGRAMS_PER_SECOND_MAX: u32 = 1_000;
/// The maximum burst of live datagrams.
pub const LIVE_BURST_DATAGRAMS_MAX: u32 = 32;
/// The maximum number of standby connections, whatever is configured.
pub const STANDBY_CONNECTIONS_MAX: usize = 4;
/// During server discovery, connections to this many further servers are kept that answered that they cannot serve.
pub const DISCOVERY_CONNECTIONS_MAX: usize = 2;
/// The first wait before a failed standby connection is retried.
pub const STANDBY_RETRY_MIN: Micros = Micros::from_millis(250);
/// The maximum wait; it doubles with each failure.
pub const STANDBY_RETRY_MAX: Micros = Micros::from_secs(8);
/// A change of server that takes no longer than this is not reported as a lost connection.
pub const FAILOVER_GRACE: Micros = Micros::from_millis(250);
/// A server that is said to have failed must answer within two round trips and this time.
pub const SUSPICION_MIN: Micros = Micros::from_millis(5);
/// A server may have died with live values that were sent so long before it was last heard.
pub const UNCERTAIN_BEFORE_LOSS: Micros = Micros::from_millis(100);
/// How long a connection to a server that another one has named may take: that one can reach it, but maybe not this player.
pub const NAMED_SERVER_TIMEOUT: Micros = Micros::from_secs(1);
/// How long the first server that is asked after another was lost may take to answer, beyond two round trips.
pub const ANSWER_TIMEOUT_MIN: Micros = Micros::from_millis(100);
/// How many attempts to find a server are made without a wait.
pub const DISCOVERY_IMMEDIATE_ATTEMPTS: u32 = 2;
/// The first wait of server discovery; it doubles with each further attempt.
pub const DISCOVERY_BACKOFF_MIN: Micros = Micros::from_millis(4);
/// The maximum wait of server discovery.
pub const DISCOVERY_BACKOFF_MAX: Micros = Micros::from_millis(250);
/// A session that was up for this long resets the backoff of server discovery.
pub const DISCOVERY_STABLE_AFTER: Micros = Micros::from_millis(500);

const _: () = assert!(HOSTILE_SERVER_MEMORY_MAX == 768 * MIB);
const _: () = assert!(STANDBY_CONNECTIONS_MAX + DISCOVERY_CONNECTIONS_MAX < MAX_SERVERS);
const _: () = assert!(DISCOVERY_BACKOFF_MAX.0 <= FAILOVER_GRACE.0);
const _: () = assert!(PROPOSALS_IN_FLIGHT_MAX <= PROPOSALS_PENDING_MAX);
const _: () = assert!(QUEUED_EVENTS_LIVE_MAX < QUEUED_EVENTS_MAX);
const _: () = assert!(LIVE_BURST_BYTES_MAX as usize > 4 * MAX_DATAGRAM_BYTES);
const _: () = assert!(PROPOSAL_BURST_BYTES_MAX as usize > 2 * MAX_MUTATION_BYTES);
const _: () = assert!(1_000_000 / BATCH_INTERVAL_MIN.0 <= LIVE_DATAGRAMS_PER_SECOND_MAX as u64);
