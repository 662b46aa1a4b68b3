//! Reacts to what has become of this player's holds.

use godot::prelude::*;
use synced_physics::HoldEvent;
use synced_protocol::id::NodeId;

use super::{actions, grabs::Grabs, throw::Throw};
use crate::{
    features::holding::{attachments::holders, state::HoldingState, travel::travelers::Resumer},
    state::{SessionHandle, Shared},
};

/// Emits the signals of an event, or takes a node back after its journey. Runs scripts.
pub(crate) fn react(session: &SessionHandle, grabs: &Shared<Grabs>, id: NodeId, event: HoldEvent) {
    let emit = |signal, arguments: &[Variant]| {
        let root = session.with(|state| holders::root(state, id));
        let grab = root.and_then(|root| grabs.borrow().of_root(&root));
        grab.inspect(|grab| grab.emit(signal, arguments));
    };
    // A script may have grabbed the node again since.
    let take = || {
        session.with(|state| {
            let hold = (!state.features.attachments().is_in_hand(id))
                .then(|| grabs.with(|grabs| grabs.remove_node(id)))??;
            let resumer = Resumer::Grab(hold.leading().trigger());
            (!state.features.travelers_mut().resume_with(id, resumer)).then_some(hold)
        })
    };
    match event {
        HoldEvent::Granted => emit("grab_confirmed", &[]),
        HoldEvent::Denied(owner) => {
            take();
            emit("grab_denied", vslice![i64::from(owner.0)]);
        }
        HoldEvent::Lost => {
            _ = take().inspect(|hold| actions::release(session, hold, Throw::default()))
        }
        HoldEvent::Resumed => resume(session, grabs, id),
    }
}

/// Grabs a node that has arrived in a level or a session, once its hand exists there.
fn resume(session: &SessionHandle, grabs: &Shared<Grabs>, id: NodeId) {
    let found = session.with(|state| {
        let (root, journey) = (
            holders::root(state, id)?,
            state.features.travelers().journey(id)?,
        );
        let Some(Resumer::Grab(trigger)) = journey.resumer else {
            return None;
        };
        let hand = holders::find(state, journey.key.as_ref()?)?;
        let pose =
            holders::pose(&holders::root(state, hand)?) * journey.attachment.mount.offset.into();
        state.features.travelers_mut().finish(id);
        Some((root, state.synced_node(hand)?, pose, trigger))
    });
    let Some((mut root, hand, pose, trigger)) = found else {
        return;
    };
    // A script may have grabbed the node already.
    let grab = grabs.borrow().of_root(&root);
    let Some(grab) = grab.filter(|grab| grabs.borrow().holder(grab.instance_id()).is_none()) else {
        return;
    };
    holders::move_to(&mut root, pose);
    if actions::begin(session, grabs, &grab, &hand, trigger).is_ok() {
        grabs.with(|grabs| grabs.await_grip(&grab));
    }
}
