//! Keeps the contacts of each body while it is in this player's view.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::id::{LogIndex, NodeId};

use super::{confirmed::ConfirmedContacts, local::LocalContacts};

#[derive(Debug, Default)]
pub(crate) struct ContactRecord {
    pub confirmed: ConfirmedContacts,
    pub local: LocalContacts,
}

#[derive(Debug, Default)]
pub(crate) struct ContactRecords {
    bodies: BTreeMap<NodeId, ContactRecord>,
    /// The bodies with a report in the current commit.
    reported: BTreeSet<NodeId>,
    /// The bodies whose last toucher another player has asked for.
    asked: BTreeSet<NodeId>,
}

impl ContactRecords {
    pub(crate) fn get(&self, id: NodeId) -> Option<&ContactRecord> {
        self.bodies.get(&id)
    }

    pub(crate) fn entry(&mut self, id: NodeId) -> &mut ContactRecord {
        self.bodies.entry(id).or_default()
    }

    /// Like [`Self::entry`], for applying a report of the current commit.
    pub(crate) fn entry_in_commit(&mut self, id: NodeId) -> &mut ContactRecord {
        self.reported.insert(id);
        self.entry(id)
    }

    pub(crate) fn commit_ended(&mut self, index: LogIndex) {
        while let Some(id) = self.reported.pop_first() {
            self.entry(id).confirmed.commit_ended(index);
        }
    }

    pub(crate) fn add_question(&mut self, id: NodeId) {
        self.asked.insert(id);
    }

    pub(crate) fn take_question(&mut self) -> Option<NodeId> {
        self.asked.pop_first()
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(crate) fn forget(&mut self, id: NodeId) {
        self.bodies.remove(&id);
        self.reported.remove(&id);
        self.asked.remove(&id);
    }
}
