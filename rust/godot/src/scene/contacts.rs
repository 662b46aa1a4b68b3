//! Tells scripts of the contacts between two players' things.

use godot::prelude::*;
use synced_protocol::{
    contact::{ContactClaim, Sighting},
    mutation::ParentRef,
};

use super::tree;
use crate::{
    engine::{math, space},
    state::{SessionHandle, SessionState},
};

/// Emits a signal of both `SyncedNode`s. Runs scripts.
pub(crate) fn announce(session: &SessionHandle, signal: &str, claim: &ContactClaim) {
    for sides @ [own, _] in [
        [&claim.striker, &claim.target],
        [&claim.target, &claim.striker],
    ] {
        if let Some((node, contact)) = session.with(|state| {
            Some((
                state.synced_node(own.collider.anchor)?,
                describe(state, claim, sides),
            ))
        }) {
            node.emit(signal, vslice![contact]);
        }
    }
}

/// Returns the signal's argument for the first of the two sides.
pub(crate) fn describe(
    state: &SessionState,
    claim: &ContactClaim,
    [own, other]: [&Sighting; 2],
) -> VarDictionary {
    let mut contact = VarDictionary::new();
    for (key, value) in [
        ("collider", collider(state, own).to_variant()),
        ("player_id", i64::from(own.player.0).to_variant()),
        ("other_collider", collider(state, other).to_variant()),
        ("other_player_id", i64::from(other.player.0).to_variant()),
        (
            "position",
            math::vector3(space::root::pose().spatial.point(claim.position.into())).to_variant(),
        ),
        ("time_usec", claim.time().0.cast_signed().to_variant()),
    ] {
        contact.set(key, &value);
    }
    contact
}

/// Returns the collider of a claim's side. The referee follows from the sides' anchors, so a path
/// through another synced node leads nowhere.
pub(crate) fn collider(state: &SessionState, side: &Sighting) -> Option<Gd<Node>> {
    let name = &side.collider;
    find(state, name)
        .filter(|node| tree::parent_ref(state, &node.clone().into()).path.len() >= name.path.len())
}

/// Returns a collider that another game has named, if this one has it.
pub(crate) fn find(state: &SessionState, name: &ParentRef) -> Option<Gd<Node>> {
    tree::resolve_parent(state, name)
        .map(|node| Gd::clone(&node))
        .filter(|node| node.is_class("Node3D") || node.is_class("Node2D"))
}
