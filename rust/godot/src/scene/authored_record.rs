//! Records the state that a scene's own node has before a session changes it.

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{deferred, targets};
use crate::{
    engine::{pose, variant},
    state::{AuthoredNode, AuthoredValue, SessionHandle},
};

/// Records the state of a scene node, unless that was done in this session. Runs getters.
pub(crate) fn record(session: &SessionHandle, id: NodeId) {
    let Some((mut authored, properties)) = session.with(|state| {
        let node = state.scene.alive(id)?;
        if node.spawned_with().is_some()
            || !state.authored.lacks(node.handle())
            || node.concealment().is_some()
        {
            return None;
        }
        let parent = node
            .root()
            .get_parent()
            .filter(|parent| parent.is_inside_tree())?;
        let authored = AuthoredNode {
            node: node.handle().clone(),
            root: node.root().clone(),
            parent_path: parent.get_path(),
            parent,
            index: node.root().get_index(),
            transform: Variant::nil(),
            visibility: node.handle().class().audience().visibility,
            values: Vec::new(),
        };
        Some((authored, node.config().properties.clone()))
    }) else {
        return;
    };
    authored.transform = authored.root.get("transform");
    let targets = targets::resolve(session, id).unwrap_or_default();
    let snapshot = session.with(|state| deferred::snapshot(state, id));
    let values =
        properties
            .iter()
            .zip(targets)
            .enumerate()
            .filter_map(|(index, ((path, _), target))| {
                let before = snapshot
                    .as_ref()
                    .and_then(|known| known.value(index))
                    .cloned();
                let local = before
                    .or_else(|| target.read())
                    .filter(|local| variant::is_finite(local))?;
                let value = session.with(|state| variant::to_value(&local, &state.directory));
                Some(AuthoredValue {
                    index,
                    target,
                    is_global: pose::is_global(path),
                    value: value.map_err(|_| variant::copy(&local)),
                    last: None,
                })
            });
    authored.values = values.collect();
    session.with(|state| state.authored.insert(authored));
}
