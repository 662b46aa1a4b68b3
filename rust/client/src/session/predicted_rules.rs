//! The interface through which a client runs the game's rules locally.

use std::fmt;

use synced_protocol::{
    id::PlayerId,
    mutation::{Rejection, Transaction},
};
use synced_world::World;

/// A local copy of the rules that the server runs.
pub trait PredictedRules: fmt::Debug + Send {
    /// Predicts the decision on one of this player's transactions, and may change its values.
    /// Returns `None` if only the server can decide, because the rules draw random numbers.
    fn decide(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Option<Result<(), Rejection>>;
}
