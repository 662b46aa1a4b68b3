//! Client-side prediction of how the game's rules will decide this player's writes.
//!
//! The server is authoritative, so proposals are sent regardless of the prediction. If a prediction
//! is wrong, the confirmed value is shown when it arrives, as it is for another player's write.

use synced_protocol::{
    id::ClientSeq,
    mutation::{Mutation, Rejection, Transaction},
};

use super::{Session, predicted_rules::PredictedRules};
use crate::event::SessionEvent;

/// The predicted outcome of a proposal that will not be confirmed unchanged.
#[derive(Debug)]
pub(super) enum Prediction {
    Rejected(Rejection),
    Changed(Transaction),
}

impl Session {
    /// Sets the rules used for prediction.
    pub fn predict_by(&mut self, rules: Box<dyn PredictedRules>) {
        self.rules = Some(rules);
    }

    /// Predicts the outcome of a write. Makes no prediction while other proposals of this player
    /// are undecided, because they could change the outcome.
    pub(super) fn predict(&mut self, transaction: &Transaction) -> Option<Prediction> {
        let player = self.player()?;
        let (rules, world) = (self.rules.as_mut()?, self.replica.as_ref()?);
        let is_write = |step: &Mutation| matches!(step, Mutation::SetProperties { .. });
        if !self.proposals.is_empty() || !transaction.steps.iter().all(is_write) {
            return None;
        }
        let mut decided = transaction.clone();
        match rules.decide(world, player, &mut decided)? {
            Err(reason) => Some(Prediction::Rejected(reason)),
            Ok(()) => (decided != *transaction).then_some(Prediction::Changed(decided)),
        }
    }

    /// Reports the values that the server is expected to confirm in place of the proposed values.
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
