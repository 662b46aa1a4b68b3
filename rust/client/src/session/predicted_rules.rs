//! The interface through which a client runs the game's rules locally.

use std::fmt;

use synced_protocol::{
    id::PlayerId,
    mutation::{Rejection, Transaction},
};
use synced_world::World;

/// The rules that the server has, too.
pub trait PredictedRules: fmt::Debug + Send {
    /// Decides on a transaction of this player, and may change values in it.
    ///
    /// # Errors
    /// Why the server will reject it.
    fn decide(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection>;
}
