//! Tells scripts of contacts.

use godot::prelude::*;
use synced_physics::Forecast;
use synced_protocol::{
    contact::{ContactClaim, ContactKind, Sighting},
    input::Pose,
    mutation::ParentRef,
};

use super::state::ContactState;
use crate::{
    engine::{math, space},
    scene::tree,
    state::{SessionHandle, SessionState},
};

/// Emits the signals of predicted and of failed contacts. Runs scripts.
pub(crate) fn forecast(session: &SessionHandle, news: &[(Forecast, ContactClaim)]) {
    for (forecast, claim) in news {
        let signal = match forecast {
            Forecast::Predicted => "contact_predicted",
            Forecast::Failed => "contact_failed",
        };
        let is_refereed = session.with(|state| state.features.arbiter().is_refereed(claim));
        announce(session, signal, claim, is_refereed);
    }
}

/// Emits a signal of the striker's `SyncedNode`. That of the target follows if the contact
/// `is_refereed`, because nobody checks a mover's report. Runs scripts.
pub(crate) fn announce(
    session: &SessionHandle,
    signal: &str,
    claim: &ContactClaim,
    is_refereed: bool,
) {
    let [striker, target] = claim.sides();
    let views = [[striker, target], [target, striker]];
    for sides @ [own, _] in views.into_iter().take(1 + usize::from(is_refereed)) {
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
    let kind = match claim.kind {
        ContactKind::Hit => "hit",
        ContactKind::Touch => "touch",
        ContactKind::AreaEntry => "area",
        ContactKind::Shot => "shot",
    };
    let is_area = |node: &Gd<Node>| node.is_class("Area3D") || node.is_class("Area2D");
    let find = |side: &Sighting| {
        let must_be_area =
            claim.kind == ContactKind::AreaEntry && std::ptr::eq(side, &claim.target);
        collider(state, side).filter(|node| !must_be_area || is_area(node))
    };
    let transform = |side: &Sighting| {
        let Pose {
            position,
            orientation,
        } = side.pose.into();
        space::root::pose()
            .spatial
            .transform(math::transform(position, orientation))
    };
    for (key, value) in [
        ("kind", kind.to_variant()),
        ("collider", find(own).to_variant()),
        ("player_id", i64::from(own.cause.0).to_variant()),
        ("transform", transform(own).to_variant()),
        ("other_collider", find(other).to_variant()),
        ("other_player_id", i64::from(other.cause.0).to_variant()),
        ("other_transform", transform(other).to_variant()),
        (
            "position",
            math::vector3(space::root::pose().spatial.point(claim.position.into())).to_variant(),
        ),
        ("sticks", claim.sticks.to_variant()),
        ("time_usec", claim.time().0.cast_signed().to_variant()),
    ] {
        contact.set(key, &value);
    }
    contact
}

/// Returns the collider of a claim's side. The referee follows from the sides' anchors, so a path
/// through another synced node leads nowhere.
fn collider(state: &SessionState, side: &Sighting) -> Option<Gd<Node>> {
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
