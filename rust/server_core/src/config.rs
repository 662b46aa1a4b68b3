//! A server's configuration, and every limit that it enforces.

use synced_protocol::{
    input::MAX_BATCH_FRAMES,
    limits::{
        MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_LIVE_VALUE_BYTES, MAX_MUTATION_BYTES,
        MAX_PEER_FRAME_BYTES, MAX_PROPOSALS_IN_FLIGHT, MAX_UNSUBSCRIBED_NODES, MAX_WORLD_BYTES,
    },
    live::MAX_UP_DATAGRAM_BYTES,
    message::{Game, ResumeToken},
    time::Micros,
};

use crate::rate_limit::RateLimit;

/// How long a client may take from connecting to its first frame.
pub const HANDSHAKE_TIMEOUT: Micros = Micros::from_secs(5);
/// How long a disconnected player stays in the world, unless configured otherwise.
pub const RESUME_GRACE: Micros = Micros::from_secs(10);
/// The most players, unless configured otherwise.
pub const PLAYERS_MAX: u32 = 128;
/// So many players each network address may have; more only if it leaves as many seats to all others.
pub const NETWORK_PLAYERS_MIN: usize = 16;
/// What all players of one network address may change, in bytes: a level that loads, and then what reaches also those with a slow
/// connection.
pub const NETWORK_CHANGES: RateLimit = RateLimit::new(512 << 10, 8 << 20);
/// A shorter step of a transaction counts as so many bytes of both, since everybody has to do it.
pub const STEP_BYTES_MIN: usize = 256;
/// This many bytes of a transaction's [memory](synced_protocol::memory) count as at least one byte
/// of [`NETWORK_CHANGES`] and [`NETWORK_PACE`], since every player has to decode and queue it.
pub const MEMORY_PER_CHANGE_BYTE: usize = 8;
/// The most bytes of proposals that wait for [`NETWORK_PACE`], over all networks. A network gets at
/// most half of what the others leave; further proposals are rejected.
pub const PACED_BYTES_MAX: usize = 64 << 20;
/// The most proposals of one connection that wait for [`NETWORK_PACE`], and the most that wait for
/// a decision. A client with more is disconnected: the protocol allows far fewer.
pub const WAITING_PROPOSALS_MAX: usize = 16 * MAX_PROPOSALS_IN_FLIGHT;
/// The most bytes of one player's proposals that wait for a decision. Further ones are rejected.
pub const UNDECIDED_BYTES_MAX: usize =
    MAX_PROPOSALS_IN_FLIGHT * (MAX_MUTATION_BYTES + PROPOSAL_OVERHEAD_BYTES);
/// How fast the changes of one network address reach the others, in bytes: the first moment of a
/// level at once, the rest without delaying what they do themselves.
pub const NETWORK_PACE: RateLimit = RateLimit::new(512 << 10, 256 << 10);
/// What all players of one network address may stream, in bytes: sixteen players with their hands.
pub const NETWORK_STREAMS: RateLimit = RateLimit::new(1 << 20, 128 << 10);
/// A shorter datagram counts as so many bytes of it, since it costs no less.
pub const NETWORK_STREAMS_DATAGRAM_BYTES_MIN: usize = 200;
/// For how many network addresses this is counted before those that are idle are forgotten.
pub const NETWORKS_COUNTED_MIN: usize = 64;
/// The longest time between two refreshes of every live value, unless configured otherwise.
pub const GLOBAL_DATA_UPDATE_INTERVAL: Micros = Micros::from_secs(1);
/// How far ahead of session time a player's datagram may claim to have been sent.
pub const CLOCK_OFFSET_MAX: Micros = Micros::from_millis(500);
/// How much further than its top speed allows a hand may move between two samples, in metres: for noise and quantization.
/// Clients do not show a shorter step as a jump either.
pub const MOVE_SLACK_M: f32 = 0.1;
/// After this long without samples a hand may be anywhere: no client interpolates over such a gap.
pub const MOVE_JUDGED_MAX: Micros = Micros::from_secs(1);
/// The most bytes of input batches that are stored for players who join later.
pub const POSES_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The time window over which lost datagrams are counted.
pub const LOSS_WINDOW: Micros = Micros::from_secs(4);
/// A datagram that is missing counts as lost only after this time; before, it may just be reordered.
pub const REORDERING_MAX: Micros = Micros::from_millis(250);
/// Packet loss is not computed from fewer datagrams than this.
pub const LOSS_SAMPLES_MIN: u32 = 32;
/// How long a player's report of its packet loss stays valid.
pub const LOSS_REPORT_AGE_MAX: Micros = Micros::from_secs(3);
/// A client that exceeds a throttled rate by this factor is disconnected.
pub const FLOOD_FACTOR: u32 = 4;
/// How often a client may ask who leads, or send another hello after a redirect. Beyond that it is disconnected.
pub const LEADER_QUERIES: RateLimit = RateLimit::new(20, 200);
/// How often a player may reconnect, over all of its connections. Beyond that the connection is closed.
pub const RESUMES: RateLimit = RateLimit::new(2, 10);
/// After this time a signed token is checked again that could not be decided, since keys were being read.
pub const TOKEN_RETRY: Micros = Micros::from_millis(50);
/// The maximum number of distinct refusals that are logged per minute.
pub const REFUSALS_LOGGED_MAX: usize = 32;
/// How long a server remembers that it has sent a client to another one.
pub const RECENT_REDIRECTS_TIME: Micros = Micros::from_secs(10);
/// How many such clients it remembers.
pub const RECENT_REDIRECTS_MAX: usize = 256;
/// How long a client that has seen more of the log than this server waits for it to catch up.
pub const CATCH_UP_MAX: Micros = Micros::from_millis(50);
/// After this long such a client may retry.
pub const RETRY_WHEN_BEHIND: Micros = Micros::from_millis(100);
/// A returning player is told which of its last so many proposals another server rejected: as many as a client can send in one
/// burst before it is disconnected, and some more.
pub const SKIPPED_REJECTIONS_MAX: u64 = 4_096;
/// The most proposals that wait for the log.
pub const APPEND_QUEUE_MAX: usize = 1_024;
/// The most [memory](synced_protocol::memory) of the proposals that wait for the log, in bytes.
pub const APPEND_QUEUE_MEMORY_BYTES_MAX: usize = 64 << 20;
/// Players per ledger part of a log snapshot.
pub const LEDGER_PART_PLAYERS: usize = 768;
/// The most [memory](synced_protocol::memory) of the live values that are stored for players who
/// join later, in bytes.
pub const LIVE_VALUES_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The target size of a join snapshot's parts, in bytes.
pub const SNAPSHOT_PART_BYTES: usize = 32 * 1024;
/// The time between two parts of a join snapshot, so that other events wait for one part at most.
pub const SNAPSHOT_PART_INTERVAL: Micros = Micros(500);
/// How many bytes of a client's backlog are sent in one turn, in addition to as many as were queued since the last one.
pub const BACKLOG_TURN_BYTES: usize = SNAPSHOT_PART_BYTES;
/// What each frame counts in addition to its own bytes: some fifty small ones make a turn.
pub const BACKLOG_FRAME_OVERHEAD_BYTES: usize = 512;
/// The time between two turns, whichever clients they belong to.
pub const BACKLOG_TURN_INTERVAL: Micros = Micros(100);
/// The target size of frames with live values and poses, in bytes.
pub const LIVE_CATCH_UP_FRAME_BYTES: usize = 32 * 1024;
/// The most values and poses that are scanned at once for changes to send.
pub const LIVE_CATCH_UP_SCAN_MAX: usize = 8_192;
/// Nodes in a part of a log snapshot that says who has spawned them.
pub const CREATORS_PART_NODES: usize = 1_024;
/// The target size of a log snapshot's parts, in bytes: one of them is encoded at a time.
pub const LOG_SNAPSHOT_PART_BYTES: usize = 16 * 1024;
/// The longest time between two of them.
pub const LOG_SNAPSHOT_PART_INTERVAL: Micros = Micros::from_millis(1);
/// The target size of log entries with final live values, in bytes.
pub const FINAL_VALUES_ENTRY_BYTES: usize = 32 * 1024;
/// The bytes of a proposal's frame in addition to its transaction: tag and sequence number.
pub const PROPOSAL_OVERHEAD_BYTES: usize = 10;
/// From this many players on, relayed datagrams are sent in batches.
pub const RELAY_BATCH_PLAYERS_MIN: usize = 9;
/// The length of a relay batch per player: at most 25,000 packets a second are sent, as long as a batch fits into one packet
/// per player.
pub const RELAY_BATCH_TIME_PER_PLAYER: Micros = Micros(40);
/// A batch is sent early when it holds this many bytes: about half of what the transport accepts at once.
pub const RELAY_BATCH_BYTES_MAX: usize = 8 * 1024;

const _: () = assert!(SNAPSHOT_PART_BYTES <= MAX_FRAME_BYTES);
const _: () = assert!(FINAL_VALUES_ENTRY_BYTES <= MAX_FRAME_BYTES);
const _: () = assert!(MAX_LIVE_VALUE_BYTES + 128 <= FINAL_VALUES_ENTRY_BYTES);
const _: () =
    assert!((FLOOD_FACTOR * Limits::DEFAULT.proposals.burst) as u64 <= SKIPPED_REJECTIONS_MAX);
const _: () = assert!(LIVE_CATCH_UP_FRAME_BYTES <= MAX_FRAME_BYTES);
const _: () = assert!(LIVE_CATCH_UP_FRAME_BYTES <= MAX_PEER_FRAME_BYTES);
const _: () = assert!(LEDGER_PART_PLAYERS * 84 + 64 <= MAX_FRAME_BYTES);
const _: () = assert!(CREATORS_PART_NODES * 18 + 64 <= MAX_FRAME_BYTES);
const _: () = assert!(MAX_MUTATION_BYTES + PROPOSAL_OVERHEAD_BYTES <= MAX_FRAME_BYTES);

/// A server's configuration.
#[derive(Debug, Clone)]
pub struct ServerConfig {
    /// The game; players of another game are refused.
    pub game: Game,
    /// The most players, including disconnected ones who may still come back.
    pub players_max: u32,
    /// The player who joins with this secret as its resume token hosts the session:
    /// [`Access::Server`](synced_protocol::mutation::Access::Server) in a policy includes that player.
    pub host_token: Option<ResumeToken>,
    /// Session time less local time: the Unix time at which the driver's clock was zero.
    pub epoch_offset: Micros,
    /// How long a client may take from connecting to its first frame.
    pub handshake_timeout: Micros,
    /// How long a disconnected player stays in the world.
    pub resume_grace: Micros,
    /// Clients resend every live value after this time at the latest; the welcome message tells them.
    pub global_data_update_interval: Micros,
    /// How far ahead of session time a player's datagram may claim to have been sent.
    pub clock_offset_max: Micros,
    /// The limits that an operator may want to change.
    pub limits: Limits,
}

impl ServerConfig {
    /// The default configuration.
    #[must_use]
    pub const fn new(game: Game) -> Self {
        Self {
            game,
            players_max: PLAYERS_MAX,
            host_token: None,
            epoch_offset: Micros::ZERO,
            handshake_timeout: HANDSHAKE_TIMEOUT,
            resume_grace: RESUME_GRACE,
            global_data_update_interval: GLOBAL_DATA_UPDATE_INTERVAL,
            clock_offset_max: CLOCK_OFFSET_MAX,
            limits: Limits::DEFAULT,
        }
    }
}

/// Limits of one connection, and of what is stored for all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Proposals per connection. More are rejected; at [`FLOOD_FACTOR`] times the rate the client is disconnected.
    pub proposals: RateLimit,
    /// Interest messages per connection. At a higher rate the client is disconnected.
    pub interests: RateLimit,
    /// Bounds of tracked input. Input outside of them is not relayed.
    pub input: InputLimits,
    /// Datagrams per connection. More are dropped; at [`FLOOD_FACTOR`] times the rate the client is disconnected.
    pub datagrams: RateLimit,
    /// Bytes of frames and datagrams per connection. At a higher rate the client is disconnected.
    pub bytes: RateLimit,
    /// Bytes of a snapshot to one client. The rest waits in its backlog.
    pub snapshot_bytes: RateLimit,
    /// The most bytes in one client's backlog, with an overhead for each frame. Beyond that it is
    /// disconnected.
    pub backlog_bytes_max: usize,
    /// The most frames in the resume buffer.
    pub resume_frames_max: usize,
    /// The most bytes in the resume buffer.
    pub resume_bytes_max: usize,
}

impl Limits {
    /// Generous for play, tight for abuse.
    pub const DEFAULT: Self = Self {
        proposals: RateLimit::new(1_000, 700),
        interests: RateLimit::new(1_000, 10_000),
        input: InputLimits::DEFAULT,
        datagrams: RateLimit::new(1_100, 200),
        bytes: RateLimit::new(4 << 20, 8 << 20),
        snapshot_bytes: RateLimit::new(1 << 20, 2 << 20),
        backlog_bytes_max: 2 * MAX_WORLD_BYTES,
        resume_frames_max: 16_384,
        resume_bytes_max: 8 << 20,
    };
}

/// Bounds of a tracked node's input: beyond any hand, within any room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InputLimits {
    /// The highest speed, in metres a second, both as reported and as computed from one sample to the next; marked jumps are
    /// exempt.
    pub speed_mps_max: u32,
    /// The highest angular speed, in radians a second.
    pub angular_speed_radps_max: u32,
    /// The greatest distance from the origin of the coordinate space, in metres.
    pub area_m_max: u32,
    /// The greatest age of a sample.
    pub age_max: Micros,
    /// New samples of one node; samples repeated against packet loss do not count.
    pub samples: RateLimit,
}

impl InputLimits {
    /// Twice a fast pitcher's arm, three turns of a wrist in a fifth of a second, ten kilometres, the idle timeout of a
    /// connection, and 1 kHz plus a half.
    pub const DEFAULT: Self = Self {
        speed_mps_max: 50,
        angular_speed_radps_max: 100,
        area_m_max: 10_000,
        age_max: Micros::from_secs(3),
        samples: RateLimit::new(1_500, 1_000),
    };
}

impl Default for InputLimits {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::DEFAULT
    }
}

const _: () = assert!(Limits::DEFAULT.snapshot_bytes.burst as usize >= MAX_FRAME_BYTES);
const _: () = assert!(InputLimits::DEFAULT.samples.per_second > 1_000);
const _: () = assert!(InputLimits::DEFAULT.samples.burst as usize >= MAX_BATCH_FRAMES);
const _: () = assert!(MAX_UP_DATAGRAM_BYTES < POSES_BYTES_MAX);
const _: () = assert!(Limits::DEFAULT.interests.burst as usize > 2 * MAX_UNSUBSCRIBED_NODES);
const _: () = assert!(Limits::DEFAULT.bytes.burst as usize >= MAX_FRAME_BYTES);
const _: () = assert!(
    Limits::DEFAULT.bytes.per_second as usize
        > Limits::DEFAULT.datagrams.per_second as usize * MAX_DATAGRAM_BYTES
);
