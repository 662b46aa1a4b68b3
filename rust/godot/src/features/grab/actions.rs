//! Beginning and ending a hold.

use godot::prelude::*;
use synced_protocol::input::InputFrame;

use super::{
    hold::{Hold, HoldState},
    ownership_status::{OwnershipStatus, is_transferable},
    throw::{self, Throw},
};
use crate::{
    classes::{grab::SyncedGrab, node::SyncedNode, session::with_state},
    send::propose,
};

/// Puts a node into a hand. Returns false if another player owns the node and the session would refuse it.
///
/// # Errors
/// What the game has done wrong.
pub(crate) fn begin(
    grab: &Gd<SyncedGrab>,
    hand: &Gd<SyncedNode>,
    is_automatic: bool,
) -> Result<bool, String> {
    let hold = Hold::new(grab, hand, is_automatic)?;
    if matches!(
        with_state(|state| OwnershipStatus::of(state, hand)),
        OwnershipStatus::Theirs(_) | OwnershipStatus::Free
    ) {
        return Err("the hand is not this player's".to_owned());
    }
    match with_state(|state| state.grabs.change_hand(&hold)) {
        Some(true) => grab.signals().grabbed().emit(hand),
        Some(false) => {}
        None => return begin_new(hold),
    }
    Ok(true)
}

fn begin_new(hold: Hold) -> Result<bool, String> {
    match with_state(|state| OwnershipStatus::of(state, &hold.synced)) {
        OwnershipStatus::Unknown => return Err("the session does not know the node yet".to_owned()),
        OwnershipStatus::Theirs(owner) if !is_transferable(&hold.synced) => {
            let mut denied = hold.grab.signals().grab_denied();
            denied.emit(i64::from(owner.0));
            return Ok(false);
        }
        OwnershipStatus::Mine => take(hold, HoldState::Confirmed),
        _ => take(hold, HoldState::Requested),
    }
    Ok(true)
}

fn take(mut hold: Hold, state: HoldState) {
    hold.state = state;
    if state == HoldState::Requested {
        propose::request_ownership(&hold.synced);
    }
    hold.keep_body(true);
    let (grab, hand) = (hold.grab.clone(), hold.hand.clone());
    with_state(|state| state.grabs.add(hold));
    grab.signals().grabbed().emit(&hand);
    if state == HoldState::Confirmed && grab.is_instance_valid() {
        grab.signals().grab_confirmed().emit();
    }
}

/// Releases a node, and throws it. Does nothing unless it is held.
pub(crate) fn end(grab: &Gd<SyncedGrab>) {
    let Some(hold) = with_state(|state| state.grabs.remove(grab)) else {
        return;
    };
    let throw = if hold.is_alive() {
        let (window, scale) = grab.bind().throw();
        throw::of(&hold, &hold.samples(), window, scale)
    } else {
        Throw::default()
    };
    hold.release(throw);
}

impl Hold {
    /// The hand's last samples, the newest last.
    fn samples(&self) -> Vec<InputFrame> {
        with_state(|state| {
            let node = self.hand.bind().id().and_then(|id| state.scene.get(id));
            let tracker = node.and_then(|node| node.tracker.as_ref());
            tracker.map(|tracker| tracker.recent().copied().collect())
        })
        .unwrap_or_default()
    }

    /// Hands the body back to physics, with the velocity of the throw.
    pub(super) fn release(&self, throw: Throw) {
        if !self.has_root() {
            return;
        }
        if let Some(mut body) = self.body() {
            body.set_freeze_enabled(false);
            self.keep_body(false);
            body.set_linear_velocity(throw.linear);
            body.set_angular_velocity(throw.angular);
        }
        self.release_ownership();
        // The synced properties were read meanwhile, and a getter may free anything.
        if self.grab.is_instance_valid() {
            let mut released = self.grab.signals().released();
            released.emit(throw.linear, throw.angular);
        }
    }

    fn release_ownership(&self) {
        let status = with_state(|state| {
            let is_joined = state.connection.is_joined();
            is_joined.then(|| OwnershipStatus::of(state, &self.synced))
        });
        let is_own = matches!(
            status,
            Some(OwnershipStatus::Mine | OwnershipStatus::Requested)
        );
        if is_own && !self.grab.bind().keeps_ownership() {
            propose::release_ownership(&self.synced);
        }
    }

    /// The node is another player's: resets the body to what it was before the hold.
    pub(super) fn revert(&self) {
        self.keep_body(false);
        let Some(id) = self.synced.bind().id() else {
            return;
        };
        propose::apply_authority(id);
        with_state(|state| {
            let me = state.connection.me();
            if let Some(node) = state.scene.get_mut(id) {
                node.body_let_go(me);
            }
        });
    }
}
