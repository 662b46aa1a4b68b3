//! The one entry of holding in each phase of a frame. All of them may run scripts.
//!
//! ```text
//! each tick:  before_bodies -> before_tick_scripts -> after_tick_scripts -> before_step
//! the frame:  after_ticks -> before_scripts -> after_scripts -> after_detection
//! ```

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{
    attach,
    attachments::{self, Moment, resting},
    grab::{self, GrabPass},
    grip_detection::GripDetector,
    hidden_holders::HiddenHolders,
    mechanisms, offsets, sockets,
    state::HoldingState,
    travel,
};
use crate::{
    engine::transform_listener,
    features::{
        Features,
        xr_tools::{self, XrToolsPass},
    },
    state::SessionHandle,
};

/// Follows the log. A game that `is_behind` it hands no mechanism over yet.
pub(crate) fn before_bodies(session: &SessionHandle, features: &Features, is_behind: bool) {
    change_holders(session, features);
    session.with(|state| {
        features
            .mechanisms
            .with(|mechanisms| mechanisms.update(state, is_behind))
    });
}

/// Follows the holders that the bodies' steps have moved.
pub(crate) fn before_tick_scripts(session: &SessionHandle) {
    attachments::place(session, Moment::Tick);
}

/// Follows the holders that scripts have moved, before contacts are detected.
pub(crate) fn after_tick_scripts(session: &SessionHandle) {
    attachments::place(session, Moment::Tick);
}

/// Sets the forces of the pulling hands.
pub(crate) fn before_step(session: &SessionHandle, features: &Features) {
    session.with(|state| {
        features
            .mechanisms
            .with(|mechanisms| mechanisms.pull(state))
    });
}

/// Follows the hands back to their predicted poses, for the scripts that await `process_frame`.
pub(crate) fn after_ticks(session: &SessionHandle) {
    attachments::place(session, Moment::Frame);
}

/// Follows the events and the streams of this frame.
pub(crate) fn before_scripts(session: &SessionHandle, features: &Features) {
    change_holders(session, features);
    attachments::place(session, Moment::Frame);
}

/// The phases after the scripts of a frame, which keep state.
#[derive(Debug, Default)]
pub(crate) struct HoldingPass {
    grabs: GrabPass,
    xr_tools: XrToolsPass,
    grips: GripDetector,
    hidden_holders: HiddenHolders,
    place_woken: Option<Callable>,
}

impl HoldingPass {
    /// Lets this player's hands act, once they have their poses for the frame.
    pub(crate) fn after_scripts(&mut self, session: &SessionHandle, features: &Features) {
        let Features {
            grabs,
            sockets,
            jumps,
            ..
        } = features;
        travel::advance(session);
        change_holders(session, features);
        sockets::run(session, sockets);
        self.grabs.run(session, grabs, sockets, jumps);
        announce_holds(session, features);
        self.xr_tools
            .run(session, &features.xr_tools, jumps, sockets);
        announce_holds(session, features);
        session.with(|state| state.features.attachments_mut().end_frame());
        announce_holders(session, features);
        attachments::place(session, Moment::Frame);
        session.with(|state| {
            features
                .mechanisms
                .with(|mechanisms| mechanisms.record(state))
        });
        self.hidden_holders.run(session, &features.blocks);
        if session.with(|state| state.features.attachments().has_resting()) {
            transform_listener::after_reports(self.place_woken.get_or_insert_with(|| {
                let session = session.clone();
                Callable::from_fn("place", move |_| resting::place_woken(&session))
            }));
        }
    }

    /// Sends this player's attachments. `streamed` has the nodes whose live values have changed.
    pub(crate) fn after_detection(&mut self, session: &SessionHandle, streamed: &[NodeId]) {
        self.grips.run(session, streamed);
        session.with(offsets::run);
        resting::run(session);
    }
}

/// Tells `SyncedGrab` and XR Tools what has become of this player's holds.
pub(crate) fn announce_holds(session: &SessionHandle, features: &Features) {
    // A handler may grab again whenever it is denied, so new events wait for the next call.
    let events = session.with(|state| {
        Vec::from_iter(std::iter::from_fn(|| {
            state.features.attachments_mut().next_event()
        }))
    });
    for (id, event) in events {
        grab::react(session, &features.grabs, id, event);
        xr_tools::react(session, &features.xr_tools, id, event);
    }
}

fn change_holders(session: &SessionHandle, features: &Features) {
    attachments::update(session);
    announce_holders(session, features);
}

/// Emits the signals of changed holders. A socket loses its old content before it gets a new one.
fn announce_holders(session: &SessionHandle, features: &Features) {
    let changes = session.with(|state| state.features.holder_changes().take_changes());
    if changes.is_empty() {
        return;
    }
    attachments::place(session, Moment::Frame);
    for change in &changes {
        sockets::announce_removal(&features.sockets, change);
    }
    for change in &changes {
        mechanisms::check_joints(session, change);
        features
            .mechanisms
            .with(|mechanisms| mechanisms.record_change(change));
        grab::announce(session, &features.grabs, change);
        xr_tools::announce(session, &features.xr_tools, change);
        sockets::announce_insertion(&features.sockets, change);
        if let Some(node) = session.with(|state| state.synced_node(change.id)) {
            node.emit("holder_changed", &[]);
        }
        attach::drop_if_unsupported(session, change);
        session.with(|state| attach::stream_if_put_down(state, change));
    }
}
