//! Takes the nodes that lie still in their holders out of the passes.
//!
//! A node wakes when the session changes it, and when the engine reports that it or its holder has
//! moved or has left the tree.

use godot::prelude::*;
use synced_physics::Role;
use synced_protocol::id::NodeId;
use synced_transport::clock;

use super::{
    holders,
    placement::{self, Moment},
};
use crate::{
    engine::transform_listener::TransformListener,
    features::holding::state::{HoldingState, wake},
    scene::listeners,
    state::{SessionHandle, SessionState},
};

/// A node rests after it has not moved in this many frames.
const STILL_FRAMES: u8 = 30;
/// The first rest adds listeners, so a whole shelf is spread over frames.
const RESTS_PER_FRAME_MAX: usize = 16;

/// Moves the nodes whose holders have begun to move after the last placement. May run scripts.
pub(crate) fn place_woken(session: &SessionHandle) {
    if session.with(wake) {
        placement::place(session, Moment::Frame);
    }
}

/// Runs once per frame, after the last placement. May run scripts.
pub(crate) fn run(session: &SessionHandle) {
    let (mut last, mut rests) = (None, 0);
    while let Some(id) = session.with(|state| state.features.attachments().next(last))
        && rests < RESTS_PER_FRAME_MAX
    {
        if let Some(holder) = session.with(|state| still_holder(state, id)) {
            rest(session, id, holder);
            rests += 1;
        }
        last = Some(id);
    }
}

/// Counts a frame. Returns the holder of a node that may rest.
fn still_holder(state: &mut SessionState, id: NodeId) -> Option<InstanceId> {
    let mounted = state.features.attachments_mut().mounted_mut(id)?;
    mounted.still_frames = (mounted.still_frames + 1) % STILL_FRAMES;
    let is_still = mounted.still_frames == 0
        && matches!(mounted.role, Role::Placed { received: None })
        && !mounted.is_dropped
        && mounted.dragged.parts().is_empty()
        && mounted.blend.is_over(clock::now());
    let holder = mounted.holders.first().filter(|_| is_still)?;
    let (holder, machine) = (
        holder.frame()?.instance_id(),
        state.features.attachments().get(id)?,
    );
    // The passes of contacts and of hidden players visit what a player holds or wears.
    let is_with_player = state
        .features
        .attachments()
        .chain(id, &state.replicated)
        .any(|(_, held)| {
            held.mount.needs_owner() || holders::wearer(state, &held.mount.holder).is_some()
        });
    (machine.is_settled() && !is_with_player && state.scene.alive(id)?.binding().is_some())
        .then_some(holder)
}

fn rest(session: &SessionHandle, id: NodeId, holder: InstanceId) {
    let known = session.with(|state| {
        state
            .features
            .attachments_mut()
            .mounted_mut(id)?
            .listener
            .take()
    });
    let listener = known
        .filter(TransformListener::arm)
        .or_else(|| TransformListener::attach(holder, id));
    listeners::arm(session, id);
    session.with(|state| {
        let is_settled = state
            .features
            .attachments()
            .get(id)
            .is_some_and(|machine| machine.is_settled());
        if let Some(mounted) = state
            .features
            .attachments_mut()
            .mounted_mut(id)
            .filter(|_| is_settled && listener.is_some())
        {
            mounted.listener = listener;
            state.features.attachments_mut().rest(id);
            state.scene.watch_for_disturbance(id);
        }
    });
}
