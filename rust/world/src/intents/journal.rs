//! The latest commits that a room has shared with each other room.
//!
//! The commit protocol forgets a transaction as soon as it has ended. A recovery needs it for
//! longer, to tell whether a room that has lost the end of its log lacks its part.

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::GroupId,
    intent::{StoredIntent, TransactionId},
    time::Micros,
};

/// The number of commits that a room remembers for each other room. The limit is per room, so that
/// the commits with a dead room stay until an operator recovers it.
pub const SHARED_COMMITS_MAX: usize = 16;
const PARTNERS_MAX: usize = 1_024;

type Commits = Vec<(TransactionId, Micros)>;

#[derive(Debug, Default, Clone)]
pub(super) struct Journal {
    partners: Arc<BTreeMap<GroupId, Commits>>,
    /// Any transaction that began up to this time may be missing.
    since: Micros,
}

impl Journal {
    pub(super) fn commits(&self) -> impl Iterator<Item = (GroupId, TransactionId)> {
        let partners = self.partners.iter();
        partners.flat_map(|(room, commits)| commits.iter().map(|(id, _)| (*room, *id)))
    }

    pub(super) fn contains(&self, partner: GroupId, id: TransactionId) -> bool {
        self.shared_with(partner)
            .iter()
            .any(|(shared, _)| *shared == id)
    }

    /// Whether later commits with the same partner may have displaced this one.
    pub(super) fn may_have_dropped(&self, partner: GroupId, id: TransactionId) -> bool {
        let commits = self.shared_with(partner);
        commits.len() == SHARED_COMMITS_MAX && id.started.physical() <= commits[0].1
    }

    pub(super) fn begins_after(&self, id: TransactionId) -> bool {
        id.started.physical() <= self.since
    }

    fn shared_with(&self, partner: GroupId) -> &[(TransactionId, Micros)] {
        self.partners.get(&partner).map_or(&[], Vec::as_slice)
    }

    pub(super) fn partner_count(&self) -> usize {
        self.partners.len()
    }

    pub(super) fn stored(&self) -> impl Iterator<Item = StoredIntent> {
        let since = (self.since > Micros::ZERO).then_some(StoredIntent::SharedSince(self.since));
        let partners = self.partners.iter();
        partners
            .map(|(room, commits)| StoredIntent::Shared(*room, commits.clone()))
            .chain(since)
    }

    pub(super) fn add(&mut self, partner: GroupId, id: TransactionId, now: Micros) {
        let partners = Arc::make_mut(&mut self.partners);
        let commits = partners.entry(partner).or_default();
        if commits.len() == SHARED_COMMITS_MAX {
            commits.remove(0);
        }
        commits.push((id, now));
        let last_use = |(room, commits): (&GroupId, &Commits)| Some((commits.last()?.1, *room));
        if partners.len() > PARTNERS_MAX
            && let Some((at, oldest)) = partners.iter().filter_map(last_use).min()
        {
            partners.remove(&oldest);
            self.begin_after(at);
        }
    }

    pub(super) fn begin_after(&mut self, time: Micros) {
        self.since = self.since.max(time);
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{hlc::HlcTimestamp, id::Term};

    use super::*;

    fn id(started: u64) -> TransactionId {
        TransactionId {
            started: HlcTimestamp::from_physical(Micros(started)),
            home: GroupId(2),
            term: Term(1),
        }
    }

    #[test]
    fn a_busy_partner_displaces_only_its_own_commits() {
        let (mut journal, quiet, busy) = (Journal::default(), GroupId(3), GroupId(4));
        journal.add(quiet, id(1), Micros(1));
        (2..100).for_each(|at| journal.add(busy, id(at), Micros(at)));
        assert!(journal.contains(quiet, id(1)));
        assert_eq!(journal.commits().count(), 1 + SHARED_COMMITS_MAX);
        assert!(journal.may_have_dropped(busy, id(2)));
        assert!(!journal.may_have_dropped(busy, id(100)));
    }

    #[test]
    fn the_partner_with_the_oldest_commit_gives_way() {
        let mut journal = Journal::default();
        for at in 1..=PARTNERS_MAX as u64 + 1 {
            journal.add(GroupId(at as u32), id(at), Micros(at));
        }
        assert_eq!(journal.partner_count(), PARTNERS_MAX);
        assert!(journal.begins_after(id(1)) && !journal.begins_after(id(2)));
    }
}
