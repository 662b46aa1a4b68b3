//! The name that a [pooled](super::pool) scene keeps when it is spawned again.

use godot::{classes::Node, prelude::*};
use synced_protocol::id::NodeId;

use crate::state::SessionHandle;

/// Renames the root of a scene that is respawned as `id`, if other players would not accept its
/// current name.
pub(crate) fn adapt(root: &Gd<Node>, id: NodeId) {
    let former = root.get_name().to_string();
    let base = former.rsplitn(3, '_').last().unwrap_or_default();
    let player = id.spawner().unwrap_or_default().0;
    let usual = format!("{base}_{player}_{}", id.counter());
    if !is_earlier_name(&former, &usual) {
        root.clone().set_name(&usual);
    }
}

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

/// Whether `name` equals `usual` except for a lower counter. `name` may come from the network, and
/// any other name could collide with another node's.
fn is_earlier_name(name: &str, usual: &str) -> bool {
    fn split(name: &str) -> Option<(&str, u32)> {
        let (prefix, digits) = name.rsplit_once('_')?;
        let counter: u32 = digits.parse().ok()?;
        (counter.to_string() == digits).then_some((prefix, counter))
    }
    let both = split(name).zip(split(usual));
    both.is_some_and(|(name, usual)| name.0 == usual.0 && name.1 < usual.1)
}

#[cfg(test)]
mod tests {
    use super::is_earlier_name;

    #[test]
    fn a_pooled_name_must_have_the_same_scene_and_player_and_a_lower_counter() {
        assert!(is_earlier_name("Box_2_3", "Box_2_7"));
        for name in [
            "Box_2_7", "Box_2_8", "Box_1_3", "Door_2_3", "Box_2_+3", "Main",
        ] {
            assert!(!is_earlier_name(name, "Box_2_7"), "{name}");
        }
    }
}
