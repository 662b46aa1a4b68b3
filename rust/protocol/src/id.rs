//! Identifier newtypes.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty), $format:literal) => {
        $(#[$doc])*
        #[derive(
            Debug,
            Default,
            Clone,
            Copy,
            PartialEq,
            Eq,
            PartialOrd,
            Ord,
            Hash,
            Serialize,
            Deserialize,
        )]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, $format, self.0)
            }
        }
    };
}

number!(
    /// The id of a player in a session, at most 2^31 - 1. The leader assigns ids and never reuses
    /// them.
    PlayerId(u32),
    "player {}"
);
number!(
    /// The id of a synced node. See [`NodeId::spawned`] and [`NodeId::derived`].
    NodeId(u64),
    "node {:016x}"
);
number!(
    /// The index of a property in its node's list, below
    /// [`MAX_PROPERTIES`](crate::limits::MAX_PROPERTIES).
    PropertyId(u8),
    "property {}"
);
number!(
    /// The sequence number of a client's proposal, counting from 1 without gaps. It is used to
    /// deduplicate retries.
    ClientSeq(u64),
    "proposal {}"
);
number!(
    /// An index in the Raft log, starting at 1. It also serves as the version of the values written
    /// by that entry.
    LogIndex(u64),
    "log index {}"
);
number!(
    /// The id of a server in a cluster, starting at 1. Each server has its own process, certificate
    /// and data directory. A standalone server has id 0.
    ServerId(u16),
    "server {}"
);
number!(
    /// The id of a Raft peer, which is one incarnation of a server. A server that has lost
    /// acknowledged data rejoins as a new replica. See [`ReplicaId::new`].
    ReplicaId(u64),
    "replica {:012x}"
);
number!(
    /// The id of a Raft group, which replicates one log.
    GroupId(u32),
    "group {}"
);
number!(
    /// A Raft term. Each election starts a new term, and each term has at most one leader.
    Term(u64),
    "term {}"
);

impl ReplicaId {
    /// Creates a replica id. `incarnation` is 0 for an initial member of the cluster. Otherwise it
    /// is random, and says nothing about the order of a server's replicas.
    #[must_use]
    pub const fn new(server: ServerId, incarnation: u32) -> Self {
        Self((server.0 as u64) << 32 | incarnation as u64)
    }

    /// The server that holds this replica.
    #[must_use]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the other bits hold a different field"
    )]
    pub const fn server(self) -> ServerId {
        ServerId((self.0 >> 32) as u16)
    }

    /// The incarnation of the server.
    #[must_use]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the other bits hold a different field"
    )]
    pub const fn incarnation(self) -> u32 {
        self.0 as u32
    }
}

impl GroupId {
    /// The group of the default room.
    pub const DEFAULT_ROOM: Self = Self(0);
    /// The group that lists a cluster's servers and rooms.
    pub const DIRECTORY: Self = Self(1);
    /// The group of the first room that is created. Later rooms count up, and no id is reused.
    pub const FIRST_ROOM: Self = Self(2);
}

impl PlayerId {
    /// The server, which owns every node that no player owns.
    pub const SERVER: Self = Self(0);
    /// The largest player id, so that it fits a spawned [`NodeId`].
    pub const MAX: Self = Self(i32::MAX.cast_unsigned());
    /// Stands for any player who acts from another room. No player of a room gets this id.
    pub const VISITOR: Self = Self::MAX;
}

impl LogIndex {
    /// The index before the first entry.
    pub const ZERO: Self = Self(0);

    /// Returns the next index, saturating at the maximum.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl ClientSeq {
    /// Returns the next sequence number, saturating at the maximum.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

const DERIVED_BIT: u64 = 1 << 63;
/// This bit is set in the id of a part, which is a synced node inside a spawned scene.
const PART_BIT: u64 = 1 << 62;
/// In a part's id, these bits hold the low bits of the spawning player's id.
const PLAYER_TAG: u64 = (1 << 24) - 1;

/// Identifies a spawner in the scene tree of every machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SpawnerId {
    /// The root of the spawned scene that contains the spawner, or [`NodeId::ROOT`] if the spawner
    /// is in a scene that players load.
    pub within: NodeId,
    /// A derived id. It is the same in every instance of a spawned scene, so servers can compute it
    /// from the scene file.
    pub spawner: NodeId,
}

impl SpawnerId {
    /// Returns the id of a spawner in a scene that players load. `path` is relative to the root of
    /// the tree.
    #[must_use]
    pub fn opened(path: &str) -> Self {
        Self {
            within: NodeId::ROOT,
            spawner: NodeId::derived(NodeId::ROOT, path),
        }
    }

    /// Returns the id of the spawner at `path` in the spawned scene `within`, which is an instance
    /// of `file`.
    #[must_use]
    pub fn part(within: NodeId, file: &str, path: &str) -> Self {
        Self::in_file(within, PathHash::of_file(file), path)
    }

    /// Like [`Self::part`], with the hash of the file.
    #[must_use]
    pub fn in_file(within: NodeId, file: PathHash, path: &str) -> Self {
        let spawner = NodeId::from_hash(NodeId::ROOT, file.followed_by(path.bytes()));
        Self { within, spawner }
    }
}

/// The FNV-1a hash of the beginning of a path, from which [`NodeId::derived`] can continue.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PathHash(pub u64);

impl PathHash {
    /// Hashes the path of a scene file, followed by `::`. Node names cannot contain a colon, so
    /// this cannot collide with a node path.
    #[must_use]
    pub fn of_file(file: &str) -> Self {
        Self::below(NodeId::ROOT).followed_by(file.bytes().chain(*b"::"))
    }

    fn below(parent: NodeId) -> Self {
        Self(0xcbf2_9ce4_8422_2325).followed_by(parent.0.to_le_bytes())
    }

    fn followed_by(self, bytes: impl IntoIterator<Item = u8>) -> Self {
        Self(bytes.into_iter().fold(self.0, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        }))
    }
}

impl NodeId {
    /// The root of the session. It is the ancestor of all synced nodes, but is not a synced node
    /// itself.
    pub const ROOT: Self = Self(0);
    /// The 2^30 counters from this one on are reserved for [mirrors](crate::player_data).
    pub const FIRST_MIRROR_COUNTER: u32 = 1 << 31;

    /// Returns the id of the `counter`th node spawned by `player`, counting from 1.
    ///
    /// The client computes the id without a round trip, so it can change the node before the spawn
    /// is confirmed.
    #[must_use]
    pub const fn spawned(player: PlayerId, counter: u32) -> Self {
        Self(((player.0 as u64) << 32 | counter as u64) & !DERIVED_BIT)
    }

    /// Returns the id of the node at `path`. The id is the same on every machine. If `parent` is
    /// the root, the node is an authored node. If `parent` is a spawned scene, the node is a part
    /// of that scene.
    ///
    /// The id is the FNV-1a hash of the parent's eight little-endian bytes and the path, mixed by
    /// the SplitMix64 finalizer, with the top bit set. The id of a part also
    /// [identifies the spawning player](Self::is_part_spawned_by), so that no other player can
    /// occupy it in advance.
    ///
    /// Among 102,400 authored nodes, the probability of any collision is 1.1e-9. A new part
    /// collides with one of 1,000 parts of the same player with a probability of 3.6e-9.
    #[must_use]
    pub fn derived(parent: Self, path: &str) -> Self {
        Self::from_hash(parent, PathHash::below(parent).followed_by(path.bytes()))
    }

    fn from_hash(parent: Self, PathHash(hash): PathHash) -> Self {
        let derived = mix(hash) | DERIVED_BIT;
        match parent.player_tag() {
            Some(tag) => Self(derived & !PLAYER_TAG | PART_BIT | tag),
            None => Self(derived & !PART_BIT),
        }
    }

    /// Returns the id of the scene that replaces the authored node `self` in the entry `version`.
    /// No spawn reaches its counter.
    #[must_use]
    pub const fn taken_at(self, version: LogIndex) -> Self {
        let hash = (mix(self.0 ^ mix(version.0)) >> 34) as u32;
        Self::spawned(PlayerId::SERVER, 3 << 30 | hash)
    }

    /// Returns the id that the authored node `self` has as a part of a [taken](Self::taken_at)
    /// scene.
    #[must_use]
    pub fn as_part_of(self, scene: Self) -> Self {
        Self::derived(scene, &format!("{:016x}", self.0))
    }

    /// Whether this is the id of a [mirror](crate::player_data) of a player's data.
    #[must_use]
    pub const fn is_mirror(self) -> bool {
        !self.is_derived() && self.counter() >> 30 == Self::FIRST_MIRROR_COUNTER >> 30
    }

    /// Whether this is the id of a part of a spawned scene.
    #[must_use]
    pub const fn is_part(self) -> bool {
        self.is_derived() && self.0 & PART_BIT != 0
    }

    /// Whether this is the id of a part that `player` may spawn. Players whose ids differ by a
    /// multiple of 2^24 share these ids.
    #[must_use]
    pub fn is_part_spawned_by(self, player: PlayerId) -> bool {
        self.is_part() && self.player_tag() == Some(u64::from(player.0) & PLAYER_TAG)
    }

    /// The lowest bits of the id of the player who spawned this scene or part.
    fn player_tag(self) -> Option<u64> {
        let of_part = self.is_part().then_some(self.0);
        let of_scene = self.spawner().map(|player| u64::from(player.0));
        of_part.or(of_scene).map(|bits| bits & PLAYER_TAG)
    }

    /// The player who spawned the node, or `None` for the root and for derived ids.
    #[must_use]
    pub const fn spawner(self) -> Option<PlayerId> {
        if self.0 == 0 || self.is_derived() {
            return None;
        }
        Some(PlayerId((self.0 >> 32) as u32))
    }

    /// The counter of a spawned id.
    #[must_use]
    pub const fn counter(self) -> u32 {
        (self.0 & 0xffff_ffff) as u32
    }

    /// Whether the id was [derived](Self::derived) from a path.
    #[must_use]
    pub const fn is_derived(self) -> bool {
        self.0 & DERIVED_BIT != 0
    }
}

/// The SplitMix64 finalizer (Steele, Lea and Flood, 2014). Every input bit affects every output
/// bit.
#[must_use]
pub const fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_authored_id_is_the_same_on_every_machine() {
        assert_eq!(
            NodeId::derived(NodeId::ROOT, "Main/Cup"),
            NodeId(0x8974_ba05_09a5_607e)
        );
    }

    #[test]
    fn the_same_path_below_another_parent_gives_another_id() {
        let parents = [
            NodeId::spawned(PlayerId(1), 1),
            NodeId::spawned(PlayerId(1), 2),
        ];
        let [first, second] = parents.map(|parent| NodeId::derived(parent, "Hand"));
        assert_ne!(first, second);
    }

    #[test]
    fn a_spawned_id_contains_its_player_and_counter() {
        let id = NodeId::spawned(PlayerId::MAX, u32::MAX);
        assert_eq!(
            (id.spawner(), id.counter()),
            (Some(PlayerId::MAX), u32::MAX)
        );
        assert_eq!(NodeId::ROOT.spawner(), None);
        assert_eq!(NodeId::derived(NodeId::ROOT, "x").spawner(), None);
    }
}
