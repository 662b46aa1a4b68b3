//! Client-side prediction of what the game's rules decide on this player's writes.
//!
//! The server decides, and a proposal is sent whatever is predicted. Where the prediction was wrong, the confirmed value is shown when it
//! arrives, as after another player's write.

use synced_protocol::{
    id::ClientSeq,
    mutation::{Mutation, Rejection, Transaction},
};

use super::{Session, predicted_rules::PredictedRules};
use crate::event::SessionEvent;

/// What will become of a proposal, if not just what was proposed.
#[derive(Debug)]
pub(super) enum Prediction {
    Rejected(Rejection),
    Changed(Transaction),
}

impl Session {
    /// Predicts by these rules from now on.
    pub fn predict_by(&mut self, rules: Box<dyn PredictedRules>) {
        self.rules = Some(rules);
    }

    /// Predicts what becomes of a write, unless others of this player are undecided: they would change the answer.
    pub(super) fn predict(&mut self, transaction: &Transaction) -> Option<Prediction> {
        let player = self.player()?;
        let (rules, world) = (self.rules.as_mut()?, self.replica.as_ref()?);
        let is_write = |step: &Mutation| matches!(step, Mutation::SetProperties { .. });
        if !self.proposals.is_empty() || !transaction.steps.iter().all(is_write) {
            return None;
        }
        let mut decided = transaction.clone();
        match rules.decide(world, player, &mut decided) {
            Err(reason) => Some(Prediction::Rejected(reason)),
            Ok(()) => (decided != *transaction).then_some(Prediction::Changed(decided)),
        }
    }

    /// Tells the game of the values that the server will confirm instead of the proposed ones.
    pub(super) fn emit_predicted(&mut self, seq: ClientSeq, decided: Transaction) {
        for step in decided.steps {
            let Mutation::SetProperties { node, properties } = step else {
                continue;
            };
            for (property, value) in properties {
                self.emit(SessionEvent::PredictedValue {
                    seq,
                    node,
                    property,
                    value,
                });
            }
        }
    }
}
