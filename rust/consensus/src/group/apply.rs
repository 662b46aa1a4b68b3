//! Applies committed entries.

use raft::eraftpb::{Entry, EntryType};
use synced_protocol::id::{LogIndex, Term};

use super::{Group, GroupIo, Leadership};
use crate::{
    codec::MembershipChange,
    engine::{conf_change, members_from},
    event::RaftEvent,
    members::{self, update_addresses},
};

impl Group {
    pub(super) fn apply(&mut self, io: &mut GroupIo<'_>, committed: Vec<Entry>) {
        let Some(last) = committed.last().map(|entry| entry.index) else {
            return;
        };
        for entry in committed {
            self.apply_entry(io, entry);
        }
        self.engine.advance_apply_to(last);
    }

    fn apply_entry(&mut self, io: &mut GroupIo<'_>, entry: Entry) {
        let (index, term) = (entry.index, entry.term);
        self.applied = index;
        if entry.get_entry_type() != EntryType::EntryNormal {
            self.apply_change(io, index, &entry.context);
        } else if !entry.data.is_empty() {
            self.proposals.committed(entry.data.len());
            let event = RaftEvent::Committed {
                index: LogIndex(index),
                term: Term(term),
                data: entry.data,
            };
            self.emit(io, event);
        }
        self.start_serving(io, term);
    }

    /// Starts serving once an entry from the leader's own term is committed, which implies that all
    /// earlier entries are committed (Raft, section 8).
    fn start_serving(&mut self, io: &mut GroupIo<'_>, term: u64) {
        let is_due = self
            .leadership
            .is_some_and(|l| l.term == term && !l.serving);
        if !is_due || self.resign_if_suspect(io) {
            return;
        }
        self.leadership = Some(Leadership {
            term,
            serving: true,
        });
        self.reported_leader = None;
        self.emit(io, RaftEvent::Leading { term: Term(term) });
    }

    /// Applies a membership change. Every replica ignores an invalid change in the same way.
    fn apply_change(&mut self, io: &mut GroupIo<'_>, index: u64, change: &[u8]) {
        let Ok(change) = MembershipChange::decode(change) else {
            return;
        };
        let Ok(state) = self.engine.apply_conf_change(&conf_change(&change)) else {
            return;
        };
        let mut members = members_from(&state);
        update_addresses(&mut members, &self.members.addresses, &change.addresses);
        self.members = members;
        self.peers_changed = true;
        self.history.push((index, self.members.clone()));
        self.emit(io, RaftEvent::MembersChanged(self.members.clone()));
        if self.is_leader() && !members::all_voters(&self.members).contains(&self.own) {
            self.hand_over_and_step_down(io);
        }
    }
}
