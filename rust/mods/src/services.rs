//! What a mod needs from a room's leader besides the world: secret randomness, and the scenes.

use synced_protocol::{
    id::PlayerId,
    mutation::{Spawn, Transaction},
    value::Value,
};
use synced_world::{ExportedNodes, World};

/// Serves one decision, reaction or tick of one mod.
pub trait Services {
    /// Returns the key of the mod's random numbers. It is requested only if the mod draws.
    /// `proposal` is the transaction that the mod is deciding on, if any.
    fn seed(&self, proposal: Option<&Transaction>) -> [u8; 32];

    /// Returns the spawns of a new instance of a scene, starting with its root.
    ///
    /// # Errors
    /// Returns a message for the mod's author if the scene cannot be spawned.
    fn spawn(&mut self, world: &World, request: SpawnRequest<'_>) -> Result<Vec<Spawn>, String>;

    /// Returns the nodes of the scene rules, or `None` if there are no scene rules.
    fn exported_nodes(&self) -> Option<&dyn ExportedNodes> {
        None
    }
}

/// The arguments of a mod's call to `spawn`.
#[derive(Debug, Clone, PartialEq)]
pub struct SpawnRequest<'a> {
    /// The path of the `SyncedSpawner`, relative to `/root`.
    pub spawner: &'a str,
    /// The scene's file, as the spawner lists it.
    pub scene: &'a str,
    /// The values that differ from the scene's, by property path.
    pub properties: Vec<(&'a str, Value)>,
    /// The owner of all nodes, or [`PlayerId::SERVER`].
    pub owner: PlayerId,
}

/// Runs a mod without a leader, to predict or to test its decisions. Anyone can compute its random
/// numbers from the given number, so they differ from the leader's.
#[derive(Debug, Default, Clone, Copy)]
pub struct Rehearsal(pub u64);

impl Services for Rehearsal {
    fn seed(&self, _: Option<&Transaction>) -> [u8; 32] {
        std::array::from_fn(|index| self.0.to_le_bytes()[index % 8])
    }

    fn spawn(&mut self, _: &World, _: SpawnRequest<'_>) -> Result<Vec<Spawn>, String> {
        Err("only a server can spawn".to_owned())
    }
}
