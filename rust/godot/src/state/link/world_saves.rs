//! The saved world of a hosting game.

use std::{collections::BTreeSet, thread::JoinHandle};

use synced_protocol::{id::NodeId, moderation::RoomBan};

/// What a hosting game knows about its world beyond the session's events.
#[derive(Debug)]
pub(crate) struct HostedWorld {
    /// The name of the game.
    pub game: String,
    /// Whether the world comes from a file.
    pub is_loaded: bool,
    /// The scene nodes that were already despawned in the saved world.
    pub despawned: BTreeSet<NodeId>,
    /// The bans of the saved world and of this game, which the client's copy of the world lacks.
    pub bans: Vec<RoomBan>,
}

/// The save in progress, if any. It may outlast its session.
#[derive(Debug, Default)]
pub(crate) struct WorldSave(Option<(String, JoinHandle<Result<(), String>>)>);

impl WorldSave {
    pub(crate) const fn is_running(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn begin(&mut self, path: String, thread: JoinHandle<Result<(), String>>) {
        self.0 = Some((path, thread));
    }

    /// Returns the path and the result once the save has finished.
    pub(crate) fn take_finished(&mut self) -> Option<(String, Result<(), String>)> {
        let (path, thread) = self.0.take_if(|(_, thread)| thread.is_finished())?;
        let result = thread
            .join()
            .unwrap_or_else(|_| Err("the thread has crashed".to_owned()));
        Some((path, result))
    }
}

/// Waits for the file when the game exits, because the library is unloaded afterwards.
impl Drop for WorldSave {
    fn drop(&mut self) {
        if let Some((_, thread)) = self.0.take() {
            let _ = thread.join();
        }
    }
}
