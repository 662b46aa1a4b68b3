//! Reports the nodes that leave the tree to their state machine, and explains its verdicts on what
//! scripts have done.

use std::rc::Rc;

use godot::prelude::*;
use synced_protocol::id::NodeId;
use synced_scene::{Departure, Fault, LifeEvent};

use super::{
    advice::{self, Goal},
    declaration, last_values, report, tree,
};
use crate::{
    engine::{hierarchy, pose::GlobalPose},
    state::{SessionHandle, SessionQueries, SessionState},
};

/// Records that the game takes a `SyncedNode` out of the tree. `carried_from` is its root's parent
/// before the session reparented it.
pub(crate) fn left_tree(
    session: &SessionHandle,
    id: NodeId,
    node: &Gd<Node>,
    root: Option<Gd<Node>>,
    carried_from: Option<InstanceId>,
) {
    let declaration = declaration::of_unbound(session, id).map(Box::new);
    let is_prepared = |root| session.hooks().rescue(session, id, root, carried_from);
    let may_travel = root.as_ref().is_some_and(is_prepared);
    session.with(|state| {
        let is_kept = carried_from.is_some() && id.is_derived() && !may_travel;
        let departure = describe(state, id, node, root).map(|departure| Departure {
            may_travel,
            declaration,
            carried_at: is_kept.then(|| GlobalPose::of(&departure.root)).flatten(),
            ..departure
        });
        unregister(state, id, node, departure.map(Box::new));
    });
}

fn describe(
    state: &SessionState,
    id: NodeId,
    node: &Gd<Node>,
    root: Option<Gd<Node>>,
) -> Option<Departure<SessionState>> {
    let left = state
        .scene
        .get(id)
        .filter(|_| state.connection.is_joined())?;
    let root = Rc::new(root.or_else(|| left.is_alive().then(|| left.root().clone()))?);
    let path = hierarchy::text(&node.get_path());
    let root_path = match path.rsplit_once('/') {
        Some((above, _)) if node.get_parent().as_ref() == Some(&*root) => format!("{above}/"),
        _ if root.is_inside_tree() => format!("{}/", root.get_path()),
        _ => format!("{path}/"),
    };
    let is_held = left.is_claimed_by(state.connection.me());
    Some(Departure {
        id,
        instance: hierarchy::key(node),
        parent: tree::parent_of(state, &root),
        path,
        root_path,
        home: left.home().map(str::to_owned),
        is_held,
        may_despawn: state.may_despawn(id, is_held),
        was_queued: root.is_queued_for_deletion(),
        is_opened_scene: left.spawned_with().is_none()
            && root.get_owner().is_none()
            && !root.get_scene_file_path().is_empty(),
        may_travel: false,
        listed: left.config().properties.len(),
        last_values: last_values::collect(state, id).unwrap_or_default(),
        carried_at: None,
        declaration: None,
        root,
    })
}

/// Unregisters a `SyncedNode`, unless another instance has replaced it.
pub(crate) fn unregister(
    state: &mut SessionState,
    id: NodeId,
    node: &Gd<Node>,
    departure: Option<Box<Departure<SessionState>>>,
) {
    if !state.is_registered(id, node.instance_id_unchecked()) {
        return;
    }
    // The rejection of a pending proposal or of the despawn may still need the path.
    if let Some(departure) = &departure {
        state.former_paths.insert(id, departure.path.clone());
    } else if state.proposals.has_node(id) && node.is_inside_tree() {
        state.former_paths.insert(id, node.get_path().to_string());
    }
    state.unregister(id);
    state.note(LifeEvent::Left { id, departure });
}

/// Sends the despawns of the freed and the pooled nodes in the middle of a frame. Runs scripts.
pub(crate) fn run_if_final(session: &SessionHandle) {
    session.report(LifeEvent::DeparturesDue { only_final: true });
}

/// Explains an operation that a script has applied only to the local tree.
pub(crate) fn report_local(session: &SessionHandle, id: NodeId, fault: Fault) {
    let rights = session.with(|state| advice::for_rights(state, id, Goal::Change));
    let (path, message) = match fault {
        Fault::Freed {
            path,
            is_protected,
            may_write,
        } => {
            let protection = "The node is part of the scene file: enable players_can_despawn";
            let advice = match (is_protected, may_write) {
                (true, true) => protection.to_owned(),
                (true, false) => format!("{protection}. {rights}"),
                (false, _) => rights,
            };
            let cause = "because this player may not despawn it";
            (
                path,
                format!(
                    "the node was freed only locally, {cause}. {advice}. If every game runs this \
                     code or animation, free the node only where is_authority() is true"
                ),
            )
        }
        Fault::Removed { path, is_authored } => {
            let unpooled = "Only spawned scenes can be removed for everyone and added again. Call \
                despawn(), or sync visible and hide it";
            let advice = if is_authored { unpooled } else { &rights };
            (
                path,
                format!("the node was removed from the tree only locally. {advice}"),
            )
        }
        Fault::Replaced { path } => {
            let message = "the root was replaced only locally: other players keep the old root. To \
                replace a node for everyone, despawn it and spawn another";
            (path, message.to_owned())
        }
        _ => {
            let message = "the node was reparented only locally, so it is moved back. Use \
                reparent_synced() instead of reparent()";
            return report::error_at(session, id, message);
        }
    };
    report::error_in(&path, &message);
}
