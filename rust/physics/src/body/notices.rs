//! The notices of touches that this player sends and follows for one body.

use synced_protocol::{id::PlayerId, time::Micros, value::BodyState};

use crate::thresholds::{NOTICE_DISTRUST, NOTICE_PATIENCE, NOTICE_TICKS};

/// All times are local.
#[derive(Debug, Default)]
pub(super) struct Notices {
    /// The player from whom this one has taken the body, and the notices still to be sent.
    outgoing: (PlayerId, u8),
    /// When the last notice began to be followed, and the body's state before it.
    followed: Option<(Micros, BodyState)>,
    distrusted: Vec<(PlayerId, Micros)>,
    /// Until this time, a rival's touch may lose against this player's, so only its claim counts.
    contested_until: Micros,
}

impl Notices {
    pub(super) const fn announce(&mut self, former: PlayerId) {
        self.outgoing = (former, NOTICE_TICKS);
    }

    /// Returns the former mover if a notice is due in this tick.
    pub(super) fn take_outgoing(&mut self) -> Option<PlayerId> {
        self.outgoing.1 = self.outgoing.1.checked_sub(1)?;
        Some(self.outgoing.0)
    }

    pub(super) fn contest(&mut self, now: Micros) {
        self.contested_until = now + NOTICE_PATIENCE;
    }

    pub(super) fn trusts(&self, player: PlayerId, now: Micros) -> bool {
        now >= self.contested_until
            && !self
                .distrusted
                .iter()
                .any(|(distrusted, until)| *distrusted == player && now < *until)
    }

    pub(super) const fn follow(&mut self, now: Micros, before: BodyState) {
        self.followed = Some((now, before));
    }

    /// Returns the state from before a player's notice, if the claim is overdue.
    pub(super) fn take_expired(&mut self, player: PlayerId, now: Micros) -> Option<BodyState> {
        let (_, before) = self
            .followed
            .take_if(|(at, _)| now.since(*at) > NOTICE_PATIENCE)?;
        self.distrusted.retain(|(_, until)| now < *until);
        self.distrusted.push((player, now + NOTICE_DISTRUST));
        Some(before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_without_a_claim_is_undone_and_its_sender_is_ignored() {
        let (mut notices, liar, before) = (Notices::default(), PlayerId(2), BodyState::default());
        notices.follow(Micros::ZERO, before);
        assert_eq!(notices.take_expired(liar, NOTICE_PATIENCE), None);
        let now = NOTICE_PATIENCE + Micros(1);
        assert_eq!(notices.take_expired(liar, now), Some(before));
        assert!(notices.trusts(PlayerId(3), now));
        assert!(!notices.trusts(liar, NOTICE_PATIENCE + NOTICE_DISTRUST));
        assert!(notices.trusts(liar, now + NOTICE_DISTRUST));
    }
}
