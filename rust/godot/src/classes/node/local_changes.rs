//! `SyncedNode`: reports `duplicate()` and renames, which change only the local tree.

use godot::{classes::Engine, prelude::*};

use super::SyncedNode;
use crate::{classes::context, engine::error_log, scene::report};

/// The metadata that holds a `SyncedNode`'s own instance id. `duplicate()` copies it unchanged.
const ORIGINAL: &str = "_synced_original";

impl SyncedNode {
    /// Marks the node as an original. Returns whether the node was created by `duplicate()`.
    pub(super) fn take_copy_mark(&mut self) -> bool {
        let this = self.to_gd();
        let marked = this.has_meta(ORIGINAL).then(|| this.get_meta(ORIGINAL));
        let own = this.instance_id().to_variant();
        self.base_mut().set_meta(ORIGINAL, &own);
        marked.is_some_and(|marked| marked != own)
    }

    /// Reports a duplicated node that enters the tree during a session. Nodes that were duplicated
    /// together are reported once.
    pub(super) fn report_copy(&self) {
        let frame = Engine::singleton().get_process_frames();
        let is_reported = context::session().with(|state| {
            state.connection.is_joined()
                && !state.scene.runs_shared_code()
                && error_log::is_first(("copy", frame))
        });
        if is_reported {
            let message = "the node was copied with duplicate(), so it is synced only if every \
                player adds a copy at the same path. To add it for everyone, list its scene in a \
                SyncedSpawner and call spawn()";
            report::error(&self.to_gd(), message);
        }
    }

    /// Called when the node or one of its ancestors is renamed.
    pub(super) fn path_renamed(&mut self) {
        let Some((id, root)) = self.id.zip(self.get_root()) else {
            return;
        };
        let former = std::mem::replace(&mut self.root_name, root.get_name());
        let is_local = former != self.root_name
            && context::session().with(|state| {
                let node = state.scene.get(id).filter(|node| node.binding().is_some());
                node.is_some_and(|node| node.property_id("name").is_none())
                    && !state.scene.runs_shared_code()
                    && error_log::is_first(("rename", root.instance_id()))
            });
        if is_local {
            let message = format!(
                "the root was renamed only locally: other players still call it \"{former}\". \
                 Add \"name\" to confirmed_properties, or rename it in code that every player \
                 runs, such as a synced call"
            );
            report::error(&self.to_gd(), &message);
        }
    }
}
