//! Loads the scenes that can be spawned.

use std::fmt;

use godot::{
    classes::{PackedScene, ResourceLoader},
    prelude::*,
};

/// Why a scene cannot be spawned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SceneFault {
    NotListed(u16),
    NotFound(String),
    NotAScene(String),
    NoFunction,
    NoNode,
    NoSyncedRoot(String),
    Freed,
}

impl fmt::Display for SceneFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotListed(number) => write!(
                f,
                "spawnable_scenes has no scene at index {number}. Check that all players run the \
                 same version of the game"
            ),
            Self::NotFound(path) => write!(f, "scene \"{path}\" cannot be loaded"),
            Self::NotAScene(path) => write!(f, "\"{path}\" is not a scene"),
            Self::NoFunction => f.write_str(
                "spawn_function is not set: every player must set it, no later than in _ready()",
            ),
            Self::NoNode => {
                f.write_str("spawn_function must return a new node that is not in the tree")
            }
            Self::NoSyncedRoot(described) => write!(
                f,
                "{described} has no SyncedNode for its root node: add a SyncedNode as a child of \
                 the root"
            ),
            Self::Freed => f.write_str(
                "a script freed the instance, its SyncedNode or its parent during the spawn",
            ),
        }
    }
}

/// Loads a scene.
pub(crate) fn load(path: &str) -> Result<Gd<PackedScene>, SceneFault> {
    let resource = ResourceLoader::singleton().load(path);
    let resource = resource.ok_or_else(|| SceneFault::NotFound(path.to_owned()))?;
    resource
        .try_cast()
        .map_err(|_| SceneFault::NotAScene(path.to_owned()))
}
