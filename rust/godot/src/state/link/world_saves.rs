//! The scenes and the saved world of a hosting game.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, mpsc::Sender},
};

use synced_protocol::{id::NodeId, moderation::RoomBan};
use synced_server_core::{SaveSupplement, scene_rules::SceneDescription};
use synced_transport::worker::Worker;

/// What a hosting game has told its server about its scenes.
#[derive(Debug, Default)]
pub(crate) struct DescribedScenes {
    /// `None` unless the game hosts guests without fixed scene rules.
    server: Option<Sender<SceneDescription>>,
    nodes: HashSet<NodeId>,
    /// Each spawner, with an index in its list.
    scenes: HashSet<(NodeId, u16)>,
    /// The nodes that differ from their descriptions, until the server has read those.
    doubted: HashSet<NodeId>,
    has_news: bool,
}

impl DescribedScenes {
    pub(crate) fn new(server: Option<Sender<SceneDescription>>) -> Self {
        Self {
            server,
            ..Self::default()
        }
    }

    /// Returns `true` once for each authored node, until its instance is [replaced](Self::forget).
    pub(crate) fn lacks_node(&mut self, id: NodeId) -> bool {
        self.server.is_some() && self.nodes.insert(id)
    }

    pub(crate) fn forget(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    /// Returns `true` once for each spawnable scene.
    pub(crate) fn lacks_scene(&mut self, spawner: NodeId, index: u16) -> bool {
        self.server.is_some() && self.scenes.insert((spawner, index))
    }

    pub(crate) fn send(&mut self, description: SceneDescription) {
        let server = self.server.as_ref();
        self.has_news |= server.is_some_and(|server| server.send(description).is_ok());
    }

    pub(crate) const fn doubted(&mut self) -> &mut HashSet<NodeId> {
        &mut self.doubted
    }

    pub(crate) fn is_doubted(&self, id: NodeId) -> bool {
        self.doubted.contains(&id)
    }

    pub(crate) fn take_news(&mut self) -> bool {
        std::mem::take(&mut self.has_news)
    }
}

/// What a hosting game knows about its world beyond the session's events.
#[derive(Debug)]
pub(crate) struct HostedWorld {
    /// The name of the game.
    pub game: String,
    /// Whether the world comes from a file.
    pub is_loaded: bool,
    /// Leads to the server, unless that has fixed scene rules or no guests.
    pub scenes: Option<Sender<SceneDescription>>,
    /// The bans of the saved world and of this game, which the client's copy of the world lacks.
    pub bans: Vec<RoomBan>,
    /// See [`ServerConfig::invitation_key`](synced_server_core::config::ServerConfig).
    pub invitation_key: Arc<std::sync::OnceLock<String>>,
    /// The rest of what that copy lacks. Only the threads that save lock it, one after the other.
    pub supplement: Arc<Mutex<SaveSupplement>>,
}

/// The save in progress, if any. It may outlast its session.
#[derive(Debug, Default)]
pub(crate) struct WorldSave(Option<(String, Worker<Result<(), String>>)>);

impl WorldSave {
    pub(crate) const fn is_running(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn begin(&mut self, path: String, thread: Worker<Result<(), String>>) {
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
