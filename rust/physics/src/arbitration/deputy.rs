//! Keeps a contact from being lost with its referee.
//!
//! The room takes seconds to replace a silent referee, and the evidence is gone by then. The next
//! referee therefore judges each case at once, and keeps its verdict until the log or the referee
//! has answered. The players of the contact wait for as long.

use synced_protocol::{
    contact::{Contact, ContactClaim},
    id::PlayerId,
    time::Micros,
};

use super::{
    cases::{self, Cases, Moment},
    referee::{self, Jurisdiction},
    track::Tracks,
};
use crate::thresholds::{PREDICTION_LIFETIME, PREDICTIONS_MAX, REFEREE_SILENCE_MAX};

/// This game's work as the next referee. All times are session times.
#[derive(Debug, Default)]
pub(super) struct Deputy {
    cases: Cases,
    /// The verdicts that nobody has answered, each with its time.
    verdicts: Vec<(Contact, Micros)>,
}

impl Deputy {
    /// The cases that this game judges in advance.
    pub(super) const fn cases(&mut self) -> &mut Cases {
        &mut self.cases
    }

    /// Records the referee's verdict or refusal. It may overtake the claim.
    pub(super) fn close(&mut self, claim: &ContactClaim, now: Micros) {
        self.cases.preclude(claim, now);
        self.verdicts
            .retain(|(verdict, _)| !cases::describe_one_contact(&verdict.claim, claim));
    }

    /// Returns the verdicts to propose, because this player has become their referee. `own` has its
    /// cases as the referee, which must not be decided twice.
    pub(super) fn run(
        &mut self,
        own: &mut Cases,
        tracks: &Tracks,
        scene: &impl Jurisdiction,
        time: Moment,
    ) -> Vec<Contact> {
        let (me, now) = (Some(scene.me()), time.now);
        let is_referee = |claim: &ContactClaim| referee::of(scene, claim) == me;
        self.cases.void_past_rounds(scene);
        let decided = self
            .cases
            .decide(tracks, scene, time, |claim| !is_referee(claim));
        for verdict in decided.verdicts {
            if self.verdicts.len() < PREDICTIONS_MAX {
                self.verdicts.push((verdict, now));
            }
        }
        for claim in self.cases.confirmed().filter(|claim| is_referee(claim)) {
            own.close(claim);
        }
        self.cases.expire(now, PlayerId::SERVER, |_| ());
        self.verdicts.retain(|(verdict, at)| {
            now.since(*at) < REFEREE_SILENCE_MAX && !scene.is_over(verdict.claim.round)
        });
        let due = self
            .verdicts
            .extract_if(.., |(verdict, _)| is_referee(&verdict.claim));
        due.map(|(verdict, _)| verdict).collect()
    }
}

/// This player's claims that have a deputy, and to which no referee has answered.
#[derive(Debug, Default)]
pub(super) struct Unanswered(Vec<Waiting>);

#[derive(Debug)]
struct Waiting {
    claim: ContactClaim,
    referee: Option<PlayerId>,
    /// The session time at which the wait ends.
    until: Micros,
    /// Whether the claim's case has ended without a verdict.
    is_overdue: bool,
}

impl Unanswered {
    pub(super) fn add(&mut self, scene: &impl Jurisdiction, claim: &ContactClaim, now: Micros) {
        if self.0.len() < PREDICTIONS_MAX && !self.contains(claim) {
            self.0.push(Waiting {
                claim: claim.clone(),
                referee: referee::of(scene, claim),
                until: now + REFEREE_SILENCE_MAX,
                is_overdue: false,
            });
        }
    }

    pub(super) fn contains(&self, claim: &ContactClaim) -> bool {
        let mut claims = self.0.iter().map(|waiting| &waiting.claim);
        claims.any(|known| cases::describe_one_contact(known, claim))
    }

    /// Records the end of a claim's case. Returns whether an answer may still come.
    pub(super) fn outlasts_case(&mut self, claim: &ContactClaim) -> bool {
        let waiting = self.find(claim);
        waiting.map(|waiting| waiting.is_overdue = true).is_some()
    }

    pub(super) fn confirm(&mut self, claim: &ContactClaim) {
        self.0
            .retain(|waiting| !cases::describe_one_contact(&waiting.claim, claim));
    }

    pub(super) fn refuse(&mut self, claim: &ContactClaim) {
        if let Some(waiting) = self.find(claim) {
            waiting.until = Micros::ZERO;
        }
    }

    /// Ends the waits that are over, and passes on the claims whose cases have ended before. A new
    /// referee has the usual time to propose what it has kept.
    pub(super) fn expire(
        &mut self,
        scene: &impl Jurisdiction,
        now: Micros,
        mut failed: impl FnMut(ContactClaim),
    ) {
        for waiting in &mut self.0 {
            if scene.is_over(waiting.claim.round) {
                waiting.until = now;
            } else if referee::of(scene, &waiting.claim) != waiting.referee {
                waiting.until = waiting.until.min(now + PREDICTION_LIFETIME);
            }
        }
        let over = self.0.extract_if(.., |waiting| now >= waiting.until);
        over.filter(|waiting| waiting.is_overdue)
            .for_each(|waiting| failed(waiting.claim));
    }

    fn find(&mut self, claim: &ContactClaim) -> Option<&mut Waiting> {
        let mut all = self.0.iter_mut();
        all.find(|waiting| cases::describe_one_contact(&waiting.claim, claim))
    }
}
