//! Shows a body as stuck from its hit until the log has attached it.
//!
//! ```text
//! a copy stops at its hit -> the contact is confirmed -> the mover proposes the attachment
//! ```
//! Each step replaces the place of the one before. A body falls off if the next step fails to come.

use godot::prelude::*;
use synced_physics::{ObjectId, STICKING_TIME_MAX};
use synced_protocol::{
    attachment::{Attachment, HolderKind},
    contact::ContactClaim,
    id::NodeId,
    input::Pose,
    mutation::ParentRef,
};
use synced_scene::Hit;
use synced_transport::clock;

use super::{holders, mounting};
use crate::{
    engine::{driven_body::node_in_tree, hierarchy::self_and_ancestors, space},
    features::holding::state::HoldingState,
    scene::tree,
    state::{SessionHandle, SessionState},
};

/// Whether a body is shown in something that it has hit.
pub(crate) fn is_stuck(state: &SessionState, id: NodeId) -> bool {
    sticks(state, id)
        && state
            .features
            .attachments()
            .shown(id)
            .is_some_and(|held| held.mount.is_fixed_to_node())
}

/// Returns the attachment that keeps a body where it is, in a collider.
pub(crate) fn here(
    state: &SessionState,
    id: NodeId,
    collider: ObjectId,
) -> Option<(NodeId, Attachment)> {
    let pose = space::root::shared_pose(&holders::root(state, id)?);
    let collider = node_in_tree(collider)?.try_cast().ok()?;
    let attachment = match holders::reference(state, &collider) {
        Some(holder) => fixed(
            state,
            holder,
            space::root::shared_pose(&collider).inverse() * pose,
        ),
        None => in_parent(state, id, pose)?,
    };
    Some((id, attachment))
}

/// Handles a hit of this game's copy. Runs setters.
pub(crate) fn predict(session: &SessionHandle, id: NodeId, attachment: Attachment) {
    session.with(|state| {
        // The verdict may have overtaken the copy.
        if state
            .features
            .attachments_mut()
            .entry(id)
            .foreseen()
            .is_none()
        {
            foresee(state, id, attachment, false);
        }
    });
    mounting::update_node(session, id);
}

/// Handles a contact of the log.
pub(crate) fn confirm(state: &mut SessionState, claim: &ContactClaim) {
    let (id, holder) = (claim.striker.collider.anchor, &claim.target.collider);
    if !claim.sticks || !sticks(state, id) {
        return;
    }
    let [own, other] = claim.sides().map(|side| Pose::from(side.pose));
    let attachment = if *holder == ParentRef::at(NodeId::ROOT) {
        in_parent(state, id, own)
    } else {
        tree::resolve_parent(state, holder)
            .map(|_| fixed(state, holder.clone(), other.inverse() * own))
    };
    if let Some(attachment) = attachment {
        foresee(state, id, attachment, true);
    }
}

fn sticks(state: &SessionState, id: NodeId) -> bool {
    state
        .scene
        .get(id)
        .is_some_and(|node| node.config().policy.sticks)
}

fn foresee(state: &mut SessionState, id: NodeId, attachment: Attachment, is_confirmed: bool) {
    let until = clock::now() + STICKING_TIME_MAX;
    state.features.attachments_mut().foresee(
        id,
        attachment,
        Hit {
            until,
            is_confirmed,
        },
    );
}

/// Other games cannot find a wall with a generated name, so a node above the body stands for it.
fn in_parent(state: &SessionState, id: NodeId, pose: Pose) -> Option<Attachment> {
    let root = holders::root(state, id)?.upcast();
    self_and_ancestors(&root).skip(1).find_map(|above| {
        let above: Gd<Node3D> = above.try_cast().ok()?;
        let offset = space::root::shared_pose(&above).inverse() * pose;
        Some(fixed(state, holders::reference(state, &above)?, offset))
    })
}

fn fixed(state: &SessionState, holder: ParentRef, offset: Pose) -> Attachment {
    Attachment::new(holders::mount(state, holder, HolderKind::Node, offset))
}
