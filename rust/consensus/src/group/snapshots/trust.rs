//! Keeps a replica with a wrong state from leading and from passing on its snapshot. Its log is
//! still right, so it continues to vote and to store entries.

use crate::group::{Group, GroupIo, Trust};

impl Group {
    pub(crate) fn distrust_state(&mut self, io: &mut GroupIo<'_>) {
        self.trust = Trust::Suspect;
        if self.failure.is_none() && self.resign_if_suspect(io) {
            self.process_ready(io);
        }
    }

    pub(crate) fn trust_state(&mut self, io: &mut GroupIo<'_>) {
        self.trust = Trust::Replacing;
        // A pending request could be answered with the earlier state.
        self.snapshot_requested_at = None;
        self.want_snapshot(io);
    }

    /// Returns whether this replica must not serve as the leader. It may still win an election,
    /// because no other voter may have all entries until it has replicated them.
    pub(in crate::group) fn resign_if_suspect(&mut self, io: &mut GroupIo<'_>) -> bool {
        let must_resign = self.trust == Trust::Suspect && self.members.voters != [self.own];
        if must_resign && self.is_leader() {
            self.hand_over_and_step_down(io);
        }
        must_resign
    }

    pub(super) fn on_snapshot_replaced(&mut self) {
        if self.trust == Trust::Replacing {
            self.trust = Trust::Trusted;
        }
    }
}
