//! Ids: a newtype for each kind.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty), $format:literal) => {
        $(#[$doc])*
        #[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, $format, self.0)
            }
        }
    };
}

number!(
    /// A player of a session, at most 2^31 - 1. The leader assigns it and never reuses it.
    PlayerId(u32), "player {}"
);
number!(
    /// A synced node, see [`NodeId::spawned`] and [`NodeId::derived`].
    NodeId(u64), "node {:016x}"
);
number!(
    /// The index of a property in its node's list, below [`MAX_PROPERTIES`](crate::limits::MAX_PROPERTIES).
    PropertyId(u8), "property {}"
);
number!(
    /// Sequence number of a client's proposals, from 1 without gaps. A proposal that is sent again counts once.
    ClientSeq(u64), "proposal {}"
);
number!(
    /// An index in the Raft log, from 1. Also the version of the values that the entry there wrote.
    LogIndex(u64), "log index {}"
);
number!(
    /// A server of a cluster: one process, one certificate, one folder. From 1; 0 is a server without a cluster.
    ServerId(u16), "server {}"
);
number!(
    /// A Raft peer: one incarnation of a server. A server that lost acknowledged data rejoins as a new replica, see
    /// [`ReplicaId::new`].
    ReplicaId(u64), "replica {:012x}"
);
number!(
    /// A Raft group, which replicates one log.
    GroupId(u32), "group {}"
);
number!(
    /// A Raft term: it has at most one leader, and grows with each election.
    Term(u64), "term {}"
);

impl ReplicaId {
    /// A replica of a server. `incarnation` is 0 for a founding one, else its start in seconds since the Unix epoch, so
    /// that it grows.
    #[must_use]
    pub const fn new(server: ServerId, incarnation: u32) -> Self {
        Self((server.0 as u64) << 32 | incarnation as u64)
    }

    /// The server of this replica.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "the rest is another field")]
    pub const fn server(self) -> ServerId {
        ServerId((self.0 >> 32) as u16)
    }

    /// The incarnation of the server.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "the rest is another field")]
    pub const fn incarnation(self) -> u32 {
        self.0 as u32
    }
}

impl PlayerId {
    /// The server. Nodes that no player owns belong to it.
    pub const SERVER: Self = Self(0);
    /// The largest player id, so that it fits a spawned [`NodeId`].
    pub const MAX: Self = Self(i32::MAX.cast_unsigned());
}

impl LogIndex {
    /// Before the first entry.
    pub const ZERO: Self = Self(0);

    /// The next index; saturates.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl ClientSeq {
    /// The next number; saturates.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

const DERIVED_BIT: u64 = 1 << 63;
/// Set in the derived id of a part of a spawned scene.
const PART_BIT: u64 = 1 << 62;
/// The bits of a part's id that repeat the lowest bits of the id of the player who spawned it.
const PLAYER_TAG: u64 = (1 << 24) - 1;

/// A spawner, as every machine finds it in its scene tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SpawnerId {
    /// The root of the spawned scene that it is part of; [`NodeId::ROOT`] for one in a scene that players open.
    pub within: NodeId,
    /// A derived id. It is the same in each instance of a spawned scene, so that servers know it by the scene's file.
    pub spawner: NodeId,
}

impl SpawnerId {
    /// The spawner at a path below the tree's root, in a scene that players open.
    #[must_use]
    pub fn opened(path: &str) -> Self {
        Self {
            within: NodeId::ROOT,
            spawner: NodeId::derived(NodeId::ROOT, path),
        }
    }

    /// The spawner at a path in the spawned scene `within`, which is of this file.
    #[must_use]
    pub fn part(within: NodeId, file: &str, path: &str) -> Self {
        // No node's name has a colon.
        let spawner = NodeId::derived(NodeId::ROOT, &format!("{file}::{path}"));
        Self { within, spawner }
    }
}

impl NodeId {
    /// The root of the session, the ancestor of all synced nodes and none itself.
    pub const ROOT: Self = Self(0);

    /// The id of the `counter`th node that `player` spawned, from 1.
    ///
    /// The player chooses it without a round trip, and can change the node before the spawn is confirmed.
    #[must_use]
    pub const fn spawned(player: PlayerId, counter: u32) -> Self {
        Self(((player.0 as u64) << 32 | counter as u64) & !DERIVED_BIT)
    }

    /// The id of the node at `path`, which every machine computes alike: of an authored node if
    /// `parent` is the root, or of a part if `parent` is a spawned scene.
    ///
    /// FNV-1a over the parent's eight little-endian bytes and the path, mixed by SplitMix64's
    /// finaliser, with the top bit set. The id of a part also [names its
    /// player](Self::is_part_spawned_by), so that no other player can occupy it in advance.
    ///
    /// Two of 65,536 authored nodes collide with a probability of 4.7e-10. A new part collides with
    /// one of 1,000 parts of the same player with a probability of 3.6e-9.
    #[must_use]
    pub fn derived(parent: Self, path: &str) -> Self {
        let bytes = parent.0.to_le_bytes().into_iter().chain(path.bytes());
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        let derived = mix(hash) | DERIVED_BIT;
        match parent.player_tag() {
            Some(tag) => Self(derived & !PLAYER_TAG | PART_BIT | tag),
            None => Self(derived & !PART_BIT),
        }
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

    /// The player who spawned the node, or `None` for the root and derived ids.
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

/// SplitMix64's finaliser (Steele, Lea and Flood, 2014): every input bit reaches every output bit.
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
