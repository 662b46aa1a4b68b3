//! Where the Godot node of a synced node comes from.

use serde::{Deserialize, Serialize};

use crate::{
    id::{NodeId, SpawnerId},
    scene_file::SceneFile,
    versions::Since,
};

/// How the Godot node that corresponds to a synced node is created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// The node is in a scene that every player loads.
    Authored,
    /// The node is the root of a scene that a spawner instantiates on every machine.
    Scene {
        /// The spawner that lists the scene.
        spawner: SpawnerId,
        /// The scene's index in the spawner's list at the time of the spawn, or [`u16::MAX`] for
        /// the spawn function.
        scene: u16,
        /// The file, by which the scene is [found](SceneFile::find) in that list.
        #[serde(with = "Since::<24>")]
        file: SceneFile,
    },
    /// The node is part of a spawned scene, and is instantiated with that scene.
    Part,
    /// The node is the [mirror](crate::player_data) of the section that it is named after, and has
    /// no Godot node. Its spawn must be the transaction's only step.
    PlayerData,
}

impl Origin {
    /// The scene index of a [taken](Self::taken) scene.
    const TAKEN: u16 = u16::MAX - 1;

    /// Returns the origin of the scene that replaces an authored node which has left its level.
    /// Each game finds that node by its id in its own levels, so no player names a file.
    #[must_use]
    pub const fn taken(node: NodeId) -> Self {
        let spawner = SpawnerId {
            within: NodeId::ROOT,
            spawner: node,
        };
        Self::listed(spawner, Self::TAKEN)
    }

    /// Returns the origin of a scene that is known only by its index.
    #[must_use]
    pub const fn listed(spawner: SpawnerId, scene: u16) -> Self {
        let file = SceneFile::UNKNOWN;
        Self::Scene {
            spawner,
            scene,
            file,
        }
    }

    /// Whether this is a scene of a spawner's list, and not a built or a taken one.
    #[must_use]
    pub const fn is_listed(self) -> bool {
        matches!(self, Self::Scene { scene, .. } if scene < Self::TAKEN)
    }

    /// The file of a spawned scene.
    #[must_use]
    pub const fn file(self) -> SceneFile {
        match self {
            Self::Scene { file, .. } => file,
            _ => SceneFile::UNKNOWN,
        }
    }

    /// Whether both are equal, except for the file, which an update may change.
    #[must_use]
    pub fn is_like(mut self, other: Self) -> bool {
        self.set_file(other.file());
        self == other
    }

    /// Replaces the file, if this is a spawned scene.
    pub const fn set_file(&mut self, to: SceneFile) {
        if let Self::Scene { file, .. } = self {
            *file = to;
        }
    }

    /// Returns the argument of [`Self::taken`], or `None` for any other origin.
    #[must_use]
    pub const fn taken_from(self) -> Option<NodeId> {
        match self {
            Self::Scene { spawner, scene, .. } if scene == Self::TAKEN => Some(spawner.spawner),
            _ => None,
        }
    }
}
