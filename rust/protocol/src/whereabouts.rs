//! The levels that a player is in, and the round and the authority of each level.

use serde::{Deserialize, Deserializer, Serialize, de};

use crate::{
    bounded,
    id::{NodeId, PlayerId},
    short_text::ShortText,
    versions::Since,
};

/// The maximum length of a [`LevelText`], in bytes.
pub const MAX_LEVEL_BYTES: usize = 160;
/// The maximum number of [open scenes](Whereabouts::scenes) that a player reports.
pub const MAX_OPEN_SCENES: usize = 64;
/// The number of [nested](SceneKey::is_nested) scenes from which on a report may omit some.
pub const MAX_NESTED_SCENES: usize = 16;
/// This bit is set in the key of a path with only one name.
const TOP_BIT: u64 = 1 << 63;

/// The path of a scene file or of a node.
pub type LevelText = ShortText<MAX_LEVEL_BYTES>;

/// The hash of the path of a scene's root or file.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SceneKey(pub u64);

impl SceneKey {
    /// Stands for an unknown scene.
    pub const NONE: Self = Self(0);

    /// Hashes a path.
    #[must_use]
    pub fn of(path: &str) -> Self {
        let hash = NodeId::derived(NodeId::ROOT, path).0;
        Self(if path.contains('/') {
            hash & !TOP_BIT
        } else {
            hash | TOP_BIT
        })
    }

    /// Returns the outermost scene of a node that is anchored at the root, with this parent path.
    #[must_use]
    pub fn around(path: &str, name: &str) -> Self {
        Self::of(path.split_terminator('/').next().unwrap_or(name))
    }

    /// Whether a script has added the scene within a level. Such a scene can end by itself, but has
    /// the round and the authority of that level.
    #[must_use]
    pub const fn is_nested(self) -> bool {
        self.0 & TOP_BIT == 0
    }
}

/// One round of a level. A level's numbers only grow, and may have gaps.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    /// The level's root, or [`SceneKey::NONE`].
    pub level: SceneKey,
    /// The number, [`Self::UNKNOWN`] or [`Self::VACANT`].
    pub number: u64,
}

impl Round {
    /// A game that has yet to learn its round uses this number, and the world fills it in.
    pub const UNKNOWN: u64 = 0;
    /// The number of an authored node whose round has ended. The world keeps such a node only for
    /// its saved properties or its descendants, until a player declares it again.
    pub const VACANT: u64 = u64::MAX;

    /// Whether the number is [`Self::VACANT`].
    #[must_use]
    pub const fn is_vacant(self) -> bool {
        self.number == Self::VACANT
    }
}

/// The state of a level that players are in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LevelEntry {
    /// The number of the current round.
    pub round: u64,
    /// The player who stands in for the server there, or [`PlayerId::SERVER`] if none may.
    pub authority: PlayerId,
    /// The player who decides contacts there, unless the room has a game server. It is the
    /// authority, or the player who would be that with host rights. It is [`PlayerId::SERVER`] for
    /// a nested scene and an empty level.
    #[serde(with = "Since::<22>")]
    pub referee: PlayerId,
    /// Whether a game has set the round up. Until then, the host does not displace the authority,
    /// whose changes would be rejected.
    #[serde(
        serialize_with = "Since::<22>::serialize",
        deserialize_with = "Since::<22>::or_true"
    )]
    pub is_started: bool,
}

/// A scene that a player has open.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenScene {
    /// The scene, and the round that the player plays. That is the next one if the player has
    /// reloaded the scene before the host, and an earlier one until it learns of a restart.
    pub round: Round,
    /// Whether players meet there, unlike in an autoload or in the scene around the levels.
    pub is_level: bool,
    /// Tells the player's visits apart, and wraps around. A reload is no new visit.
    pub visit: u8,
    /// Whether the player has set that round up. Only the report of the level's referee counts.
    #[serde(with = "Since::<22>")]
    pub has_started: bool,
}

/// Where a player is. The player can claim anything, so it gains only rights that it could also get
/// by taking ownership.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whereabouts {
    /// The root of the player's newest level, or [`SceneKey::NONE`].
    pub level: SceneKey,
    /// The level's file, or its name if a script has built it.
    pub level_file: LevelText,
    /// The open scenes. The world keeps them in the order of their keys.
    #[serde(deserialize_with = "open_scenes")]
    pub scenes: Vec<OpenScene>,
    /// The path of the deepest node that contains all synced nodes of the level. Empty if there are
    /// none.
    pub scope: LevelText,
    /// The file of the scene that contains that node.
    pub scope_file: SceneKey,
    /// The newest destination that the player knows. Only that of the host counts.
    pub destination: Destination,
    /// Whether empty levels keep their state, because the world is saved. A game that runs the
    /// server reports this, and the leader decides it for all others.
    pub keeps_levels: bool,
}

/// The level to which a host has sent all players.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Destination {
    /// Counts the room's changes of level, and wraps around.
    pub number: u32,
    /// The level's file. Empty before the first change.
    pub file: LevelText,
    /// The round that the first player to arrive ends, if the host was in that level already.
    pub ends: Round,
}

impl Whereabouts {
    /// An upper bound on the size, encoded or in memory, in bytes.
    pub const BYTES_MAX: usize = size_of::<Self>() + size_of::<OpenScene>() * MAX_OPEN_SCENES;

    /// Whether two players have a level in common. A player whose level is unknown is in all.
    #[must_use]
    pub fn share_level(one: Option<&Self>, other: Option<&Self>) -> bool {
        one.zip(other).is_none_or(|(one, other)| {
            one.level == other.level
                || [one.level, other.level].contains(&SceneKey::NONE)
                || one
                    .levels()
                    .any(|level| other.scene(level).is_some_and(|scene| scene.is_level))
        })
    }

    /// The open scenes in which players meet.
    pub fn levels(&self) -> impl Iterator<Item = SceneKey> {
        self.scenes
            .iter()
            .filter(|scene| scene.is_level)
            .map(|scene| scene.round.level)
    }

    /// Returns an open scene of a report that is in the world.
    #[must_use]
    pub fn scene(&self, key: SceneKey) -> Option<OpenScene> {
        let index = self
            .scenes
            .binary_search_by_key(&key, |scene| scene.round.level);
        index.ok().map(|index| self.scenes[index])
    }
}

impl Destination {
    /// Whether a player who knows `known` must follow this destination.
    #[must_use]
    pub fn supersedes(&self, known: &Self) -> bool {
        let is_older = self.number.wrapping_sub(known.number).cast_signed() < 0;
        (self.number, self.file) != (known.number, known.file)
            && !self.file.as_str().is_empty()
            && (known.file.as_str().is_empty() || !is_older)
    }
}

fn open_scenes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<OpenScene>, D::Error> {
    let scenes: Vec<_> = bounded::list(deserializer)?;
    if scenes.len() > MAX_OPEN_SCENES {
        return Err(de::Error::custom("a player has too many open scenes"));
    }
    Ok(scenes)
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_new_host_that_lags_behind_sends_nobody_back() {
        let to = |number| Destination {
            number,
            file: LevelText::new("res://cave.tscn"),
            ends: Round::default(),
        };
        assert!(to(u32::MAX).supersedes(&Destination::default()));
        assert!(to(0).supersedes(&to(u32::MAX)));
        for stale in [Destination::default(), to(1), to(2)] {
            assert!(!stale.supersedes(&to(2)));
        }
    }
}
