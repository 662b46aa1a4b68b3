//! Takes a node, or its spawner, from the file of a level that this game does not have open.
//!
//! Another player names no file. Only the project's levels are searched, for the node's id.

use std::collections::BTreeSet;

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, SpawnerId},
    mutation::Origin,
    whereabouts::SceneKey,
};
use synced_scene::LifeEvent;

use super::leaving;
use crate::{
    engine::{background_load, hierarchy, level_list},
    features::holding::state::HoldingState,
    scene::report,
    state::{SessionHandle, SessionState},
};

/// Loads one file at a time, on another thread.
#[derive(Debug, Default)]
pub(crate) struct LevelSearch {
    /// The number of the session to which the ids belong.
    session: u64,
    /// The nodes of the present search.
    wanted: BTreeSet<NodeId>,
    /// The nodes that no file has.
    failed: BTreeSet<NodeId>,
    files: Vec<String>,
    loading: Option<String>,
}

impl LevelSearch {
    /// Runs the initializers of scripts.
    pub(crate) fn run(&mut self, session: &SessionHandle) {
        session.with(|state| {
            let number = state.connection.session_number();
            if std::mem::replace(&mut self.session, number) != number {
                (self.wanted, self.failed) = Default::default();
            }
            self.wanted.retain(|id| state.replicated.contains(*id));
        });
        if let Some(file) = self.loading.take_if(|file| background_load::is_done(file))
            && let Some(scene) = background_load::finish(&file)
        {
            self.examine(session, &scene);
        }
        if self.loading.is_some() {
            return;
        }
        self.loading = self.files.pop().filter(|_| !self.wanted.is_empty());
        if let Some(file) = &self.loading {
            background_load::begin(file);
            return;
        }
        for id in std::mem::take(&mut self.wanted) {
            self.failed.insert(id);
            report::remote_error(
                session,
                id,
                "a player has brought this node from another level, but this game finds it in no \
                 level's file. List that level in the project setting synced_node/levels/scenes",
            );
        }
        session.with(|state| {
            self.wanted = std::mem::take(state.features.travelers_mut().sought());
            self.wanted.retain(|id| {
                !(self.failed.contains(id)
                    || state.scene.contains(*id)
                    || state.lives.is_parked(*id))
            });
            let homes: BTreeSet<_> = self
                .wanted
                .iter()
                .filter_map(|id| home(state, *id))
                .collect();
            let files = homes.into_iter().flat_map(|home| {
                state
                    .roots
                    .known_file(home)
                    .map_or_else(level_list::all, |file| vec![file.to_owned()])
            });
            self.files = files.collect::<BTreeSet<_>>().into_iter().collect();
        });
    }

    fn examine(&mut self, session: &SessionHandle, scene: &Gd<PackedScene>) {
        let saved = session.with(|state| state.roots.files().levels.clone());
        let name = level_list::name_in(scene, &saved);
        let is_wanted = session.with(|state| {
            self.wanted
                .iter()
                .any(|id| home(state, *id) == Some(SceneKey::of(&name)))
        });
        if !is_wanted {
            return;
        }
        let Some(level) = scene.instantiate() else {
            return;
        };
        let nodes = level.find_children_ex("*").owned(false).done();
        let path_of = |node: &Gd<Node>| format!("{name}/{}", level.get_path_to(node));
        let (mut taken, mut found) = (Vec::new(), Vec::new());
        for node in nodes.iter_shared() {
            let path = path_of(&node);
            if let Some(spawner) = session.as_spawner(&node) {
                let (id, count) = (SpawnerId::opened(&path), self.wanted.len());
                session.with(|state| {
                    self.wanted.retain(|node| {
                        state
                            .replicated
                            .get(*node)
                            .and_then(|node| node.scene())
                            .is_none_or(|(other, _)| other != id)
                    });
                    if self.wanted.len() < count && state.features.travelers().spawner(id).is_none()
                    {
                        state.features.travelers_mut().add_spawner(id, spawner);
                        hierarchy::note_new_path();
                        taken.push(node);
                    }
                });
                continue;
            }
            // An XR Tools pickable gets its `SyncedNode` only in the tree.
            let (root, path) = match session.as_node(&node) {
                Some(synced) => (synced.class().get_root(), path),
                None => (Some(node), format!("{path}/SyncedNode")),
            };
            let id = NodeId::derived(NodeId::ROOT, &path);
            let mut wanted = session.with(|state| {
                let is_it = |node: &NodeId| {
                    let origin = state
                        .replicated
                        .get(*node)
                        .map(|known| known.spawn().origin);
                    *node == id || origin == Some(Origin::taken(id))
                };
                Vec::from_iter(self.wanted.iter().copied().filter(is_it))
            });
            if let Some((root, id)) = root.filter(|root| *root != level).zip(wanted.pop()) {
                self.wanted.remove(&id);
                // Each round of the level can have yielded another scene.
                self.files
                    .extend(wanted.first().map(|_| scene.get_path().to_string()));
                session.with(|state| leaving::keep_ids(state, id, &root, &path_of(&root)));
                taken.push(root.clone());
                found.push(LifeEvent::Found {
                    id,
                    root: root.into(),
                });
            }
        }
        for mut node in nodes
            .iter_shared()
            .filter(|node| node.get_owner().as_ref() == Some(&level))
        {
            node.set_owner(Gd::null_arg());
        }
        taken.iter().for_each(hierarchy::take_out);
        level.free();
        found
            .into_iter()
            .for_each(|event| _ = session.report(event));
    }
}

/// Has the instance or the spawner of a node looked for.
pub(crate) fn seek(state: &mut SessionState, id: NodeId) {
    state.features.travelers_mut().sought().insert(id);
}

/// Ends the journeys between levels. The caller must free the returned nodes.
pub(crate) fn end_session(state: &mut SessionState) -> Vec<Gd<Node>> {
    state.features.travelers_mut().end_session()
}

fn home(state: &SessionState, id: NodeId) -> Option<SceneKey> {
    Some(state.replicated.get(id)?.round().level)
}
