//! Grabs and releases nodes.

use godot::prelude::*;
use synced_protocol::input::InputFrame;

use super::{
    grabs::Grabs,
    handle::GrabHandle,
    hold::{Hold, HoldState},
    holding_hand::Trigger,
    ownership_status::{OwnershipStatus, is_transferable},
    throw::{self, Throw},
};
use crate::{
    scene::{shift, view},
    send::propose,
    state::{NodeHandle, SessionHandle, SessionState, Shared},
};

/// Puts a node into a hand. Returns false if another player owns the node and the session would
/// refuse it.
///
/// # Errors
/// Returns a message if the hand or the node cannot be used for a grab.
pub(crate) fn begin(
    session: &SessionHandle,
    grabs: &Shared<Grabs>,
    grab: &GrabHandle,
    hand: &NodeHandle,
    trigger: Trigger,
) -> Result<bool, String> {
    shift::follow(session);
    let hold = Hold::new(grab, hand, trigger)?;
    session.ensure();
    if !hold.is_alive() {
        return Ok(false);
    }
    let is_foreign = |state: &mut SessionState| {
        let status = OwnershipStatus::of(state, hand);
        matches!(status, OwnershipStatus::Theirs(_) | OwnershipStatus::Free)
            && !state.connection.is_implicit()
    };
    if session.with(is_foreign) {
        return Err("this player does not own the hand".to_owned());
    }
    if grabs.with(|grabs| grabs.hold_mut(grab).is_none()) {
        return begin_new(session, grabs, hold);
    }
    if grabs.with(|grabs| grabs.hold_mut(grab).is_some_and(|held| held.join(hold))) {
        grab.emit("grabbed", &[hand.to_variant()]);
    }
    Ok(true)
}

fn begin_new(session: &SessionHandle, grabs: &Shared<Grabs>, hold: Hold) -> Result<bool, String> {
    match session.with(|state| OwnershipStatus::of(state, hold.synced())) {
        OwnershipStatus::Unknown => {
            let is_hidden =
                session.with(|state| view::is_hidden(state, &hold.root().clone().upcast()));
            return Err(if is_hidden {
                view::OUTSIDE
            } else {
                "the node is not in the session yet"
            }
            .to_owned());
        }
        OwnershipStatus::Theirs(owner) if !is_transferable(hold.synced()) => {
            hold.grab()
                .emit("grab_denied", &[i64::from(owner.0).to_variant()]);
            return Ok(false);
        }
        OwnershipStatus::Mine => take(session, grabs, hold, HoldState::Confirmed),
        _ => take(session, grabs, hold, HoldState::Requested),
    }
    Ok(true)
}

fn take(session: &SessionHandle, grabs: &Shared<Grabs>, mut hold: Hold, state: HoldState) {
    hold.set_state(state);
    if state == HoldState::Requested {
        propose::request_grab(session, hold.synced());
    }
    hold.set_frozen(true);
    let (grab, hand) = (hold.grab().clone(), hold.hand().clone());
    grabs.with(|grabs| grabs.add(hold));
    grab.emit("grabbed", &[hand.to_variant()]);
    if state == HoldState::Confirmed && grab.is_instance_valid() {
        grab.emit("grab_confirmed", &[]);
    }
}

/// Takes one hand off a node. The last hand throws it.
pub(crate) fn let_go(
    session: &SessionHandle,
    grabs: &Shared<Grabs>,
    grab: &GrabHandle,
    hand: InstanceId,
) {
    shift::follow(session);
    let is_last =
        |hold: &mut Hold| !hold.remove_hands(|it| it.node().instance_id_unchecked() == hand);
    if grabs.with(|grabs| grabs.hold_mut(grab).is_some_and(is_last)) {
        end(session, grabs, grab);
    }
}

/// Releases and throws a node. Does nothing unless it is held.
pub(crate) fn end(session: &SessionHandle, grabs: &Shared<Grabs>, grab: &GrabHandle) {
    shift::follow(session);
    let Some(hold) = grabs.with(|grabs| grabs.remove(grab)) else {
        return;
    };
    let throw = if hold.is_alive() {
        let (window, scale) = grab.class().throw();
        throw::of(&hold, &samples(session, &hold), window, scale)
    } else {
        Throw::default()
    };
    release(session, &hold, throw);
}

/// The hand's most recent samples, oldest first.
fn samples(session: &SessionHandle, hold: &Hold) -> Vec<InputFrame> {
    session
        .with(|state| {
            let node = hold.hand().class().id().and_then(|id| state.scene.get(id));
            let tracker = node.and_then(|node| node.tracker());
            tracker.map(|tracker| tracker.recent().copied().collect())
        })
        .unwrap_or_default()
}

/// Returns the body to the physics simulation, with the velocity of the throw.
pub(super) fn release(session: &SessionHandle, hold: &Hold, throw: Throw) {
    if !hold.has_root() {
        return;
    }
    if let Some(mut body) = hold.body() {
        body.set_freeze_enabled(false);
        hold.set_frozen(false);
        body.set_linear_velocity(throw.linear);
        body.set_angular_velocity(throw.angular);
    }
    release_ownership(session, hold);
    // Releasing ownership reads the synced properties, and a getter may free any node.
    if hold.grab().is_instance_valid() {
        hold.grab().emit(
            "released",
            &[throw.linear.to_variant(), throw.angular.to_variant()],
        );
    }
}

fn release_ownership(session: &SessionHandle, hold: &Hold) {
    let status = session.with(|state| {
        let is_joined = state.connection.is_joined();
        is_joined.then(|| OwnershipStatus::of(state, hold.synced()))
    });
    let is_own = matches!(
        status,
        Some(OwnershipStatus::Mine | OwnershipStatus::Requested)
    );
    if is_own && !hold.grab().class().keeps_ownership() {
        propose::release_ownership(session, hold.synced());
    }
}

/// Restores the body's state from before the hold, because another player owns the node.
pub(super) fn revert(session: &SessionHandle, hold: &Hold) {
    hold.set_frozen(false);
    let Some(id) = hold.synced().class().id() else {
        return;
    };
    propose::apply_authority(session, id);
    session.with(|state| {
        let me = state.connection.me();
        if let Some(node) = state.scene.get_mut(id) {
            node.body_let_go(me);
        }
    });
}
