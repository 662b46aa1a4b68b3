//! Nodes whose settings or properties in the session differ from those in the local scene.

use std::collections::BTreeMap;

use synced_protocol::{id::NodeId, time::Micros};

/// How far the update of an outdated node has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UpdateStage {
    /// The host has until this local time to update the node.
    Awaited(Micros),
    /// The host has not updated the node in time.
    Overdue,
    /// This player has proposed the update.
    Proposed,
    /// This player's proposal is decided. It is not repeated, whatever its result.
    Decided,
}

/// The outdated nodes of the local scene.
#[derive(Debug, Default)]
pub(crate) struct OutdatedNodes {
    stages: BTreeMap<NodeId, UpdateStage>,
    is_join_postponed: bool,
}

impl OutdatedNodes {
    pub(crate) fn stage(&self, id: NodeId) -> Option<UpdateStage> {
        self.stages.get(&id).copied()
    }

    pub(crate) fn set(&mut self, id: NodeId, stage: UpdateStage) {
        self.stages.insert(id, stage);
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        self.stages.remove(&id);
    }

    /// Records that the node was reshaped, or that this player's proposal to do so was rejected.
    pub(crate) fn decided(&mut self, id: NodeId) {
        if self.stage(id) == Some(UpdateStage::Proposed) {
            self.set(id, UpdateStage::Decided);
        }
    }

    /// Returns the nodes that need attention: all that wait for the host if this player has become
    /// the host, and otherwise those that have just become overdue.
    pub(crate) fn take_due(&mut self, is_host: bool, now: Micros) -> Vec<NodeId> {
        let mut due = Vec::new();
        self.stages.retain(|id, stage| match *stage {
            UpdateStage::Awaited(_) | UpdateStage::Overdue if is_host => {
                due.push(*id);
                false
            }
            UpdateStage::Awaited(until) if until <= now => {
                due.push(*id);
                *stage = UpdateStage::Overdue;
                true
            }
            _ => true,
        });
        due
    }

    /// Postpones `session_joined` if this player is updating nodes, so that its handlers see the
    /// saved state. Returns whether it is postponed.
    pub(crate) fn postpone_join(&mut self) -> bool {
        self.is_join_postponed = self
            .stages
            .values()
            .any(|stage| *stage == UpdateStage::Proposed);
        self.is_join_postponed
    }

    pub(crate) const fn is_join_postponed(&self) -> bool {
        self.is_join_postponed
    }

    /// Returns `true` once, when a postponed `session_joined` is due.
    pub(crate) fn take_postponed_join(&mut self) -> bool {
        self.is_join_postponed && !self.postpone_join()
    }
}
