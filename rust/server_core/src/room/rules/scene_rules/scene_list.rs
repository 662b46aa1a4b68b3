//! The scenes that a spawner lists.

use std::sync::Arc;

use synced_protocol::{mutation::Origin, scene_file::SceneFile};

use super::file::NodeRules;

#[derive(Debug, Default, Clone)]
pub(super) struct SceneList {
    files: Vec<SceneFile>,
    scenes: Vec<ListedScene>,
}

#[derive(Debug, Default, Clone)]
pub(super) struct ListedScene {
    pub(super) index: u16,
    pub(super) file: SceneFile,
    /// `None` for a scene that the rules do not describe.
    pub(super) nodes: Option<Arc<[NodeRules]>>,
    pub(super) has_spawners: bool,
}

impl SceneList {
    pub(super) fn set(&mut self, scene: ListedScene) {
        let index = usize::from(scene.index);
        let length = self.files.len().max(index + 1);
        self.files.resize(length, SceneFile::UNKNOWN);
        self.scenes.resize(length, ListedScene::default());
        self.files[index] = scene.file;
        self.scenes[index] = scene;
    }

    /// Returns the scene that a game with this list would instantiate.
    pub(super) fn find(&self, origin: Origin) -> Option<&ListedScene> {
        match origin {
            Origin::Scene { scene, file, .. } if origin.is_listed() => {
                let found = self.scenes.get(usize::from(file.find(scene, &self.files)?));
                found.filter(|listed| listed.file != SceneFile::UNKNOWN)
            }
            _ => None,
        }
    }
}
