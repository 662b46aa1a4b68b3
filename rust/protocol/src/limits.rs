//! Every limit of the protocol. Assertions at compile time relate them.

/// The largest UDP payload that any endpoint sends, in bytes: an IPv4 packet of 1228.
pub const MAX_UDP_PAYLOAD_BYTES: usize = 1200;
/// The largest datagram, in bytes. QUIC's framing leaves at least this of [`MAX_UDP_PAYLOAD_BYTES`], even with 0-RTT, and
/// 40 bytes more, so that an acknowledgement fits the packet.
pub const MAX_DATAGRAM_BYTES: usize = 1110;
/// The largest frame of a reliable stream, in bytes, without its length prefix.
pub const MAX_FRAME_BYTES: usize = 64 * 1024;
/// The largest frame between two servers of a cluster, in bytes; the largest log entry fits.
pub const MAX_PEER_FRAME_BYTES: usize = 256 * 1024;
/// The most servers of a cluster, including those that are being added or removed.
pub const MAX_SERVERS: usize = 15;
/// The largest mutation, encoded, in bytes. A transaction counts as one.
pub const MAX_MUTATION_BYTES: usize = 32 * 1024;
/// The largest value, encoded, in bytes.
pub const MAX_VALUE_BYTES: usize = 16 * 1024;
/// The largest live value, which datagrams carry, encoded, in bytes.
pub const MAX_LIVE_VALUE_BYTES: usize = 512;
/// The maximum nesting of arrays and dictionaries in a value.
pub const MAX_VALUE_DEPTH: usize = 8;
/// The most properties of one node.
pub const MAX_PROPERTIES: usize = 64;
/// The longest node path, property path, scene path, method or player name, in bytes of UTF-8.
pub const MAX_NAME_BYTES: usize = 256;
/// The longest game name or version, in bytes of UTF-8.
pub const MAX_GAME_BYTES: usize = 64;
/// The bytes of the [reason](crate::short_text::Reason) for which a game's rules reject a transaction.
pub const MAX_REASON_BYTES: usize = 95;
/// The longest signed token with which a player joins, in bytes.
pub const MAX_TOKEN_BYTES: usize = 8 * 1024;
/// The most roles of one player.
pub const MAX_ROLES: usize = 16;
/// The longest name of a [role](crate::short_text::Role), in bytes of UTF-8.
pub const MAX_ROLE_BYTES: usize = 31;
/// The most guards, and the most mutations, of one transaction.
pub const MAX_TRANSACTION_STEPS: usize = 128;
/// The most proposals that a client has sent without knowing their outcome, and so repeats after a resume.
pub const MAX_PROPOSALS_IN_FLIGHT: usize = 256;
/// The most arguments of a call.
pub const MAX_CALL_ARGUMENTS: usize = 16;
/// The largest node with all its names and values, encoded, in bytes. It must fit one frame of a snapshot.
pub const MAX_NODE_BYTES: usize = 48 * 1024;
/// The largest world, in bytes: the sum of its nodes.
pub const MAX_WORLD_BYTES: usize = 16 * 1024 * 1024;
/// The most [memory](crate::memory) of one value, in bytes.
pub const MAX_VALUE_MEMORY_BYTES: usize = 512 * 1024;
/// The most [memory](crate::memory) of one live value, in bytes.
pub const MAX_LIVE_VALUE_MEMORY_BYTES: usize = 16 * 1024;
/// The most [memory](crate::memory) of one transaction, in bytes.
pub const MAX_MUTATION_MEMORY_BYTES: usize = 1024 * 1024;
/// The most [memory](crate::memory) of the values and lists of one frame, in bytes. Decoding stops
/// as soon as it is exceeded.
pub const MAX_MESSAGE_MEMORY_BYTES: usize = 2 * 1024 * 1024;
/// The most [memory](crate::memory) of one node with all its names and values, in bytes.
pub const MAX_NODE_MEMORY_BYTES: usize = 1024 * 1024;
/// The most [memory](crate::memory) of all nodes of one world, in bytes.
pub const MAX_WORLD_MEMORY_BYTES: usize = 64 * 1024 * 1024;
/// The most players of one world.
pub const MAX_PLAYERS: usize = 10_000;
/// The most nodes of one world, including tombstones of despawned authored nodes.
pub const MAX_NODES: usize = 65_536;
/// The most nodes that one player can be uninterested in. Further ones are relayed all the same.
pub const MAX_UNWANTED_NODES: usize = 4_096;
/// The maximum depth of the tree.
pub const MAX_TREE_DEPTH: usize = 64;
/// The most nodes that one transaction may touch beside those that it names, and the burst of one player's transactions.
pub const MAX_TOUCHED_NODES: usize = MAX_NODES;
/// The part of a player's burst that is guaranteed, whatever other players do.
pub const GRANTED_TOUCHED_NODES: usize = 4_096;
/// The burst that all players share beyond what is guaranteed to each.
pub const SHARED_TOUCHED_NODES: usize = 2 * MAX_NODES;
/// The rate at which a player's bucket of touched nodes leaks.
pub const TOUCHED_NODES_PER_SECOND: u64 = 2_000;
/// The rate at which the shared bucket leaks.
pub const SHARED_TOUCHED_NODES_PER_SECOND: u64 = 40_000;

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
