//! Removes the history of groups from the disk, so that deleted data leaves it.

use synced_protocol::{id::GroupId, store::Lifecycle};

use super::Consensus;
use crate::group::Group;

impl Consensus {
    /// Replaces the applied entries of a running group, or of all, by snapshots. The store then
    /// [erases](Lifecycle::Erase) every entry that a snapshot covers.
    pub fn erase_history(&mut self, group: Option<GroupId>) {
        let ids = group.map_or_else(|| self.groups.ids().collect(), |id| vec![id]);
        let erasing = self.erasing.get_or_insert_default();
        for id in ids {
            erasing.extend(self.groups.get(id).map(|group| (id, group.applied())));
        }
        self.continue_erasure();
    }

    /// Whether an [erasure](Self::erase_history) has yet to reach the store.
    #[must_use]
    pub const fn is_erasing(&self) -> bool {
        self.erasing.is_some()
    }

    pub(super) fn continue_erasure(&mut self) {
        let Some(mut erasing) = self.erasing.take() else {
            return;
        };
        erasing.retain(|id, last| {
            let group = self.groups.get(*id);
            group.is_some_and(|group| group.can_compact_to(*last))
        });
        if erasing.is_empty() {
            return self.write_lifecycle(GroupId::DIRECTORY, Lifecycle::Erase);
        }
        for id in erasing.keys() {
            self.with_group(*id, Group::compact);
        }
        self.erasing = Some(erasing);
    }
}
