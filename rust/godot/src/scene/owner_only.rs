//! Shows the scene's own value in a property that only the node's owner receives.
//!
//! Other players receive null with version 0. It is replaced as soon as it is stored, so the rest
//! of the extension treats the scene's value as the confirmed one.

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    dormant::SEALED,
    id::{LogIndex, NodeId},
    value::Value,
};

use crate::{
    engine::{pose, property::PropertyTarget, variant},
    state::{NodeHandle, PropertyKey, SessionHandle, SessionState},
};

/// Records the values of a node's sealable properties, the first time it is called for the node.
/// Runs getters.
pub(super) fn remember(session: &SessionHandle, node: &NodeHandle) {
    let is_due = node.is_instance_valid() && node.class().lacks_own_values();
    let Some(root) = is_due.then(|| node.class().get_root()).flatten() else {
        return;
    };
    let config = node.class().config();
    let listed = PropertyKey::all_of(NodeId::ROOT).zip(&*config.properties);
    let hidden = listed.filter(|(at, _)| config.policy.visibility.is_sealable(at.property));
    let values =
        hidden.filter_map(|(at, (path, _))| Some((at.property, read(session, &root, path)?)));
    let values = values.collect();
    if node.is_instance_valid() {
        node.class().keep_own_values(values);
    }
}

fn read(session: &SessionHandle, root: &Gd<Node>, path: &str) -> Option<Value> {
    if !root.is_instance_valid() || (pose::is_global(path) && !root.is_inside_tree()) {
        return None;
    }
    let value = PropertyTarget::resolve(root, path).ok()?.read()?;
    session
        .with(|state| variant::to_value(&value, &state.directory))
        .ok()
}

/// Returns the scene's own value if the session has withheld or sealed the real one.
pub(super) fn substitute(
    state: &SessionState,
    at: PropertyKey,
    value: &Value,
    version: LogIndex,
) -> Option<Value> {
    if *value != SEALED && (version != LogIndex::ZERO || *value != Value::Nil) {
        return None;
    }
    let node = state.scene.alive(at.node)?;
    node.handle().class().own_value(at.property)
}

/// Whether this player has requested a node, and has not received an owner-only value of it yet.
pub(crate) fn is_awaited(state: &SessionState, at: PropertyKey) -> bool {
    let is_requested = || {
        state
            .scene
            .get(at.node)?
            .ownership()
            .filter(|ownership| ownership.is_requested())
    };
    is_withheld(state, at) && is_requested().is_some()
}

/// Whether the stored value of a property stands in for one that this player has not received.
pub(super) fn is_withheld(state: &SessionState, at: PropertyKey) -> bool {
    state.replicated.get(at.node).is_some_and(|known| {
        known.spawn().policy.visibility.is_owner_only(at.property)
            && known.is_confirmed()
            && known.versions().get(usize::from(at.property.0)) == Some(&LogIndex::ZERO)
    })
}

/// Replaces the withheld values of a node that is about to be bound. Runs getters.
pub(super) fn fill(session: &SessionHandle, id: NodeId) {
    let node = session.with(|state| {
        let node = state.scene.alive(id)?;
        let rules = node.config().policy.visibility;
        (rules.owner_only != 0 || !rules.is_public)
            .then(|| (node.handle().clone(), node.config().properties.len()))
    });
    let Some((node, listed)) = node else { return };
    remember(session, &node);
    for at in PropertyKey::all_of(id).take(listed) {
        session.with(|state| {
            let known = state
                .replicated
                .get(id)
                .filter(|known| known.is_confirmed())?;
            let version = *known.versions().get(usize::from(at.property.0))?;
            let own = substitute(state, at, state.replicated.value(at)?, version)?;
            Some(state.replicated.value_mut(at)?.replace(own, version))
        });
    }
}
