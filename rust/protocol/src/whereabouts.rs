//! The level that a player is in, as its game reports it.

use serde::{Deserialize, Deserializer, Serialize, de};

use crate::{bounded, id::NodeId, short_text::ShortText};

/// The maximum length of a [`LevelText`], in bytes.
pub const MAX_LEVEL_BYTES: usize = 160;
/// The maximum number of [open scenes](Whereabouts::scenes) that a player reports.
pub const MAX_OPEN_SCENES: usize = 16;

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
        Self(NodeId::derived(NodeId::ROOT, path).0)
    }
}

/// Where a player is. No right depends on it, because the player can claim anything.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whereabouts {
    /// The root of the player's level, or [`SceneKey::NONE`].
    pub level: SceneKey,
    /// The level's file, or its name if a script has built it.
    pub level_file: LevelText,
    /// The roots of the open scenes, the outermost first. A full list may be incomplete.
    #[serde(deserialize_with = "open_scenes")]
    pub scenes: Vec<SceneKey>,
    /// The path of the deepest node that contains all synced nodes of the level. Empty if there are
    /// none.
    pub scope: LevelText,
    /// The file of the scene that contains that node.
    pub scope_file: SceneKey,
    /// The newest destination that the player knows. Only that of the host counts.
    pub destination: Destination,
}

/// The level to which a host has sent all players.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Destination {
    /// Counts the room's changes of level, and wraps around.
    pub number: u32,
    /// The level's file. Empty before the first change.
    pub file: LevelText,
}

impl Whereabouts {
    /// An upper bound on the size, encoded or in memory, in bytes.
    pub const BYTES_MAX: usize = size_of::<Self>() + 9 * MAX_OPEN_SCENES;

    /// Whether two players are in the same level. A player whose level is unknown is in all.
    #[must_use]
    pub fn share_level(one: Option<&Self>, other: Option<&Self>) -> bool {
        one.zip(other).is_none_or(|(one, other)| {
            one.level == other.level || [one.level, other.level].contains(&SceneKey::NONE)
        })
    }
}

impl Destination {
    /// Whether a player who knows `known` must follow this destination.
    #[must_use]
    pub fn supersedes(&self, known: &Self) -> bool {
        let is_older = self.number.wrapping_sub(known.number).cast_signed() < 0;
        self != known
            && !self.file.as_str().is_empty()
            && (known.file.as_str().is_empty() || !is_older)
    }
}

fn open_scenes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SceneKey>, D::Error> {
    let scenes: Vec<_> = bounded::list(deserializer)?;
    if scenes.len() > MAX_OPEN_SCENES {
        return Err(de::Error::custom("a player has too many open scenes"));
    }
    Ok(scenes)
}

#[cfg(test)]
mod tests {
    use serde::de::value::{Error, SeqDeserializer};

    use super::*;

    #[test]
    fn the_list_of_open_scenes_is_limited() {
        let decode = |count| {
            let keys = std::iter::repeat_n(vec![1_u64], count);
            open_scenes(SeqDeserializer::<_, Error>::new(keys))
        };
        assert!(decode(MAX_OPEN_SCENES).is_ok());
        assert!(decode(MAX_OPEN_SCENES + 1).is_err());
    }

    #[test]
    fn a_new_host_that_lags_behind_sends_nobody_back() {
        let to = |number| Destination {
            number,
            file: LevelText::new("res://cave.tscn"),
        };
        assert!(to(u32::MAX).supersedes(&Destination::default()));
        assert!(to(0).supersedes(&to(u32::MAX)));
        for stale in [Destination::default(), to(1), to(2)] {
            assert!(!stale.supersedes(&to(2)));
        }
    }
}
