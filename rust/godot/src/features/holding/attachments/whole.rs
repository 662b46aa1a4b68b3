//! A thing of jointed siblings, such as a pistol with its slide, travels as the synced node around
//! them. That has the joints and the scripts, and keeps the paths between them.

use godot::{classes::RigidBody3D, prelude::*};
use synced_protocol::id::NodeId;

use crate::{
    features::holding::state::HoldingState,
    scene::parts::SyncedParts,
    state::{SessionHandle, SessionState},
};

/// Returns the node that an attached one takes along, which is itself unless it has jointed
/// siblings. Returns `None` if the node around those has other bodies too, or is a level.
pub(crate) fn of(state: &SessionState, id: NodeId) -> Option<NodeId> {
    let Some(mounted) = state.features.attachments().mounted(id) else {
        return Some(id);
    };
    let parts = mounted.dragged.parts().iter();
    let parts = parts.filter(|part| part.is_instance_valid());
    if !mounted.root.is_instance_valid()
        || parts.clone().all(|part| mounted.root.is_ancestor_of(part))
    {
        return Some(id);
    }
    let whole = state.replicated.get(id)?.spawn().parent.anchor;
    let top = mounted.root.get_parent()?;
    let is_attached = |child: &Gd<Node>| {
        let child = state.directory.id_of(child.instance_id());
        child.is_some_and(|child| state.features.attachments().shown(child).is_some())
    };
    let belongs = |child: Gd<Node>| {
        let is_part = |part: &Gd<RigidBody3D>| part.instance_id() == child.instance_id();
        child.instance_id() == mounted.root.instance_id()
            || !child.is_class("PhysicsBody3D")
            || parts.clone().any(is_part)
            || is_attached(&child)
    };
    // The nodes of a level leave the tree one by one, so the directory may have lost this one.
    let is_top = state.replicated.get(id)?.spawn().parent.path.is_empty()
        && whole != NodeId::ROOT
        && state.roots.root_around(&top).as_ref() != Some(&top);
    (is_top
        && parts.clone().all(|part| top.is_ancestor_of(part))
        && top.get_children().iter_shared().all(belongs))
    .then_some(whole)
}

/// Returns the attached part with which a node moves. A parked node has no joints in effect.
pub(crate) fn lead(state: &SessionState, whole: NodeId) -> Option<NodeId> {
    state.replicated.children(whole).find(|&part| {
        let mut holders = state.features.attachments().chain(part, &state.replicated);
        state.features.attachments().shown(part).is_some()
            && (of(state, part) == Some(whole) || state.lives.is_parked(whole))
            && holders.any(|(_, held)| held.travels)
    })
}

/// Adds a parked instance to the tree. Joints take their frames from the poses at that moment, so
/// its bodies enter in the poses in which they were built. Runs scripts.
pub(crate) fn add(session: &SessionHandle, root: &Gd<Node>, parent: &Gd<Node>) {
    let joints = root.find_children_ex("").type_("Joint3D").owned(false);
    let joints = joints.done();
    // A script may have joined two bodies in any pose, and such a joint moves with its parent.
    let is_built = |joint: Gd<Node>| {
        joint.get_owner().is_some()
            || joint
                .get_parent()
                .is_some_and(|at| !at.is_class("RigidBody3D"))
    };
    let mut poses = Vec::new();
    if !joints.is_empty() && joints.iter_shared().all(is_built) {
        let parts = SyncedParts::of(session, root).nodes.into_iter();
        poses.extend(parts.filter_map(|part| {
            let body = part.class().get_root().filter(|body| body != root)?;
            Some((
                body.try_cast::<RigidBody3D>().ok()?,
                part.class().first_transform()?,
            ))
        }));
    }
    let mut exchange = || {
        for (body, pose) in poses
            .iter_mut()
            .filter(|(body, _)| body.is_instance_valid())
        {
            let present = body.get_transform();
            body.set_transform(std::mem::replace(pose, present));
        }
    };
    exchange();
    parent
        .clone()
        .add_child_ex(root)
        .force_readable_name(true)
        .done();
    exchange();
}
