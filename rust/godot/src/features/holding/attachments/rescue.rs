//! Takes a node out of an ancestor that is leaving the tree, before Godot frees both. A traveler is
//! parked, and a reparented node drops where it is.

use godot::{
    classes::{Engine, object::ConnectFlags},
    prelude::*,
};
use synced_protocol::id::NodeId;
use synced_scene::LifeEvent;

use super::whole;
use crate::{
    engine::{
        hierarchy::{self_and_ancestors, take_out},
        pose::GlobalPose,
    },
    features::holding::{state::HoldingState, travel::leaving},
    scene::{confirm, report},
    state::SessionHandle,
};

/// Prepares the rescue of a node that is leaving the tree. `home` is its parent from before the
/// session reparented it. Returns whether the node is a traveler.
pub(crate) fn prepare(
    session: &SessionHandle,
    id: NodeId,
    root: &Gd<Node>,
    home: Option<InstanceId>,
) -> bool {
    let handle = session.clone();
    if let Some((park, parent)) = session
        .with(|state| leaving::prepare(state, id, root))
        .zip(root.get_parent())
    {
        confirm_pose(session, id);
        after_exit(parent, root, move |root| {
            take_out(root);
            handle.with(&park);
        });
        return true;
    }
    if session
        .with(|state| state.features.attachments().is_in_hand(id) && whole::of(state, id).is_none())
        && !root.is_queued_for_deletion()
    {
        let message = "this held body stays in its level, because it is jointed to others. To take \
            them along, make them the only bodies below a node that has a SyncedNode";
        report::warning(root, message);
    }
    if let Some((freed, parent)) = home.and_then(|home| find_refuge(session, id, root, home)) {
        let pose = GlobalPose::of(root);
        after_exit(freed, root, move |root| {
            drop_into(&handle, id, root, &parent, pose)
        });
    }
    false
}

/// Moves a root that is outside the tree to `parent`, until the session has decided on its place.
pub(crate) fn drop_into(
    session: &SessionHandle,
    id: NodeId,
    root: &Gd<Node>,
    parent: &Gd<Node>,
    pose: Option<GlobalPose>,
) {
    if parent.is_instance_valid() && parent.is_inside_tree() {
        take_out(root);
        parent.clone().add_child(root);
        if let Some(pose) = pose {
            pose.apply(root);
        }
        session.with(|state| state.note(LifeEvent::Rescued(id)));
    }
}

/// Proposes the pose at which a traveler lands if its player never opens another level.
fn confirm_pose(session: &SessionHandle, id: NodeId) {
    session.with(|state| {
        let mut targets = confirm::held_live_targets(state, id);
        // The root's pose has no getter, so no script runs.
        targets.retain(|(property, _)| {
            state
                .scene
                .get(id)
                .is_some_and(|node| node.config().is_pose(property.0.into()))
        });
        if !state.lives.is_ending(id)
            && leaving::followed_player(state, id) == Some(state.connection.me())
        {
            confirm::propose_settled(
                state,
                id,
                targets
                    .iter()
                    .map(|(property, target)| (*property, target.get()))
                    .collect(),
            );
        }
    });
}

/// Returns the nearest ancestor that is queued for deletion, and the parent for the root afterward.
fn find_refuge(
    session: &SessionHandle,
    id: NodeId,
    root: &Gd<Node>,
    home: InstanceId,
) -> Option<(Gd<Node>, Gd<Node>)> {
    let queued = || self_and_ancestors(root).filter(|node| node.is_queued_for_deletion());
    let (nearest, topmost) = (
        queued().next().filter(|node| node != root)?,
        queued().last()?,
    );
    // A node ends with its original scene.
    let home = Gd::<Node>::try_from_instance_id(home)
        .ok()
        .filter(|home| self_and_ancestors(home).all(|node| node != topmost))?;
    session.with(|state| {
        // The session decides whether a spawned scene is despawned with a synced ancestor.
        let is_kept = id.is_derived()
            || queued().all(|node| state.directory.id_of(node.instance_id()).is_none());
        // Without a session, the node's id is derived from its path.
        let parent = topmost.get_parent().filter(|_| !state.connection.is_idle());
        is_kept.then(|| (nearest, parent.unwrap_or(home)))
    })
}

/// Calls `rescue` if `ancestor` leaves the tree in this frame, and takes the root along.
fn after_exit(mut ancestor: Gd<Node>, root: &Gd<Node>, rescue: impl Fn(&Gd<Node>) + 'static) {
    let (root, frame) = (root.clone(), Engine::singleton().get_process_frames());
    let on_exit = Callable::from_fn("rescue", move |_| {
        if root.is_instance_valid()
            && !root.is_inside_tree()
            && root.get_parent().is_some()
            && Engine::singleton().get_process_frames() == frame
        {
            rescue(&root);
        }
    });
    ancestor.connect_flags("tree_exited", &on_exit, ConnectFlags::ONE_SHOT);
}
