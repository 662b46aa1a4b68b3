//! Detects that this game has stalled, and when it knows again what happened meanwhile.

use synced_client::physics::SILENCE_MAX;
use synced_protocol::{mutation::Mutation, simulation::SimulationClaim, time::Micros};

use super::body_list::BodyList;
use crate::state::{OptimisticChange, Proposal, SessionState};

/// Measures the pauses between physics ticks.
#[derive(Debug, Default)]
pub(super) struct StallDetector {
    /// The local time at which the next tick is due.
    due_at: Option<Micros>,
    has_stalled: bool,
}

impl StallDetector {
    /// Records a tick, also without a session. A stall is a pause after which other players take
    /// this player's bodies over.
    pub(super) fn tick(&mut self, now: Micros, length: Micros) {
        let due_at = self.due_at.replace(now + length);
        self.has_stalled = due_at.is_some_and(|due_at| now.since(due_at) >= SILENCE_MAX);
    }

    /// Marks the moving bodies as stale while [`is_behind`] holds. Runs before they are updated.
    pub(super) fn catch_up(&self, state: &mut SessionState, bodies: &BodyList, now: Micros) {
        let has_stalled = self.has_stalled && state.roster.simulators().nth(1).is_some();
        if !has_stalled && !is_behind(state) {
            return;
        }
        state.simulators.restart(now);
        let mut is_any_stale = false;
        bodies.for_each(state, |body, _| is_any_stale |= body.mark_stale());
        if has_stalled && is_any_stale {
            // An empty event queue proves nothing, because the network thread may have stalled too.
            // The answer to this empty claim follows all earlier commits.
            let from = state.connection.me();
            let (nodes, claim) = (Vec::new(), SimulationClaim::Takeover { from });
            let barrier = Mutation::Simulate { nodes, claim };
            state.propose(Proposal::new(barrier, OptimisticChange::CatchUp));
        }
    }
}

/// Whether commits from the time of a stall may still be missing. Local physics then justifies
/// neither a claim nor a resting pose.
pub(super) fn is_behind(state: &SessionState) -> bool {
    state.proposals.has(&OptimisticChange::CatchUp)
}
