//! Updates all holds once per frame.

use godot::prelude::*;
use synced_protocol::id::NodeId;
use synced_transport::clock;

use super::{
    actions,
    auto_grab::AutoGrab,
    grabs::{Grabs, HoldUpdate},
    holding_hand::Trigger,
    throw::Throw,
};
use crate::{
    engine::math,
    features::{jumps::Jumps, sockets::Sockets},
    scene::attachments::holders,
    state::{SessionHandle, Shared},
};

/// The grab pass and its reusable buffers.
#[derive(Debug, Default)]
pub(crate) struct GrabPass {
    auto_grab: AutoGrab,
    updates: Vec<HoldUpdate>,
}

impl GrabPass {
    /// Runs auto-grab, processes the session's responses, and records the motion of the hands.
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        grabs: &Shared<Grabs>,
        sockets: &Shared<Sockets>,
        jumps: &Shared<Jumps>,
    ) {
        self.auto_grab.run(session, grabs, sockets);
        session.with(|state| grabs.with(|grabs| grabs.check_holds(state, &mut self.updates)));
        for update in self.updates.drain(..) {
            apply(session, grabs, update);
        }
        Self::take_back(session, grabs);
        session.with(|state| grabs.with(|grabs| grabs.follow_jumps(state, &jumps.borrow())));
        grabs.with(|grabs| grabs.record(clock::now()));
    }

    /// Grabs the nodes that have arrived in a level or a room, once their hands exist there.
    pub(crate) fn take_back(session: &SessionHandle, grabs: &Shared<Grabs>) {
        for (id, trigger) in session.with(|state| grabs.with(|grabs| grabs.traveling(state))) {
            grab_again(session, grabs, id, trigger);
        }
    }
}

fn grab_again(session: &SessionHandle, grabs: &Shared<Grabs>, id: NodeId, trigger: Trigger) {
    let Some((mut root, hand, pose)) = session.with(|state| {
        let (root, journey) = (
            holders::root(state, state.travelers.arrived(id)?)?,
            state.travelers.journey(id)?,
        );
        let hand = holders::find(state, journey.key.as_ref()?)?;
        let pose =
            holders::pose(&holders::root(state, hand)?) * journey.attachment.mount.offset.into();
        state.travelers.finish(id);
        Some((root, state.synced_node(hand)?, pose))
    }) else {
        return;
    };
    // A script may have grabbed the node already.
    let Some(grab) = grabs
        .borrow()
        .of_root(&root)
        .filter(|grab| grabs.borrow().holder(grab.instance_id()).is_none())
    else {
        return;
    };
    let scale = root.get_global_basis().get_scale();
    root.set_global_transform(math::transform(pose.position, pose.orientation).scaled_local(scale));
    if actions::begin(session, grabs, &grab, &hand, trigger).is_ok() {
        grabs.with(|grabs| grabs.await_grip(&grab));
    }
}

/// Applies an update, which may run scripts. Checks each node first, because an earlier update may
/// have freed it.
fn apply(session: &SessionHandle, grabs: &Shared<Grabs>, update: HoldUpdate) {
    match update {
        HoldUpdate::Attach(grab) => actions::attach(session, grabs, &grab),
        HoldUpdate::Confirm(grab) if grab.is_instance_valid() => {
            grab.emit("grab_confirmed", &[]);
        }
        HoldUpdate::Deny(grab, owner) if grab.is_instance_valid() => {
            grab.emit("grab_denied", &[i64::from(owner.0).to_variant()]);
        }
        HoldUpdate::Drop(hold) => actions::release(session, &hold, Throw::default()),
        _ => {}
    }
}
