//! Pairs the contacts that this game has seen with those of the log, so that each has one outcome.

use synced_protocol::{
    contact::{ContactClaim, ContactKind},
    id::PlayerId,
    time::Micros,
};

use crate::thresholds::{CONTACT_LAG_MAX, PREDICTION_LIFETIME, PREDICTIONS_MAX, SAME_CONTACT};

/// What a game learns about a contact apart from the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forecast {
    /// This game has seen the contact.
    Predicted,
    /// The predicted contact has not been confirmed.
    Failed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Predicted,
    /// The log was first. This game may still see the contact.
    Unseen,
    Settled,
}

/// The recent contacts, oldest first, each with the session time at which this game learned of it.
#[derive(Debug, Default)]
pub(super) struct Predictions {
    recent: Vec<(ContactClaim, Micros, Stage)>,
    news: Vec<(Forecast, ContactClaim)>,
}

/// Whether two games describe the same contact. They may name different parts of a player.
fn is_same(one: &ContactClaim, other: &ContactClaim) -> bool {
    let nodes = |claim: &ContactClaim| claim.sides().map(|side| side.collider.anchor);
    one.kind == other.kind
        && nodes(one) == nodes(other)
        && match one.kind {
            ContactKind::Shot => one.striker.at == other.striker.at,
            ContactKind::Touch => one.striker.player == other.striker.player,
            _ => {
                one.target.player != PlayerId::SERVER
                    || one.target.collider == other.target.collider
            }
        }
}

impl Predictions {
    /// Records a contact that this game has just seen, unless scripts know of it already.
    pub(super) fn predict(&mut self, claim: &ContactClaim, now: Micros) {
        let continues = self.recent.iter().any(|(other, at, stage)| {
            claim.target.player != PlayerId::SERVER
                && *stage != Stage::Unseen
                && now.since(*at) < SAME_CONTACT
                && is_same(claim, other)
        });
        if !continues && self.pair(claim, now, [Stage::Predicted, Stage::Unseen]) {
            self.news.push((Forecast::Predicted, claim.clone()));
        }
    }

    /// Records a contact of the log. If it `is_own` and unseen, it is predicted now, so that
    /// scripts can play all sounds from predictions.
    pub(super) fn confirm(&mut self, claim: &ContactClaim, is_own: bool, now: Micros) {
        if self.pair(claim, now, [Stage::Unseen, Stage::Predicted]) && is_own {
            self.news.push((Forecast::Predicted, claim.clone()));
        }
    }

    /// Returns the contacts that were predicted or have failed since the last call. One that
    /// `is_awaited` does not fail yet.
    pub(super) fn take_news(
        &mut self,
        now: Micros,
        is_awaited: impl Fn(&ContactClaim) -> bool,
    ) -> Vec<(Forecast, ContactClaim)> {
        let old = self
            .recent
            .extract_if(.., |(claim, at, stage)| match stage {
                Stage::Predicted => now.since(*at) >= PREDICTION_LIFETIME && !is_awaited(claim),
                Stage::Unseen | Stage::Settled => now.since(*at) >= CONTACT_LAG_MAX,
            });
        let failed = old.filter(|(.., stage)| *stage == Stage::Predicted);
        self.news
            .extend(failed.map(|(claim, ..)| (Forecast::Failed, claim)));
        std::mem::take(&mut self.news)
    }

    /// Settles the oldest matching contact in the stage `awaited`. Otherwise adds one in the stage
    /// `own`, and returns `true`.
    fn pair(&mut self, claim: &ContactClaim, now: Micros, [own, awaited]: [Stage; 2]) -> bool {
        let mut recent = self.recent.iter_mut();
        let found = recent.find(|(other, _, stage)| *stage == awaited && is_same(claim, other));
        if let Some((.., stage)) = found {
            *stage = Stage::Settled;
            return false;
        }
        let has_room = self.recent.len() < PREDICTIONS_MAX;
        self.recent
            .extend(has_room.then(|| (claim.clone(), now, own)));
        has_room
    }
}
