//! The state of holding that belongs to a session. Only the features can reach it.

use synced_protocol::time::Micros;
use synced_scene::Attachments;
use synced_transport::clock;

use super::{
    attachments::mounted::{HolderChanges, Mounted},
    travel::travelers::Travelers,
};
use crate::state::{FeatureLink, SessionState};

#[derive(Debug, Default)]
pub(crate) struct Holding {
    attachments: Attachments<Mounted>,
    changes: HolderChanges,
    travelers: Travelers,
}

pub(in crate::features) trait HoldingState {
    fn attachments(&self) -> &Attachments<Mounted>;
    fn attachments_mut(&mut self) -> &mut Attachments<Mounted>;
    fn holder_changes(&mut self) -> &mut HolderChanges;
    fn travelers(&self) -> &Travelers;
    fn travelers_mut(&mut self) -> &mut Travelers;
}

impl HoldingState for FeatureLink<SessionState> {
    fn attachments(&self) -> &Attachments<Mounted> {
        &self.get::<Holding>().attachments
    }

    fn attachments_mut(&mut self) -> &mut Attachments<Mounted> {
        &mut self.get_mut::<Holding>().attachments
    }

    fn holder_changes(&mut self) -> &mut HolderChanges {
        &mut self.get_mut::<Holding>().changes
    }

    fn travelers(&self) -> &Travelers {
        &self.get::<Holding>().travelers
    }

    fn travelers_mut(&mut self) -> &mut Travelers {
        &mut self.get_mut::<Holding>().travelers
    }
}

/// The attachments, for the classes.
pub(crate) fn attachments(state: &SessionState) -> &Attachments<Mounted> {
    state.features.attachments()
}

/// Detaches the nodes that were kept in their sockets for the next session.
pub(crate) fn drop_provisional(state: &mut SessionState) {
    state.features.attachments_mut().drop_provisional();
}

/// Takes over the log's attachments.
pub(super) fn pull(state: &mut SessionState) {
    let now = state.clock.session_time(clock::now());
    let committed_at = now - Micros(state.clock.round_trip().0 / 2);
    state
        .features
        .attachments_mut()
        .pull(&mut state.replicated, committed_at);
}

/// Returns the resting attachments that were disturbed to the passes, if there are any.
pub(super) fn wake(state: &mut SessionState) -> bool {
    let attachments = state.features.attachments_mut();
    if attachments.has_resting() {
        state.scene.wake_moved();
    }
    let disturbed = std::iter::from_fn(|| state.scene.next_disturbed());
    disturbed.map(|id| attachments.activate(id)).count() > 0
}
