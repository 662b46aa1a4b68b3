//! Compares what the local copy of a body has met with what other players have reported.
//!
//! The copy can be ahead of the log or behind it. All times are simulated time.

use synced_protocol::{id::PlayerId, time::Micros};

use super::report::{ReportedContact, push_recent};
use crate::{
    ownership::Mover,
    thresholds::{CONTACT_LAG_MAX, CONTACT_LEAD_MAX, CONTACT_PAUSE, TOUCH_AGE_MAX},
};

#[derive(Debug, Default)]
pub(crate) struct LocalContacts {
    now: Micros,
    /// The contacts that nobody has reported, each with the time at which it expires.
    ahead: Vec<(ReportedContact, Micros)>,
    /// The same for the confirmed contacts that the copy has yet to meet.
    behind: Vec<(ReportedContact, Micros)>,
    /// The other player on whose course the copy is.
    followed: Option<PlayerId>,
    /// The time until which a touch continues the previous one.
    touch_ends_at: Micros,
    /// Whether this player has reported a touch since it got the body.
    has_touched: bool,
}

impl LocalContacts {
    pub(crate) const fn has_touched(&self) -> bool {
        self.has_touched
    }

    /// Records a contact of the local copy. Returns `false` if it continues a touch, or if it is
    /// confirmed already.
    pub(crate) fn meet(&mut self, contact: ReportedContact) -> bool {
        let age_max = if contact == ReportedContact::Touch {
            if std::mem::replace(&mut self.touch_ends_at, self.now + CONTACT_PAUSE) > self.now {
                return false;
            }
            self.ahead.retain(|entry| entry.0 != ReportedContact::Touch);
            TOUCH_AGE_MAX
        } else if let Some(index) = self.behind.iter().position(|entry| entry.0 == contact) {
            self.behind.remove(index);
            return false;
        } else {
            CONTACT_LEAD_MAX
        };
        push_recent(&mut self.ahead, (contact, self.now + age_max));
        true
    }

    /// Records the confirmed touch by which another player has taken the body. The copy may be on
    /// the new course already, because the touch's notice can overtake the log.
    pub(crate) fn hand_over(&mut self, toucher: PlayerId) {
        self.behind.clear();
        if self.followed != Some(toucher) {
            self.discard(self.ahead.len());
        }
    }

    /// Records a confirmed contact on the present course of another player.
    pub(crate) fn confirm(&mut self, contact: &ReportedContact) {
        if *contact == ReportedContact::Touch {
            self.discard(self.ahead.len());
        } else if let Some(index) = self.ahead.iter().position(|entry| entry.0 == *contact) {
            self.discard(index + 1);
        } else if !self.has_touched {
            push_recent(
                &mut self.behind,
                (contact.clone(), self.now + CONTACT_LAG_MAX),
            );
        }
    }

    /// Ends a tick, and returns the contacts to report. `is_on_course` tells whether the copy moves
    /// as the body's present simulator has sent it.
    pub(crate) fn end_tick(
        &mut self,
        length: Micros,
        mover: Mover,
        is_on_course: bool,
    ) -> Vec<ReportedContact> {
        self.now = self.now + length;
        self.behind.retain(|entry| entry.1 > self.now);
        if mover == Mover::Me {
            self.followed = None;
            if self
                .ahead
                .iter()
                .any(|entry| entry.0 == ReportedContact::Touch)
            {
                self.has_touched = true;
                self.behind.clear();
            }
            return self.ahead.drain(..).map(|entry| entry.0).collect();
        }
        if std::mem::take(&mut self.has_touched) {
            self.touch_ends_at = self.now;
        }
        self.ahead.retain(|entry| entry.1 > self.now);
        let before = std::mem::replace(&mut self.followed, is_on_course.then(|| mover.sender()));
        if !is_on_course || (before != self.followed && mover != Mover::Nobody) {
            self.discard(self.ahead.len());
        }
        Vec::new()
    }

    /// Drops the oldest unreported contacts, except for a touch, which may still win the body.
    fn discard(&mut self, count: usize) {
        let touch = self
            .ahead
            .drain(..count)
            .find(|entry| entry.0 == ReportedContact::Touch);
        if let Some(touch) = touch {
            self.ahead.insert(0, touch);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{id::NodeId, mutation::ParentRef};

    use super::*;

    const HIT: ReportedContact = ReportedContact::Hit(ParentRef::at(NodeId::ROOT));
    const RIVAL: PlayerId = PlayerId(2);
    const TICK: Micros = Micros::from_millis(10);

    fn follow(local: &mut LocalContacts, length: Micros, is_on_course: bool) {
        assert_eq!(
            local.end_tick(length, Mover::Simulator(RIVAL), is_on_course),
            []
        );
    }

    /// The report of a touch, after `before` and `after` have run around a local hit.
    fn report(
        before: fn(&mut LocalContacts),
        after: fn(&mut LocalContacts),
    ) -> Vec<ReportedContact> {
        let mut local = LocalContacts::default();
        follow(&mut local, TICK, true);
        before(&mut local);
        local.meet(HIT);
        follow(&mut local, TICK, true);
        after(&mut local);
        local.meet(ReportedContact::Touch);
        local.end_tick(TICK, Mover::Me, true)
    }

    #[test]
    fn a_toucher_reports_only_the_hits_that_are_not_confirmed() {
        assert_eq!(report(|_| (), |_| ()), [HIT, ReportedContact::Touch]);
        assert_eq!(
            report(|contacts| contacts.confirm(&HIT), |_| ()),
            [ReportedContact::Touch]
        );
        assert_eq!(
            report(|_| (), |contacts| contacts.confirm(&HIT)),
            [ReportedContact::Touch]
        );
    }

    #[test]
    fn a_copy_that_flies_on_as_a_miss_scores_nothing() {
        assert_eq!(
            report(|contacts| follow(contacts, TICK, false), |_| ()),
            [ReportedContact::Touch]
        );
        assert_eq!(
            report(|_| (), |contacts| contacts.confirm(&ReportedContact::Touch)),
            [ReportedContact::Touch]
        );
    }

    #[test]
    fn a_hit_on_an_announced_course_outlasts_the_confirmation_of_the_touch() {
        assert_eq!(
            report(|_| (), |contacts| contacts.hand_over(RIVAL)),
            [HIT, ReportedContact::Touch]
        );
        assert_eq!(
            report(|_| (), |contacts| contacts.hand_over(PlayerId(3))),
            [ReportedContact::Touch]
        );
    }

    #[test]
    fn unmatched_contacts_expire() {
        assert_eq!(
            report(|_| (), |contacts| follow(contacts, CONTACT_LEAD_MAX, true)),
            [ReportedContact::Touch]
        );
        let skip = |contacts: &mut LocalContacts| {
            contacts.confirm(&HIT);
            follow(contacts, CONTACT_LAG_MAX, true);
        };
        assert_eq!(report(skip, |_| ()), [HIT, ReportedContact::Touch]);
        let mut local = LocalContacts::default();
        local.meet(ReportedContact::Touch);
        follow(&mut local, TOUCH_AGE_MAX, true);
        assert_eq!(local.end_tick(TICK, Mover::Me, true), []);
    }
}
