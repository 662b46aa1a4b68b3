//! Converts between holders in the scene and their references in the log.

use godot::{classes::ClassDb, prelude::*};
use synced_protocol::{
    attachment::{Coupling, HolderKind, Mount},
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::{OnOwnerLeft, ParentRef},
};
use synced_transport::clock;

use crate::{
    engine::{hierarchy::self_and_ancestors, math, space},
    features::holding::travel::travelers::HolderKey,
    scene::tree,
    state::{SceneNode, SessionState},
    tracker::Tracker,
};

/// The root of a node, if it is a `Node3D` in the tree.
pub(crate) fn root(state: &SessionState, id: NodeId) -> Option<Gd<Node3D>> {
    let root = state.scene.alive(id)?.root().clone().try_cast::<Node3D>();
    root.ok().filter(|root| root.is_inside_tree())
}

/// The global pose of a node in the tree.
pub(crate) fn pose(node: &Gd<Node3D>) -> Pose {
    math::pose(node.get_global_transform())
}

/// Gives a node in the tree a global pose, and keeps its scale. May run scripts.
pub(crate) fn move_to(node: &mut Gd<Node3D>, pose: Pose) {
    let scale = node.get_global_basis().get_scale();
    node.set_global_transform(math::transform(pose.position, pose.orientation).scaled_local(scale));
}

/// The global pose to which an offset refers. A towed node does not turn with its holder.
pub(crate) fn frame_pose(holder: &Gd<Node3D>, coupling: Coupling) -> Pose {
    let mut frame = pose(holder);
    if coupling == Coupling::Towed {
        frame.orientation = space::root::pose().spatial.rotation().unwrap_or_default();
    }
    frame
}

/// Returns this player's mount that begins now.
pub(crate) fn mount(
    state: &SessionState,
    holder: ParentRef,
    kind: HolderKind,
    offset: Pose,
) -> Mount {
    Mount {
        offset: offset.into(),
        since: state.clock.session_time(clock::now()),
        ..Mount::new(holder, kind, state.connection.me())
    }
}

/// Like [`mount`], for the node `id` in a hand, which is [`NodeId::ROOT`] unless it is synced.
pub(crate) fn in_hand(state: &SessionState, id: NodeId, hand: NodeId, offset: Pose) -> Mount {
    let is_public = state
        .replicated
        .ancestry(hand)
        .all(|node| node.visibility().is_public);
    let is_shown = state.scene.get(hand).is_some_and(|node| {
        let config = node.config();
        node.tracker().is_some() || config.has_live_position() && config.has_live_rotation()
    });
    let is_streamed =
        !(is_public && is_shown && state.scene.get(id).is_some_and(SceneNode::is_attachable));
    Mount {
        is_streamed,
        ..mount(state, ParentRef::at(hand), HolderKind::Hand, offset)
    }
}

/// Returns the only valid reference to a holder, or `None` if other games have no such node.
pub(crate) fn reference(state: &SessionState, holder: &Gd<Node3D>) -> Option<ParentRef> {
    let holder = holder.clone().upcast::<Node>();
    // These have the same path in every game, but belong to its own player.
    let mut unsynced = self_and_ancestors(&holder)
        .take_while(|above| state.directory.id_of(above.instance_id()).is_none());
    if !holder.is_inside_tree()
        || unsynced.any(|above| above.is_class("XROrigin3D") || above.is_class("Camera3D"))
    {
        return None;
    }
    let reference = tree::path_from(state, &holder.into(), |node| {
        state.directory.id_of(node.instance_id())
    });
    (!reference.path.contains('@')).then_some(reference)
}

/// Returns the holder of `root`, if this game has it and it is what the mount claims.
pub(super) fn resolve(
    state: &SessionState,
    mount: &Mount,
    root: &Gd<Node3D>,
) -> Option<Gd<Node3D>> {
    let holder = Gd::clone(&*tree::resolve_parent(state, &mount.holder)?)
        .try_cast::<Node3D>()
        .ok()?;
    let is_valid = match mount.kind {
        HolderKind::Hand | HolderKind::Holster => mount.holder.path.is_empty(),
        _ if reference(state, &holder)? != mount.holder => false,
        HolderKind::Socket => holder.is_class("SyncedSocket") || is_socket_for(&holder, root),
        HolderKind::Rack => is_rack(&holder),
        HolderKind::Node => has_consent(mount, &holder),
    };
    (is_valid && holder.is_inside_tree() && holder != *root && !root.is_ancestor_of(&holder))
        .then_some(holder)
}

/// Returns the second hand of a mount, if it belongs to the same player as the first.
pub(super) fn resolve_second_hand(
    state: &SessionState,
    mount: &Mount,
    held: &Gd<Node3D>,
) -> Option<Gd<Node3D>> {
    let id = mount.second_hand.as_ref()?.hand;
    let is_own = state.connection.is_implicit()
        || !state.connection.is_joined()
        || state.replicated.is_owned_by(id, mount.player);
    root(state, id).filter(|hand| is_own && hand != held && !held.is_ancestor_of(hand))
}

/// Returns `false` if a player holds on to the hand of an avatar that does not allow it.
pub(super) fn has_consent(mount: &Mount, holder: &Gd<Node3D>) -> bool {
    mount.coupling != Coupling::Towed
        || holder
            .get_parent()
            .is_some_and(|avatar| avatar.is_in_group("_synced_holdable"))
}

/// Whether a node is a `SyncedSocket` whose filter passes `thing`, or an XR Tools snap zone. A
/// script can fill such a zone regardless of its filter.
pub(crate) fn is_socket_for(holder: &Gd<Node3D>, thing: &Gd<Node3D>) -> bool {
    if !holder.is_class("SyncedSocket") {
        return holder.has_method("has_snapped_object");
    }
    let groups: PackedStringArray = ClassDb::singleton()
        .class_get_property(holder, "accepted_groups")
        .try_to()
        .unwrap_or_default();
    groups.is_empty()
        || groups
            .as_slice()
            .iter()
            .any(|group| thing.is_in_group(&StringName::from(group)))
}

/// Whether a node is the `Path3D` of an XR Tools snap path.
pub(crate) fn is_rack(node: &Gd<Node3D>) -> bool {
    node.is_class("Path3D")
        && node
            .get_parent()
            .is_some_and(|parent| parent.has_method("_make_temp_zone"))
}

/// Returns the player for whom a holder stands, such as the owner of an avatar.
pub(crate) fn wearer(state: &SessionState, holder: &ParentRef) -> Option<PlayerId> {
    let mut personal = state
        .replicated
        .ancestry(holder.anchor)
        .filter(|node| node.spawn().policy.on_owner_left == OnOwnerLeft::Despawn);
    personal.find_map(|node| Some(node.owner()).filter(|owner| *owner != PlayerId::SERVER))
}

pub(super) fn key(state: &SessionState, id: NodeId) -> Option<HolderKey> {
    let node = state.scene.alive(id)?;
    let place = match node
        .spawned_with()
        .and_then(|scene| state.directory.root(scene))
    {
        Some(scene) if scene.is_ancestor_of(node.handle().node()) => Ok((
            scene.get_scene_file_path(),
            scene.get_path_to(node.handle().node()).to_string(),
        )),
        _ => Err(id),
    };
    Some(HolderKey {
        tracker: node.tracker().map(Tracker::target),
        place,
    })
}

/// Returns this player's node in the same place, or else any that follows the same controller.
pub(crate) fn find(state: &SessionState, wanted: &HolderKey) -> Option<NodeId> {
    let is_own = |node: &SceneNode| {
        node.is_claimed_by(state.connection.me()) || state.connection.is_implicit()
    };
    let own = state.scene.iter().filter(|(_, node)| is_own(node));
    let keyed = own.filter_map(|(id, _)| Some((key(state, id)?, id)));
    let alike = keyed
        .filter(|(key, _)| key == wanted || key.tracker.is_some() && key.tracker == wanted.tracker);
    alike.max_by_key(|(key, _)| key == wanted).map(|(_, id)| id)
}
