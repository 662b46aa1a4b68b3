//! The limits of the protocol. Compile-time assertions check that they are consistent.

use crate::{time::Micros, versions::Format};

/// The maximum UDP payload size, in bytes. This corresponds to an IPv4 packet of 1228 bytes.
pub const MAX_UDP_PAYLOAD_BYTES: usize = 1200;
/// The maximum datagram size, in bytes. It fits in [`MAX_UDP_PAYLOAD_BYTES`] together with QUIC's
/// framing, even with 0-RTT, and leaves 40 bytes for an acknowledgment.
pub const MAX_DATAGRAM_BYTES: usize = 1110;
/// The bytes that IPv4, UDP and QUIC add to the contents of a packet to a player.
pub const PACKET_OVERHEAD_BYTES: usize = 47;
/// The maximum size of a frame on a reliable stream, in bytes, excluding its length prefix.
pub const MAX_FRAME_BYTES: usize = 256 * 1024;
/// The size to which a frame is filled with several items, in bytes. Every format allows it.
pub const PART_BYTES: usize = 64 * 1024;
/// The maximum size of a frame between two servers, in bytes. It is large enough for any log entry.
pub const MAX_PEER_FRAME_BYTES: usize = 512 * 1024;
/// The maximum number of servers in a cluster, including servers that are being added or removed.
pub const MAX_SERVERS: usize = 64;
/// The maximum number of voters in one Raft group.
pub const MAX_VOTERS: usize = 15;
/// The maximum length of a room's name or password, in UTF-8 bytes.
pub const MAX_ROOM_NAME_BYTES: usize = 64;
/// The maximum length of a region's name, in UTF-8 bytes.
pub const MAX_REGION_BYTES: usize = 16;
/// The maximum number of custom properties per room.
pub const MAX_ROOM_PROPERTIES: usize = 16;
/// The maximum size of a room's custom properties with their names, in bytes.
pub const MAX_ROOM_PROPERTY_BYTES: usize = 512;
/// The maximum number of rooms in a list. A list fits in one frame.
pub const MAX_LISTED_ROOMS: usize = 80;
/// The maximum encoded size of a mutation, in bytes. A transaction counts as one mutation.
pub const MAX_MUTATION_BYTES: usize = 224 * 1024;
/// The maximum encoded size of a value, in bytes.
pub const MAX_VALUE_BYTES: usize = 128 * 1024;
/// The minimum encoded size of a value that is the base or the result of an
/// [edit](crate::edit), in bytes.
pub const MIN_EDITED_VALUE_BYTES: usize = 64;
/// The maximum number of values that a connection keeps as bases for its client's edits.
pub const MAX_EDIT_BASES: usize = 128;
/// The maximum total encoded size of those values, in bytes.
pub const MAX_EDIT_BASE_BYTES: usize = 256 * 1024;
/// The maximum encoded size of a live value in a datagram, in bytes.
pub const MAX_LIVE_VALUE_BYTES: usize = 512;
/// The maximum nesting of arrays and dictionaries in a value.
pub const MAX_VALUE_DEPTH: usize = 8;
/// The maximum number of properties per node.
pub const MAX_PROPERTIES: usize = 64;
/// The maximum number of [dormant values](crate::dormant) per node. They count toward its size.
pub const MAX_DORMANT_VALUES: usize = 256;
/// The maximum [size](crate::scene_file::LevelName::bytes) of the names of a world's levels.
/// Players without the server's rights can fill half of it.
pub const MAX_LEVEL_NAMES_BYTES: usize = 48 * 1024;
/// The maximum length of a node path, property path, scene path, method name or player name, in
/// UTF-8 bytes.
pub const MAX_NAME_BYTES: usize = 256;
/// The maximum length of a game name or version, in UTF-8 bytes.
pub const MAX_GAME_BYTES: usize = 64;
/// The maximum length of a rejection [reason](crate::short_text::Reason) from the game's rules, in
/// bytes.
pub const MAX_REASON_BYTES: usize = 95;
/// The maximum length of an operator's reason for a kick or a ban, in characters.
pub const MAX_OPERATOR_REASON_CHARS: usize = 1_000;
/// The maximum length of a player's signed token, in bytes.
pub const MAX_TOKEN_BYTES: usize = 8 * 1024;
/// The maximum number of roles per player.
pub const MAX_ROLES: usize = 16;
/// The maximum length of a [role](crate::short_text::Role) name, in UTF-8 bytes.
pub const MAX_ROLE_BYTES: usize = 31;
/// The maximum number of mutations in a transaction. The same limit applies to its guards.
pub const MAX_TRANSACTION_STEPS: usize = 128;
/// The maximum number of rooms in a transaction, including the player's own.
pub const MAX_TRANSACTION_ROOMS: usize = 8;
/// The maximum number of locks that a transaction between rooms takes in one room.
pub const MAX_TRANSACTION_LOCKS: usize = 1_024;
/// The time that the rooms of a transaction have to vote.
pub const TRANSACTION_TIME_MAX: Micros = Micros::from_secs(3);
/// How long a proposal waits for locked nodes. It outlasts a transaction that misses its deadline.
pub const LOCK_WAIT_MAX: Micros = Micros::from_secs(4);
/// How long a room keeps a player slot and transferred nodes for a player who changes rooms.
pub const RESERVATION_TIME: Micros = Micros::from_secs(10);
/// The maximum number of undecided proposals per client. The client resends them after resuming.
pub const MAX_PROPOSALS_IN_FLIGHT: usize = 8_192;
/// The maximum number of frames with those proposals. A [bundle](crate::bundle) is one frame.
pub const MAX_PROPOSAL_FRAMES_IN_FLIGHT: usize = 256;
/// The maximum total size of those frames, in bytes.
pub const MAX_PROPOSAL_BYTES_IN_FLIGHT: usize = 8 * 1024 * 1024;
/// The maximum size of a reliable [message](crate::messaging), in bytes.
pub const MAX_MESSAGE_BYTES: usize = 4 * 1024 * 1024;
/// The maximum size of an unreliable message, in bytes.
pub const MAX_UNRELIABLE_MESSAGE_BYTES: usize = 256 * 1024;
/// The maximum number of arguments in a call.
pub const MAX_CALL_ARGUMENTS: usize = 16;
/// The maximum encoded size of a node with all its names and values, in bytes. A node must fit in
/// one snapshot frame.
pub const MAX_NODE_BYTES: usize = 240 * 1024;
/// The maximum total size of all nodes in a world, in bytes.
pub const MAX_WORLD_BYTES: usize = 24 * 1024 * 1024;
/// The maximum [memory](crate::memory) cost of a value, in bytes.
pub const MAX_VALUE_MEMORY_BYTES: usize = 4 * 1024 * 1024;
/// The maximum [memory](crate::memory) cost of a live value, in bytes.
pub const MAX_LIVE_VALUE_MEMORY_BYTES: usize = 16 * 1024;
/// The maximum [memory](crate::memory) cost of a transaction, in bytes.
pub const MAX_MUTATION_MEMORY_BYTES: usize = 5 * 1024 * 1024;
/// The maximum [memory](crate::memory) cost of the values and lists in a frame, in bytes. Decoding
/// stops as soon as the limit is exceeded.
pub const MAX_MESSAGE_MEMORY_BYTES: usize = 8 * 1024 * 1024;
/// The maximum [memory](crate::memory) cost of a node with all its names and values, in bytes.
pub const MAX_NODE_MEMORY_BYTES: usize = 5 * 1024 * 1024;
/// The maximum [memory](crate::memory) cost of all nodes in a world, in bytes.
pub const MAX_WORLD_MEMORY_BYTES: usize = 96 * 1024 * 1024;
/// The maximum number of players in a world.
pub const MAX_PLAYERS: usize = 10_000;
/// The maximum number of nodes in a world, including tombstones of despawned authored nodes.
/// The limits on a world's size leave room for 100,000 nodes with two small properties each.
pub const MAX_NODES: usize = 102_400;
/// The maximum number of nodes that a player can unsubscribe from. Live data of any further nodes
/// is still relayed.
pub const MAX_UNSUBSCRIBED_NODES: usize = 4_096;
/// The maximum number of players for whom one node is made visible individually.
pub const MAX_LISTED_PLAYERS: usize = 256;
/// How many times a spawner's limit per player a site may use beyond those of its present players.
/// It covers the scenes of players who have left, and those that have arrived from other rooms.
pub const SPAWN_LIMITS_OF_ABSENT_PLAYERS: usize = 32;
/// The maximum number of positions from which a player looks.
pub const MAX_OBSERVERS: usize = 4;
/// The maximum magnitude of a coordinate of an observer or a location, in meters.
pub const MAX_COORDINATE_M: f32 = 1e7;
/// The maximum number of cells of a [sketch](crate::sketch).
pub const MAX_SKETCH_CELLS: usize = 32_768;
/// The maximum depth of the tree.
pub const MAX_TREE_DEPTH: usize = 64;
/// The maximum number of nodes that a transaction may touch indirectly, such as descendants. This
/// is also the burst size of each player's rate limit on touched nodes.
pub const MAX_TOUCHED_NODES: usize = MAX_NODES;
/// The number of touched nodes in a burst that each player is guaranteed, regardless of other
/// players' activity.
pub const GRANTED_TOUCHED_NODES: usize = 4_096;
/// The burst of touched nodes that all players share, in addition to each player's guaranteed
/// amount.
pub const SHARED_TOUCHED_NODES: usize = 2 * MAX_NODES;
/// The rate at which a player's leaky bucket of touched nodes drains.
pub const TOUCHED_NODES_PER_SECOND: u64 = 2_000;
/// The rate at which the shared leaky bucket drains.
pub const SHARED_TOUCHED_NODES_PER_SECOND: u64 = 40_000;

/// A size, encoded and in [memory](crate::memory), in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// The encoded size.
    pub bytes: usize,
    /// The memory cost.
    pub memory_bytes: usize,
}

impl Size {
    const fn new(bytes: usize, memory_bytes: usize) -> Self {
        Self {
            bytes,
            memory_bytes,
        }
    }

    /// Whether something of these sizes is at most as large.
    #[must_use]
    pub const fn holds(self, bytes: usize, memory_bytes: usize) -> bool {
        bytes <= self.bytes && memory_bytes <= self.memory_bytes
    }
}

/// The largest sizes that the servers of a format can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sizes {
    /// That of a value.
    pub value: Size,
    /// That of a transaction.
    pub mutation: Size,
    /// That of a node with all its names and values.
    pub node: Size,
}

impl Sizes {
    /// Those of the formats before 24.
    pub const SMALL: Self = Self {
        value: Size::new(16 << 10, 512 << 10),
        mutation: Size::new(32 << 10, 1 << 20),
        node: Size::new(48 << 10, 1 << 20),
    };
    const LARGE: Self = Self {
        value: Size::new(MAX_VALUE_BYTES, MAX_VALUE_MEMORY_BYTES),
        mutation: Size::new(MAX_MUTATION_BYTES, MAX_MUTATION_MEMORY_BYTES),
        node: Size::new(MAX_NODE_BYTES, MAX_NODE_MEMORY_BYTES),
    };

    /// Returns the sizes that a format allows.
    #[must_use]
    pub const fn of(format: Format) -> Self {
        if format.includes(24) {
            Self::LARGE
        } else {
            Self::SMALL
        }
    }
}

/// The maximum size of all of a player's [data](crate::player_data).
pub const MAX_RECORD: Size = Sizes::SMALL.value;

const _: () = assert!(MAX_DATAGRAM_BYTES + 90 <= MAX_UDP_PAYLOAD_BYTES);
const _: () = assert!(MAX_MUTATION_BYTES + 1024 <= MAX_FRAME_BYTES);
const _: () = assert!(MAX_TOKEN_BYTES + 1024 <= MAX_FRAME_BYTES);
const _: () = assert!(MAX_MUTATION_BYTES + 4096 <= MAX_NODE_BYTES);
const _: () = assert!(MAX_NODE_BYTES + 1024 <= MAX_FRAME_BYTES);
const _: () = assert!(2 * MAX_FRAME_BYTES <= MAX_PEER_FRAME_BYTES);
const _: () = assert!(MAX_VALUE_BYTES < MAX_MUTATION_BYTES);
const _: () = assert!(MAX_LIVE_VALUE_BYTES < MAX_VALUE_BYTES);
const _: () = assert!(GRANTED_TOUCHED_NODES < MAX_TOUCHED_NODES);
const _: () = assert!(MAX_LIVE_VALUE_BYTES + 64 < MAX_DATAGRAM_BYTES);
const _: () = assert!(MAX_LIVE_VALUE_MEMORY_BYTES < MAX_VALUE_MEMORY_BYTES);
const _: () = assert!(MAX_VALUE_MEMORY_BYTES < MAX_MUTATION_MEMORY_BYTES);
const _: () = assert!(MAX_MUTATION_MEMORY_BYTES <= MAX_NODE_MEMORY_BYTES);
const _: () = assert!(MAX_MUTATION_MEMORY_BYTES < MAX_MESSAGE_MEMORY_BYTES);
const _: () = assert!(MAX_LEVEL_NAMES_BYTES + 8192 <= MAX_FRAME_BYTES);
