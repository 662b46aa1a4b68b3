//! Decides which reported contacts count. It depends only on the log, so all players agree.

use synced_protocol::id::{LogIndex, PlayerId};

use super::report::{ReportedContact, push_recent};

#[derive(Debug, Default)]
pub(crate) struct ConfirmedContacts {
    recent: Vec<Entry>,
}

#[derive(Debug)]
struct Entry {
    contact: ReportedContact,
    /// `None` until the end of its commit.
    index: Option<LogIndex>,
    reporter: PlayerId,
    /// The last player whose reports have gone past this contact.
    passed_by: PlayerId,
}

impl ConfirmedContacts {
    /// Returns `false` if the contact repeats one that another player has reported after `seen`.
    pub(crate) fn accept(
        &mut self,
        reporter: PlayerId,
        seen: LogIndex,
        contact: &ReportedContact,
    ) -> bool {
        let mut unseen = self.recent.iter_mut().filter(|recent| {
            recent.index > Some(seen) && recent.reporter != reporter && recent.passed_by != reporter
        });
        if *contact == ReportedContact::Touch {
            unseen.for_each(|recent| recent.passed_by = reporter);
        } else if let Some(original) = unseen.find(|recent| recent.contact == *contact) {
            original.passed_by = reporter;
            return false;
        } else {
            let entry = Entry {
                contact: contact.clone(),
                index: None,
                reporter,
                passed_by: reporter,
            };
            push_recent(&mut self.recent, entry);
        }
        true
    }

    pub(super) fn commit_ended(&mut self, index: LogIndex) {
        for entry in &mut self.recent {
            entry.index.get_or_insert(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{id::NodeId, mutation::ParentRef};

    use super::*;

    const HIT: ReportedContact = ReportedContact::Hit(ParentRef::at(NodeId::ROOT));

    /// Which of a player's contacts count after another player's commit at index 5.
    fn accepted<const N: usize>(
        first: &[ReportedContact],
        seen: u64,
        second: [ReportedContact; N],
    ) -> [bool; N] {
        let mut confirmed = ConfirmedContacts::default();
        assert!(
            first
                .iter()
                .all(|contact| confirmed.accept(PlayerId(1), LogIndex(0), contact))
        );
        confirmed.commit_ended(LogIndex(5));
        second.map(|contact| confirmed.accept(PlayerId(2), LogIndex(seen), &contact))
    }

    #[test]
    fn a_hit_in_two_crossing_reports_counts_once() {
        assert_eq!(accepted(&[HIT], 4, [HIT, HIT]), [false, true]);
        assert_eq!(accepted(&[HIT, ReportedContact::Touch], 4, [HIT]), [false]);
    }

    #[test]
    fn a_hit_after_a_touch_or_a_seen_report_is_new() {
        assert_eq!(
            accepted(&[HIT], 4, [ReportedContact::Touch, HIT]),
            [true, true]
        );
        assert_eq!(accepted(&[HIT], 5, [HIT]), [true]);
    }
}
