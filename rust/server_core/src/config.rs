//! A server's configuration, and every limit that it enforces.

use std::sync::{Arc, OnceLock};

use synced_protocol::{
    id::mix,
    input::MAX_BATCH_FRAMES,
    limits::{
        MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES, MAX_LIVE_VALUE_BYTES, MAX_MUTATION_BYTES,
        MAX_PEER_FRAME_BYTES, MAX_PROPOSAL_BYTES_IN_FLIGHT, MAX_PROPOSAL_FRAMES_IN_FLIGHT,
        MAX_PROPOSALS_IN_FLIGHT, MAX_UNSUBSCRIBED_NODES, MAX_WORLD_BYTES,
    },
    live::MAX_UP_DATAGRAM_BYTES,
    message::{Game, ResumeToken},
    presence::RESUME_GRACE,
    price::CHANGE_BYTES_PER_SECOND,
    push::PushConfig,
    rate_limit::RateLimit,
    sketch::Epsilon,
    time::Micros,
    versions::Format,
};

/// How long a client may take from connecting to its first frame.
pub const HANDSHAKE_TIMEOUT: Micros = Micros::from_secs(5);
/// How long a player may be without a connection before it counts as absent, which is longer than a
/// failover. It is also the shortest time between two changes of the host.
pub const RECONNECTION_TIME: Micros = Micros::from_secs(1);
/// How long a player must be absent before a newcomer to a full public room takes its place.
pub const DISPLACEMENT_AFTER: Micros = Micros::from_secs(30);
/// The default maximum number of players.
pub const PLAYERS_MAX: u32 = 128;
/// The number of player slots that every network may use. Beyond this, a network must leave at
/// least as many slots free as it uses.
pub const NETWORK_PLAYERS_MIN: usize = 16;
/// The quota for the changes of all players of one network, in bytes. The burst allows loading a
/// level, and the rate suits receivers with slow connections.
pub const NETWORK_CHANGES: RateLimit = RateLimit::new(CHANGE_BYTES_PER_SECOND, 8 << 20);
/// The maximum size of all proposals that wait for [`NETWORK_PACE`], in bytes. One network may use
/// half of the free space; further proposals are rejected.
pub const PACED_BYTES_MAX: usize = 64 << 20;
/// The maximum number of frames per connection that wait for pacing. The protocol allows far fewer,
/// so a client that exceeds this is disconnected.
pub const WAITING_PROPOSALS_MAX: usize = 16 * MAX_PROPOSAL_FRAMES_IN_FLIGHT;
/// The same for a player's proposals that wait for a decision.
pub const UNDECIDED_PROPOSALS_MAX: usize = MAX_PROPOSALS_IN_FLIGHT + WAITING_PROPOSALS_MAX;
/// The maximum size of one player's undecided proposals, in bytes. Further proposals are rejected.
pub const UNDECIDED_BYTES_MAX: usize = MAX_PROPOSAL_BYTES_IN_FLIGHT;
/// The rate limit, in bytes, for forwarding the changes from one network. Changes beyond the burst
/// are queued, so that they do not delay other players' changes.
pub const NETWORK_PACE: RateLimit = RateLimit::new(CHANGE_BYTES_PER_SECOND, 256 << 10);
/// The quota for the live data of all players of one network, in bytes. It suffices for 30 players
/// with tracked hands.
pub const NETWORK_STREAMS: RateLimit = RateLimit::new(1 << 20, 128 << 10);
/// The quota for the messages of all players of one network, in bytes for each receiver. It exceeds
/// what a host may send.
pub const NETWORK_MESSAGES: RateLimit = RateLimit::new(5 << 20, 2 << 20);
/// The largest part of a player's budget that messages may take.
pub const MESSAGE_SHARE_MAX: f32 = 0.75;
/// How long messages can save up their part of a budget.
pub const MESSAGE_BURST_TIME: Micros = Micros::from_millis(100);
/// What messages can save up on the slowest link, in bytes.
pub const MESSAGE_BURST_BYTES_MIN: usize = 8 * 1024;
/// The number of rooms in which one network can use its whole quotas at the same time, per server.
pub const NETWORK_BUSY_ROOMS_MAX: u32 = 4;
/// The highest limit on new records that a token bucket can hold.
pub const NEW_RECORDS_PER_DAY_MAX: u32 = 20_000;
/// The work that one network may cause in all rooms of a server. A unit stands for about a
/// microsecond of the server's thread. Requests wait while the network is in debt. The same limit
/// applies to the measured time of its requests.
pub const NETWORK_WORK: RateLimit = RateLimit::new(200_000, 100_000);
/// The [work](NETWORK_WORK) of relaying one network's trackers and voices, in all rooms.
pub const NETWORK_PRESENCE_WORK: RateLimit = RateLimit::new(250_000, 40_000);
/// The [work](NETWORK_WORK) of relaying one network's messages and live values.
pub const NETWORK_DATA_WORK: RateLimit = RateLimit::new(200_000, 40_000);
/// The measured time for reading and relaying one network's datagrams, in microseconds. Further
/// datagrams are dropped. It is the sum of the two rates above, so it matters only if a price is
/// too low.
pub const NETWORK_DATAGRAM_TIME: RateLimit = RateLimit::new(
    NETWORK_PRESENCE_WORK.per_second + NETWORK_DATA_WORK.per_second,
    NETWORK_PRESENCE_WORK.burst + NETWORK_DATA_WORK.burst,
);
/// A network that owes this much [work](NETWORK_WORK) has its requests refused.
pub const WORK_DEBT_REFUSED: u32 = 1_000_000;
/// A network that owes this much [work](NETWORK_WORK) loses each connection that sends anything.
pub const WORK_DEBT_MAX: u32 = 2 * WORK_DEBT_REFUSED;
/// How long a hello waits for its network's debt to be paid. It is shorter than a client's timeout
/// for the handshake.
pub const HELLO_WAIT_MAX: Micros = Micros::from_secs(3);
/// The shortest time between two counts of a room's memory and disk space.
pub const TALLY_INTERVAL: Micros = Micros::from_millis(250);
/// The maximum number of live values that the players of a room stream at the same time. Further
/// values are not relayed.
pub const STREAMED_VALUES_MAX: usize = 1 << 17;
/// How far a datagram's send time may be ahead of session time.
pub const CLOCK_OFFSET_MAX: Micros = Micros::from_millis(500);
/// The maximum age of a touch at any latency, and how long the leader remembers one.
pub const TOUCH_AGE_MAX: Micros = Micros::from_secs(2);
/// The extra distance that a hand may move in any span of time, on top of the speed limit, in
/// meters. It allows for noise and quantization.
pub const MOVE_SLACK_M: f32 = 0.1;
/// The maximum size of the input batches that are stored for late joiners, in bytes.
pub const POSES_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The time window over which lost datagrams are counted.
pub const LOSS_WINDOW: Micros = Micros::from_secs(4);
/// A missing datagram counts as lost only after this time. Until then, it may just have been
/// reordered.
pub const REORDERING_MAX: Micros = Micros::from_millis(250);
/// Packet loss is not computed from fewer datagrams than this.
pub const LOSS_SAMPLES_MIN: u32 = 32;
/// How long a player's report of its packet loss stays valid.
pub const LOSS_REPORT_AGE_MAX: Micros = Micros::from_secs(3);
/// A client that exceeds a throttled rate by this factor is disconnected.
pub const FLOOD_FACTOR: u32 = 4;
/// The rate limit for leader queries, repeated hellos and reports of being away. A client that
/// exceeds it is disconnected.
pub const LEADER_QUERIES: RateLimit = RateLimit::new(20, 200);
/// The rate limit for resumes and returns per player. A connection that exceeds it is closed.
pub const RESUMES: RateLimit = RateLimit::new(2, 10);
/// The retry delay for a hello while the verifier is loading its keys, or its network is in debt.
pub const HELLO_RETRY: Micros = Micros::from_millis(50);
/// The maximum number of distinct refusals that are logged per minute.
pub const REFUSALS_LOGGED_MAX: usize = 32;
/// How long a player may take to notice its redirect, before its connection is closed instead.
pub const REDIRECT_DELAY_MAX: Micros = Micros::from_secs(1);
/// How long a server remembers that it redirected a client.
pub const RECENT_REDIRECTS_TIME: Micros = Micros::from_secs(10);
/// The maximum number of redirected clients that are remembered.
pub const RECENT_REDIRECTS_MAX: usize = 256;
/// How long a client waits for this server's log to reach the client's cursor.
pub const CATCH_UP_MAX: Micros = Micros::from_millis(50);
/// How long a join waits for what its player has seen in other rooms.
pub const JOIN_WAIT_MAX: Micros = Micros::from_secs(1);
/// How long the first players of a room wait for its game server. It is shorter than a client's
/// timeout for the handshake.
pub const GAME_SERVER_WAIT_MAX: Micros = Micros::from_secs(3);
/// The retry delay for a client whose cursor is ahead of this server's log.
pub const RETRY_WHEN_BEHIND: Micros = Micros::from_millis(100);
/// When a player resumes, this many of its latest proposals are checked for rejections by another
/// server. The number exceeds the largest burst that a client can send.
pub const SKIPPED_REJECTIONS_MAX: u64 = UNDECIDED_PROPOSALS_MAX as u64;
/// The maximum number of proposals that wait for the log.
pub const APPEND_QUEUE_MAX: usize = 1_024;
/// The maximum number of scenes that mods may have spawned in a room. Players can make a mod spawn,
/// which is not charged to their own quotas.
pub const MOD_SCENES_MAX: usize = 10_000;
/// The maximum [memory](synced_protocol::memory) of the proposals that wait for the log, in bytes.
pub const APPEND_QUEUE_MEMORY_BYTES_MAX: usize = 64 << 20;
/// The number of player records per part of a log snapshot.
pub const LEDGER_PART_PLAYERS: usize = 768;
/// The maximum [memory](synced_protocol::memory) of the live values that are stored for late
/// joiners, in bytes.
pub const LIVE_VALUES_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The target size of a join snapshot's parts, in bytes.
pub const SNAPSHOT_PART_BYTES: usize = 32 * 1024;
/// The time between two parts of a join snapshot. Other events are handled in between, so they wait
/// for at most one part.
pub const SNAPSHOT_PART_INTERVAL: Micros = Micros(500);
/// The number of players per room whose worlds are reconciled at once. Others get a snapshot.
pub const RECONCILIATIONS_MAX: usize = 16;
/// How long a client may take to send the cells of one request, before it gets a snapshot.
pub const SKETCH_TIMEOUT: Micros = Micros::from_secs(3);
/// How long a room keeps its sketch, and with it a key that players know.
pub const SKETCH_LIFETIME: Micros = Micros::from_secs(600);
/// The minimum cost of a frame with cells against a connection's rate limit, in bytes.
pub const SKETCH_FRAME_BYTES_MIN: usize = 1_024;
/// The time from a commit until players receive the digests of their views.
pub const AUDIT_INTERVAL: Micros = Micros::from_secs(10);
/// The time between two repairs of a player's world, once the rounds of a first one are used up.
pub const REPAIR_INTERVAL: Micros = Micros::from_secs(5);
/// How many bytes of a client's backlog are sent per turn, in addition to the bytes queued since
/// the previous turn. Clients with a backlog take turns.
pub const BACKLOG_TURN_BYTES: usize = SNAPSHOT_PART_BYTES;
/// The fixed cost of each frame in a turn, in bytes. It limits a turn to about 50 small frames.
pub const BACKLOG_FRAME_OVERHEAD_BYTES: usize = 512;
/// The time between two backlog turns, across all clients.
pub const BACKLOG_TURN_INTERVAL: Micros = Micros(100);
/// The target size of frames with live values and poses, in bytes.
pub const LIVE_CATCH_UP_FRAME_BYTES: usize = 32 * 1024;
/// The maximum number of values and poses that one call scans for changes.
pub const LIVE_CATCH_UP_SCAN_MAX: usize = 8_192;
/// A smaller log snapshot costs little more than a sketch, and needs fewer round trips.
pub const RECONCILED_BYTES_MIN: u64 = 4 * 1024;
/// The number of creator records per part of a log snapshot.
pub const CREATORS_PART_NODES: usize = 1_024;
/// The number of transaction records per part of a log snapshot. Each lists at most 128 nodes.
pub const INTENTS_PART_ITEMS: usize = 48;
/// The target size of a log snapshot's parts, in bytes. One part is encoded per wake-up.
pub const LOG_SNAPSHOT_PART_BYTES: usize = 16 * 1024;
/// The maximum time between two parts of a log snapshot.
pub const LOG_SNAPSHOT_PART_INTERVAL: Micros = Micros::from_millis(1);
/// The target size of log entries with final live values, in bytes.
pub const FINAL_VALUES_ENTRY_BYTES: usize = 32 * 1024;
/// The overhead of a proposal's frame, in bytes: its tag and sequence number.
pub const PROPOSAL_OVERHEAD_BYTES: usize = 10;
/// How often the levels of detail of the trackers that a player receives are chosen.
pub const DETAIL_PLAN_INTERVAL: Micros = Micros::from_millis(240);
/// The maximum number of one player's trackers that are sent at reduced levels of detail. Clients
/// have no more.
pub const REDUCED_TRACKERS_MAX: usize = 16;
/// The number of players up to which a room's datagrams never wait for others.
pub const UNPACED_PLAYERS_MAX: usize = 8;
/// Each further player lengthens the interval between the packets for one player by this time. That
/// limits a large room to about 25,000 packets per second, unless they are full.
pub const PACKET_INTERVAL_PER_PLAYER: Micros = Micros(40);
/// The longest interval that the size of a room causes. It leaves voice and trackers their 50 Hz.
pub const ROOM_PACKET_INTERVAL_MAX: Micros = Micros::from_millis(16);
/// A player's datagrams leave before the end of that interval if they have this many bytes.
pub const SENDER_QUEUE_BYTES_MAX: usize = 8 * 1024;
/// The default limit for the data that one player receives, in bytes per second. A headset on home
/// Wi-Fi carries these 8 Mbit/s like one video stream. Congestion control protects slower links.
pub const PLAYER_BANDWIDTH: u32 = 1_000_000;
/// The time over which a budget averages the rates of frames and of live data.
pub const BUDGET_AVERAGE_TIME: Micros = Micros::from_millis(250);
/// How long live data can save up its budget. A sender that waits longer loses the excess.
pub const BUDGET_BURST_TIME: Micros = Micros::from_millis(50);
/// The part of a budget that live data keeps, however many frames are sent.
pub const LIVE_SHARE_MIN: f32 = 0.125;
/// The most that one class of live data can save up, in bytes. Both fit into the transport's
/// buffer.
pub const BUDGET_BURST_BYTES_MAX: usize = 24 * 1024;
/// A server is overloaded if its thread is busy for this part of the time, in percent.
pub const OVERLOAD_PERCENT: u8 = 90;
/// The number of consecutive reports of overload after which budgets are lowered.
pub const OVERLOAD_REPORTS: u8 = 3;
/// Lowered budgets rise again while the thread is less busy than this, in percent.
pub const RELIEF_PERCENT: u8 = 80;
/// The budget that live data keeps on an overloaded server, in bytes per second.
pub const OVERLOAD_BANDWIDTH_MIN: u32 = 16_000;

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
    /// The game of the default room.
    pub game: Game,
    /// Further games and versions whose players may use rooms. All others are refused.
    pub other_games: Vec<Game>,
    /// The settings for rooms other than the default room.
    pub rooms: RoomsConfig,
    /// The maximum number of players per room, including disconnected ones who may still resume.
    pub players_max: u32,
    /// The player who presents this secret as a resume token becomes the host, and is granted
    /// [`Access::Server`](synced_protocol::mutation::Access::Server).
    pub host_token: Option<ResumeToken>,
    /// Once a hosting game has set this, new players from the internet must present it as their
    /// token.
    pub invitation_key: Arc<OnceLock<String>>,
    /// How a new world derives the identities of accounts. A stored one keeps its own way.
    pub accounts: Accounts,
    /// Whether other players wait until the one with the `host_token` has joined, so that they get
    /// higher ids and cannot take its player slot. Nobody joins after it has left.
    pub waits_for_host: bool,
    /// Whether the player with the host role has
    /// [`Access::Server`](synced_protocol::mutation::Access::Server), and is the authority of
    /// unowned nodes. It applies to players who join from now on.
    pub host_rights: bool,
    /// Whether clients on the server's own machine have no quotas, and create rooms as an operator.
    pub trusts_localhost: bool,
    /// Whether [`Server::poll_feed`](crate::Server::poll_feed) reports all rooms from the start.
    pub watches_all_rooms: bool,
    /// The games whose rooms have a game server as their host.
    pub game_servers: Vec<(Game, GameServerMode)>,
    /// The names of the games whose reports include the reported player's voice.
    pub voice_in_reports: Vec<String>,
    /// The Unix time at which the driver's clock was zero.
    pub epoch_offset: Micros,
    /// How long a client may take from connecting to its first frame.
    pub handshake_timeout: Micros,
    /// How long a disconnected player stays in the world.
    pub resume_grace: Micros,
    /// When live values are sent to players. Players refresh their own values at least as often.
    pub push: PushConfig,
    /// The accepted probability that a difference between replicas goes unnoticed in one round.
    pub epsilon: Epsilon,
    /// The size from which a follower reconciles with a snapshot, in bytes.
    pub reconciled_bytes_min: u64,
    /// How far a datagram's send time may be ahead of session time.
    pub clock_offset_max: Micros,
    /// The limits that an operator may want to change.
    pub limits: Limits,
    /// The format that the store has recorded. The server writes it until an upgrade is finalized.
    pub format: Format,
    /// The newest format that the server reads. A simulation lowers it to act as an older release.
    pub newest_format: Format,
}

/// How identities are derived from accounts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Accounts {
    /// With the server's secret.
    Keyed,
    /// With a secret that outlasts the world.
    KeyedBy([u8; 32]),
    /// Without a secret, as the service has done so far.
    Unkeyed,
}

impl std::fmt::Debug for Accounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Accounts")
    }
}

impl ServerConfig {
    /// The default configuration.
    #[must_use]
    pub fn new(game: Game) -> Self {
        Self {
            game,
            other_games: Vec::new(),
            rooms: RoomsConfig::DEFAULT,
            players_max: PLAYERS_MAX,
            host_token: None,
            invitation_key: Arc::default(),
            accounts: Accounts::Keyed,
            waits_for_host: false,
            host_rights: false,
            trusts_localhost: true,
            watches_all_rooms: false,
            game_servers: Vec::new(),
            voice_in_reports: Vec::new(),
            epoch_offset: Micros::ZERO,
            handshake_timeout: HANDSHAKE_TIMEOUT,
            resume_grace: RESUME_GRACE,
            push: PushConfig::SERVER,
            epsilon: Epsilon::DEFAULT,
            reconciled_bytes_min: RECONCILED_BYTES_MIN,
            clock_offset_max: CLOCK_OFFSET_MAX,
            limits: Limits::DEFAULT,
            format: Format::NEWEST,
            newest_format: Format::NEWEST,
        }
    }

    /// A hosting game has no operator, so it takes no reports and records nothing for them.
    pub(crate) const fn takes_reports(&self) -> bool {
        self.host_token.is_none()
    }

    /// Returns `None` if the rooms of a game have no game server.
    #[must_use]
    pub fn game_server_mode(&self, game: &Game) -> Option<GameServerMode> {
        let mut modes = self.game_servers.iter();
        modes.find_map(|(other, mode)| (other == game).then_some(*mode))
    }

    /// Returns all games that the server carries, that of the default room first.
    pub fn games(&self) -> impl Iterator<Item = &Game> {
        std::iter::once(&self.game).chain(&self.other_games)
    }

    /// Whether the server has the configuration, and thus the rules, of a game in this version.
    pub(crate) fn carries(&self, game: &Game) -> bool {
        self.games().any(|carried| carried == game)
    }

    /// Returns a hash of the carried games, in which only the first one's position matters.
    pub(crate) fn games_digest(&self) -> u64 {
        let others = self.other_games.iter().map(|game| game.id().0);
        others.fold(mix(self.game.id().0), u64::wrapping_add)
    }
}

/// Who starts the game servers of a game.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GameServerMode {
    /// The driver, as [`Server::game_server_demands`](crate::Server::game_server_demands) says.
    Supervised,
    /// An operator or an orchestrator.
    External,
}

/// The settings for rooms. All servers of a cluster should have the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RoomsConfig {
    /// Whether players can create, list and join rooms other than the default room.
    pub is_enabled: bool,
    /// The number of servers that hold a room, if the cluster has that many. A room's creator may
    /// choose fewer.
    pub replicas: u8,
    /// The maximum number of rooms in the cluster, loaded or not.
    pub rooms_max: u32,
    /// The maximum number of rooms that were created by one account or, without accounts, from one
    /// address.
    pub rooms_per_creator_max: u32,
    /// Whether a player without an account can create a persistent room.
    pub allows_anonymous_persistent: bool,
    /// How long a room that is not persistent stays open without players.
    pub close_after: Micros,
    /// How long a persistent room stays in memory without players.
    pub unload_after: Micros,
    /// How long a persistent room is kept without a visit. `None` keeps it until it is closed.
    pub expire_after: Option<Micros>,
    /// How long a player's record is kept without that player. `None` keeps it until it is erased.
    pub expire_records_after: Option<Micros>,
    /// The number of records that the players of one address can create at once, and again per day.
    /// It is at most [`NEW_RECORDS_PER_DAY_MAX`].
    pub new_records_per_day: u32,
    /// How long a server may be down before other servers take its replicas.
    pub replace_after: Micros,
    /// The protocol for transactions between rooms. All servers must have the same.
    pub commit_protocol: CommitProtocol,
}

/// The protocol that decides transactions between rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommitProtocol {
    /// A transaction is committed as soon as each room's intent has its quorum.
    Parallel,
    /// A transaction is committed once the coordinator has logged that after all votes. This exists
    /// only as the baseline for measurements.
    TwoPhase,
}

impl RoomsConfig {
    /// The default settings.
    pub const DEFAULT: Self = Self {
        is_enabled: true,
        replicas: 5,
        rooms_max: 50_000,
        rooms_per_creator_max: 32,
        allows_anonymous_persistent: false,
        close_after: Micros::from_secs(60),
        unload_after: Micros::from_secs(60),
        expire_after: None,
        expire_records_after: None,
        new_records_per_day: 200,
        replace_after: Micros::from_secs(30),
        commit_protocol: CommitProtocol::Parallel,
    };
}

/// The limits of each connection, of the resume buffer and of the whole server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The rate limit for proposals per connection. Excess proposals are rejected, and at
    /// [`FLOOD_FACTOR`] times the rate the client is disconnected.
    pub proposals: RateLimit,
    /// The rate limit for `Interest` messages per connection. A client that exceeds it is
    /// disconnected.
    pub interests: RateLimit,
    /// The limits for tracked input. Input that exceeds them is not relayed.
    pub input: InputLimits,
    /// The rate limit for datagrams per connection. Excess datagrams are dropped, and at
    /// [`FLOOD_FACTOR`] times the rate the client is disconnected.
    pub datagrams: RateLimit,
    /// The rate limit for the bytes received per connection, in frames and datagrams. A client that
    /// exceeds it is disconnected.
    pub bytes: RateLimit,
    /// The rate limit for sending a snapshot to one client, in bytes. Unsent parts wait in the
    /// client's backlog.
    pub snapshot_bytes: RateLimit,
    /// The maximum size of one client's backlog in bytes, including an overhead per frame. A client
    /// that exceeds it is disconnected.
    pub backlog_bytes_max: usize,
    /// The limit for the data that one player receives, in bytes per second with all headers. Live
    /// data loses detail to stay within it. Confirmed changes are sent even if they exceed it.
    pub player_bandwidth: u32,
    /// The maximum number of frames in the resume buffer.
    pub resume_frames_max: usize,
    /// The maximum size of the resume buffer, in bytes.
    pub resume_bytes_max: usize,
    /// The memory for all rooms, in bytes. Worlds may use half of it, and one network's 1/32.
    pub memory_bytes_max: u64,
    /// The disk space for all worlds, in bytes. One network may use 1/32 of it.
    pub disk_bytes_max: u64,
}

impl Limits {
    /// The default limits, which normal play does not reach.
    pub const DEFAULT: Self = Self {
        proposals: RateLimit::new(1_000, 700),
        interests: RateLimit::new(1_000, 10_000),
        input: InputLimits::DEFAULT,
        datagrams: RateLimit::new(1_100, 200),
        bytes: RateLimit::new(4 << 20, 8 << 20),
        snapshot_bytes: RateLimit::new(1 << 20, 2 << 20),
        backlog_bytes_max: 2 * MAX_WORLD_BYTES,
        player_bandwidth: PLAYER_BANDWIDTH,
        resume_frames_max: 16_384,
        resume_bytes_max: 8 << 20,
        memory_bytes_max: 2 << 30,
        disk_bytes_max: 8 << 30,
    };
}

/// The limits for the input of a tracked node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InputLimits {
    /// The maximum speed in meters per second, both as reported and as computed from consecutive
    /// samples. Marked jumps are exempt.
    pub speed_mps_max: u32,
    /// The maximum angular speed, in radians per second.
    pub angular_speed_radps_max: u32,
    /// The maximum distance from the origin, in meters.
    pub area_m_max: u32,
    /// The maximum age of a sample.
    pub age_max: Micros,
    /// The rate of new samples per node. Redundant copies of a sample do not count.
    pub samples: RateLimit,
}

impl InputLimits {
    /// The default limits, well beyond any real hand. The maximum age equals the idle timeout of a
    /// connection.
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
