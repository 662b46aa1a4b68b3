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
    ///
    /// # Errors
    /// Returns the [`Rejection`] that the server is expected to send.
    fn decide(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection>;
}
