//! Updates all held nodes once per frame.

use godot::{classes::Node3D, prelude::*};
use synced_transport::clock;

use super::{
    actions,
    auto_grab::AutoGrab,
    grabs::{Grabs, HoldUpdate},
    throw::Throw,
};
use crate::{
    engine::physics_interpolation,
    features::jumps::Jumps,
    send::propose,
    state::{SessionHandle, Shared},
};

/// The grab pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct GrabPass {
    auto_grab: AutoGrab,
    updates: Vec<HoldUpdate>,
    moved: Vec<(Gd<Node3D>, Transform3D)>,
}

impl GrabPass {
    /// Releases the nodes whose round has ended, so that they can return to their authored places.
    pub(crate) fn drop_ended(session: &SessionHandle, grabs: &Shared<Grabs>) {
        while let Some(hold) = session.with(|state| grabs.with(|grabs| grabs.take_ended(state))) {
            actions::release(session, &hold, Throw::default());
        }
    }

    /// Runs auto-grab, processes the session's responses, and moves held nodes to their hands.
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        grabs: &Shared<Grabs>,
        jumps: &Shared<Jumps>,
    ) {
        self.auto_grab.run(session, grabs);
        session.with(|state| grabs.with(|grabs| grabs.check_holds(state, &mut self.updates)));
        for update in self.updates.drain(..) {
            apply(session, update);
        }
        session.with(|state| grabs.with(|grabs| grabs.follow_jumps(state, &jumps.borrow())));
        grabs.with(|grabs| grabs.follow_hands(clock::now(), &mut self.moved));
        for (mut root, transform) in self.moved.drain(..) {
            if root.is_instance_valid() {
                root.set_global_transform(transform);
                physics_interpolation::skip(&root);
            }
        }
    }
}

/// Applies an update, which may run scripts. Checks each node first, because an earlier update may
/// have freed it.
fn apply(session: &SessionHandle, update: HoldUpdate) {
    match update {
        HoldUpdate::Request(synced) if synced.is_instance_valid() => {
            propose::renew_grab(session, &synced);
        }
        HoldUpdate::Confirm(grab) if grab.is_instance_valid() => {
            grab.emit("grab_confirmed", &[]);
        }
        HoldUpdate::Lose(hold, owner) if hold.has_root() => {
            actions::revert(session, &hold);
            hold.grab()
                .emit("grab_denied", &[i64::from(owner.0).to_variant()]);
        }
        HoldUpdate::Deny(grab, owner) if grab.is_instance_valid() => {
            grab.emit("grab_denied", &[i64::from(owner.0).to_variant()]);
        }
        HoldUpdate::Drop(hold) => actions::release(session, &hold, Throw::default()),
        _ => {}
    }
}
