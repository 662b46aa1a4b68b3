//! Reacts to hands and snap zones picking up and dropping pickables.

use godot::{
    classes::{Node, Node3D, RigidBody3D},
    prelude::*,
};
use synced_physics::BodyEvent;
use synced_protocol::id::PlayerId;

use super::{
    claim::{Claim, Holder, Step},
    pickable::Pickable,
    registry::XrTools,
    script,
};
use crate::{
    features::grab::{OwnershipStatus, can_be_taken},
    send::propose,
    state::{SceneNode, SessionHandle, Shared},
};

/// Performs the next action for a pickable. Returns whether the pickable must be checked again in
/// the next frame.
pub(super) fn follow(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &mut Pickable,
) -> bool {
    let by = script::call(pickable.node(), "get_picked_up_by", &[]);
    let by = by.try_to::<Gd<Node3D>>().ok();
    let was_loose = pickable.replace_loose(by.is_none());
    if by.is_none() && !was_loose {
        // A snap zone takes a pickable at the end of the frame in which it was dropped.
        return true;
    }
    if !pickable.is_alive() {
        return false;
    }
    let holder = holder(tools, pickable, by.as_ref());
    if matches!(holder, Holder::Nothing | Holder::Player) {
        tools.with(|tools| tools.left_snap_zone(pickable.node()));
    }
    let (status, can_be_taken) = session.with(|state| {
        let synced = pickable.synced();
        (
            OwnershipStatus::of(state, synced),
            can_be_taken(state, synced),
        )
    });
    let (claim, step) = pickable.advance(holder, status, can_be_taken);
    match step {
        Step::Wait => {}
        Step::Request => propose::request_grab(session, pickable.synced()),
        Step::Release => _ = propose::release_ownership(session, pickable.synced()),
        Step::Announce => announce(tools, pickable, by),
        Step::Deny(owner) => deny(tools, pickable, owner, by),
        Step::Done => {}
    }
    if matches!(holder, Holder::SnapZone { is_known: true, .. }) && claim == Claim::None {
        with_node(session, tools, pickable.node(), SceneNode::body_seated);
    }
    matches!(step, Step::Wait | Step::Request | Step::Announce)
}

fn holder(tools: &Shared<XrTools>, pickable: &mut Pickable, by: Option<&Gd<Node3D>>) -> Holder {
    let Some(by) = by else { return Holder::Nothing };
    let zone = tools.with(|tools| tools.snap_zone(by.instance_id()));
    let Some(zone) = zone else {
        pickable.unseat();
        return Holder::Player;
    };
    Holder::SnapZone {
        is_known: zone.class().holds(pickable.node()),
        is_seated: pickable.is_seated(by),
    }
}

fn announce(tools: &Shared<XrTools>, pickable: &Pickable, zone: Option<Gd<Node3D>>) {
    let zone = zone.and_then(|zone| tools.borrow().snap_zone(zone.instance_id()));
    if let Some(zone) = zone {
        zone.class().announce(Some(pickable.node().clone()));
    }
}

/// Makes the local holder drop a pickable that this player could not get.
fn deny(tools: &Shared<XrTools>, pickable: &mut Pickable, owner: PlayerId, by: Option<Gd<Node3D>>) {
    pickable.lock(owner != PlayerId::SERVER);
    let is_zone = |by: &Gd<Node3D>| by.has_method("has_snapped_object");
    let is_hand = by.is_some_and(|by| by.is_instance_valid() && !is_zone(&by));
    script::call(pickable.node(), "drop", &[]);
    if !pickable.node().is_instance_valid() {
        return;
    }
    if let Ok(mut body) = pickable.node().clone().try_cast::<RigidBody3D>() {
        body.set_linear_velocity(Vector3::ZERO);
        body.set_angular_velocity(Vector3::ZERO);
    }
    for node in tools.with(|tools| tools.nodes().to_vec()) {
        if is_hand && node.is_instance_valid() && pickable.node().is_instance_valid() {
            node.emit(
                "grab_denied",
                &[
                    pickable.node().to_variant(),
                    i64::from(owner.0).to_variant(),
                ],
            );
        }
    }
}

/// Handles XR Tools picking up a pickable. XR Tools now holds and freezes the body.
pub(super) fn picked_up(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Gd<Node3D>) {
    tools.with(|tools| tools.mark(pickable.instance_id_unchecked()));
    with_node(session, tools, pickable, |node| {
        node.tell_body(BodyEvent::Taken);
    });
}

/// Handles XR Tools dropping and unfreezing a pickable.
pub(super) fn dropped(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Gd<Node3D>) {
    tools.with(|tools| tools.mark(pickable.instance_id()));
    let_go(session, tools, pickable);
}

/// Makes the pickable of a hand or a snap zone jump with it.
pub(super) fn jumped(session: &SessionHandle, tools: &Shared<XrTools>, holder: &Gd<Node>) {
    if let Ok(pickable) = script::get(holder, "picked_up_object").try_to() {
        let me = session.with(|state| state.connection.me());
        with_node(session, tools, &pickable, |node| node.jumped_with(me));
    }
}

/// Freezes the body again if another player holds it.
fn let_go(session: &SessionHandle, tools: &Shared<XrTools>, pickable: &Gd<Node3D>) {
    let me = session.with(|state| state.connection.me());
    with_node(session, tools, pickable, |node| node.body_let_go(me));
}

/// Calls `f` with a pickable's synced node, unless either has been freed.
fn with_node<R>(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &Gd<Node3D>,
    f: impl FnOnce(&mut SceneNode) -> R,
) -> Option<R> {
    let id = tools.with(|tools| {
        let pickable = tools.pickable(pickable.instance_id_unchecked());
        let pickable = pickable.filter(|pickable| pickable.is_alive())?;
        pickable.synced().class().id()
    })?;
    session.with(|state| state.scene.get_mut(id).map(f))
}

/// Verifies a holder's `has_picked_up` signal. If the pickable was disabled in the meantime, the
/// holder must drop it, or it could never pick up anything else.
pub(super) fn check_hold(tools: &Shared<XrTools>, by: &Gd<Node>, pickable: &Gd<Node3D>) {
    let is_shared = tools.borrow().pickable(pickable.instance_id()).is_some();
    if is_shared && !script::call(pickable, "is_picked_up", &[]).booleanize() {
        script::call(by, "drop_object", &[]);
    }
}

/// Drops a pickable by calling `release` with the pickable's signals blocked.
pub(super) fn quietly(
    session: &SessionHandle,
    tools: &Shared<XrTools>,
    pickable: &Gd<Node3D>,
    release: impl FnOnce(),
) {
    let mut node = pickable.clone();
    node.set_block_signals(true);
    release();
    if node.is_instance_valid() {
        node.set_block_signals(false);
        let_go(session, tools, pickable);
    }
}
