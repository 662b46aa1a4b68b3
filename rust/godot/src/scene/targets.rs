//! Resolves the property paths of a node.

use synced_protocol::id::NodeId;

use super::report;
use crate::{
    engine::property::{PathFault, PropertyTarget},
    state::{PropertyKey, SessionHandle},
};

/// Resolves a node's property paths, once until it is bound. Reports the first invalid path.
pub(crate) fn resolve(session: &SessionHandle, id: NodeId) -> Option<Vec<PropertyTarget>> {
    super::shift::follow(session);
    let known = session.with(|state| state.scene.visit(id)?.targets_mut().clone());
    if let Some(known) = known.filter(|known| known.iter().all(PropertyTarget::is_alive)) {
        return Some(known);
    }
    let (root, properties) = session.with(|state| {
        let node = state.scene.alive(id)?;
        Some((node.root().clone(), node.config().properties.clone()))
    })?;
    let mut targets = Vec::with_capacity(properties.len());
    for (at, (path, _)) in PropertyKey::all_of(id).zip(&*properties) {
        match PropertyTarget::resolve(&root, path) {
            Ok(target) => targets.push(target),
            Err(fault @ PathFault::Type { .. }) => {
                targets.push(turn_off(session, at, &fault.to_string()));
            }
            Err(fault) => {
                report::error_at(session, id, &format!("{fault}. The node is not synced."));
                return None;
            }
        }
    }
    session.with(|state| {
        let node = state
            .scene
            .visit(id)
            .filter(|node| node.binding().is_none())?;
        node.targets_mut().replace(targets.clone())
    });
    Some(targets)
}

/// Disables a property that cannot be synced, and reports the error once. The node's other
/// properties are still synced.
pub(crate) fn turn_off(session: &SessionHandle, at: PropertyKey, fault: &str) -> PropertyTarget {
    let message = format!(
        "{fault}. The property is not synced until the node is added again, but its others are."
    );
    report::error_at(session, at.node, &message);
    PropertyTarget::off()
}
