//! The name that a [pooled](super::pool) scene keeps when it is spawned again.

use godot::{classes::Node, prelude::*};
use synced_scene::is_earlier_name;

use crate::state::SessionHandle;

/// Gives a new instance the `name` that it had before it was pooled. Does nothing if the name is
/// invalid, or is in use below `parent`.
pub(crate) fn restore(session: &SessionHandle, root: &Gd<Node>, name: &str, parent: &Gd<Node>) {
    let is_valid = root.is_instance_valid() && parent.is_instance_valid();
    if !is_valid || !is_earlier_name(name, &root.get_name().to_string()) {
        return;
    }
    // The despawned instance keeps its name until it is freed.
    if let Some(mut former) = parent.get_node_or_null(name) {
        let is_in_session = session.with(|state| {
            let id = state.directory.id_of(former.instance_id());
            id.is_none_or(|id| state.replicated.contains(id))
        });
        if is_in_session {
            return;
        }
        former.set_name(&format!("{name}_despawned"));
    }
    if root.is_instance_valid() {
        root.clone().set_name(name);
    }
}
