//! Adds the addon's scripts that replicate an XR Tools node through the public API.

use godot::{
    classes::{Node, ResourceLoader},
    prelude::*,
};

use super::{classes::is_worn, script};
use crate::{engine::hierarchy::path_from_root, scene::report, state::SessionHandle};

/// A script in the addon's `xr_tools` folder, and the name that it gives to its node.
#[derive(Debug, Clone, Copy)]
pub(super) struct Companion(&'static str, &'static str);

impl Companion {
    pub(super) const BUTTON: Self = Self("button", "SyncedTouches");
    pub(super) const DRIVEN: Self = Self("driven", "SyncedTouches");
    pub(super) const RETURN_TIMER: Self = Self("return_timer", "SyncedReturnTimer");
    pub(super) const REMOTE_HAND: Self = Self("remote_hand", "SyncedRemoteHand");
    pub(super) const STAGING: Self = Self("staging", "SyncedStaging");

    pub(super) fn is_below(self, parent: &Gd<Node>) -> bool {
        parent.has_node(self.1)
    }

    pub(super) fn get(self, parent: &Gd<Node3D>) -> Option<Gd<Node3D>> {
        parent
            .is_instance_valid()
            .then(|| parent.try_get_node_as(self.1))?
    }

    /// For a parent that may be entering the tree, when it accepts no children.
    pub(super) fn add_deferred(self, parent: Gd<Node>) {
        Callable::from_fn("add_companion", move |_: &[&Variant]| self.add_to(&parent))
            .call_deferred(&[]);
    }

    /// Does nothing if `parent` already has this companion. Runs scripts.
    pub(super) fn add_to(self, parent: &Gd<Node>) {
        if !parent.is_instance_valid() || self.is_below(parent) {
            return;
        }
        let path = format!("res://addons/synced_node/xr_tools/{}.gd", self.0);
        let loaded = ResourceLoader::singleton().load(&path);
        match loaded.and_then(|resource| {
            script::call(&resource, "new", &[])
                .try_to::<Gd<Node>>()
                .ok()
        }) {
            Some(companion) => parent.clone().add_child(&companion),
            None => report::error(
                parent,
                &format!("cannot load {path}. Include it in the export"),
            ),
        }
    }
}

/// Whether every player has this node, at the same path and position.
pub(super) fn is_everywhere(session: &SessionHandle, node: &Gd<Node>) -> bool {
    let path = || session.with(|state| state.roots.to_session(&path_from_root(node)));
    node.is_instance_valid() && !is_worn(node) && !path().contains('@')
}
