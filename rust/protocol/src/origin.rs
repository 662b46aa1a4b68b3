//! Where the Godot node of a synced node comes from.

use serde::{Deserialize, Serialize};

use crate::id::{NodeId, SpawnerId};

/// How the Godot node that corresponds to a synced node is created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// The node is in a scene that every player loads.
    Authored,
    /// The node is the root of a scene that a spawner instantiates on every machine.
    Scene {
        /// The spawner that lists the scene.
        spawner: SpawnerId,
        /// The index of the scene in the spawner's list, or [`u16::MAX`] for the spawn function.
        scene: u16,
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
        let scene = Self::TAKEN;
        Self::Scene { spawner, scene }
    }

    /// Returns the argument of [`Self::taken`], or `None` for any other origin.
    #[must_use]
    pub const fn taken_from(self) -> Option<NodeId> {
        match self {
            Self::Scene { spawner, scene } if scene == Self::TAKEN => Some(spawner.spawner),
            _ => None,
        }
    }
}
