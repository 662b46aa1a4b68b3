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
                "scene {number} of the session is not in spawnable_scenes: is this the same version of the game?"
            ),
            Self::NotFound(path) => write!(f, "scene \"{path}\" cannot be loaded"),
            Self::NotAScene(path) => write!(f, "\"{path}\" is no scene"),
            Self::NoFunction => f.write_str(
                "spawn_function is not set: every player has to set it, in _ready() at the latest",
            ),
            Self::NoNode => {
                f.write_str("spawn_function has to return a new node that is not in the tree")
            }
            Self::NoSyncedRoot(described) => write!(
                f,
                "{described} has no SyncedNode whose root is the topmost node: add one as its child"
            ),
            Self::Freed => f.write_str(
                "a script has freed it, its SyncedNode or its parent while it was spawned",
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
