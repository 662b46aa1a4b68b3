//! The interface of a game's own server-side rules.

use std::{fmt, sync::Arc};

use synced_mods::Services;
use synced_protocol::{
    id::PlayerId,
    message::NetworkHash,
    mutation::{Rejection, Transaction},
    time::Micros,
};
use synced_world::World;

/// Decides which transactions players may make, and can make transactions of its own. Only the
/// leader runs the rules; all results go through the log.
///
/// A transaction must not exceed
/// [`MAX_MUTATION_BYTES`](synced_protocol::limits::MAX_MUTATION_BYTES) or
/// [`MAX_MUTATION_MEMORY_BYTES`](synced_protocol::limits::MAX_MUTATION_MEMORY_BYTES).
pub trait Rules: fmt::Debug + Send {
    /// Decides on a player's transaction, and may change its values. `world` contains all earlier
    /// log entries, including uncommitted ones.
    ///
    /// # Errors
    /// Returns the [`Rejection`] that is sent to the player.
    fn decide(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
        services: &mut dyn Services,
    ) -> Result<(), Rejection>;

    /// Returns the reaction to a transaction in the log, or an empty transaction. The reaction is
    /// committed only if the transaction is. `world` may contain entries that were appended later.
    fn react(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
        services: &mut dyn Services,
    ) -> Transaction;

    /// Returns the instructions of a decision or a reaction that was not reported yet, with the
    /// network of the player who caused it. Rules that count none need not implement this.
    fn poll_instructions(&mut self) -> Option<(NetworkHash, u64)> {
        None
    }

    /// Returns the interval at which [`tick`](Self::tick) is called while the room has players.
    fn tick_interval(&self) -> Option<Micros>;

    /// Returns the changes to make at a session time, or an empty transaction.
    fn tick(
        &mut self,
        world: &World,
        session_time: Micros,
        services: &mut dyn Services,
    ) -> Transaction;
}

/// Rules in the order in which they run. Each sees the values as modified by the previous rules.
pub type RuleSet = Vec<Box<dyn Rules>>;

/// Creates the rules for one room. Each room has its own instance, so that limits apply per room.
pub type RuleFactory = Arc<dyn Fn() -> RuleSet + Send + Sync>;

/// Returns a factory that gives each room its own copy of `rules`.
#[must_use]
pub fn copies_of<R: Rules + Clone + Sync + 'static>(rules: Vec<R>) -> RuleFactory {
    Arc::new(move || {
        rules
            .iter()
            .map(|rules| Box::new(rules.clone()) as _)
            .collect()
    })
}
