//! A mod as rules of the game.

use synced_mods::{Fault, Mod, Used, Verdict};
use synced_protocol::{
    id::PlayerId,
    message::NetworkHash,
    mutation::{Rejection, Transaction},
    time::Micros,
};
use synced_world::{Player, World};

use super::{game_rules::Rules, mod_fuel::ModFuel};

/// How often a mod may act on its own.
const TICK_INTERVAL: Micros = Micros::from_millis(100);

/// A mod, and what each player has left of its time.
///
/// What it prints, and how it fails, is logged with the target `mod`.
#[derive(Debug)]
pub struct ModRules {
    /// As the log calls it.
    name: String,
    game_mod: Mod,
    fuel: ModFuel,
    /// How the last `tick` failed, if it did.
    tick_fault: Option<Fault>,
}

impl ModRules {
    /// Rules with a name for the log, as that of the mod's file.
    #[must_use]
    pub fn new(name: String, game_mod: Mod) -> Self {
        Self {
            name,
            game_mod,
            fuel: ModFuel::default(),
            tick_fault: None,
        }
    }

    /// Logs what the mod has printed about a player's change, or about nobody's.
    fn log(&self, used: &Used, player: PlayerId) {
        for line in used.printed.lines() {
            tracing::info!(target: "mod", player = player.0, "{}: {line}", self.name);
        }
    }
}

fn network_of(world: &World, player: PlayerId) -> NetworkHash {
    world
        .player(player)
        .map_or(NetworkHash::UNKNOWN, Player::network)
}

impl Rules for ModRules {
    fn decide(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        let network = network_of(world, player);
        if !self.fuel.allows(now, player, network) {
            return Err(Rejection::TooMany);
        }
        let decision = self.game_mod.decide(world, player, transaction);
        self.fuel
            .charge(now, player, network, decision.used.instructions);
        self.log(&decision.used, player);
        if let Verdict::Failed(fault) = &decision.verdict {
            tracing::warn!(target: "mod", player = player.0, "{} failed, so the proposal is rejected: {fault}", self.name);
        }
        decision.verdict.as_result()
    }

    fn react(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Transaction {
        let Some(reaction) = self.game_mod.react(world, player, transaction) else {
            return Transaction::default();
        };
        let network = network_of(world, player);
        self.fuel
            .charge(now, player, network, reaction.used.instructions);
        self.log(&reaction.used, player);
        reaction.changes.unwrap_or_else(|fault| {
            tracing::warn!(target: "mod", player = player.0, "on_event of {} failed, so it changes nothing: {fault}", self.name);
            Transaction::default()
        })
    }

    fn tick_interval(&self) -> Option<Micros> {
        self.game_mod.has_tick().then_some(TICK_INTERVAL)
    }

    fn tick(&mut self, world: &World, session_time: Micros) -> Transaction {
        let Some(action) = self.game_mod.tick(world, session_time) else {
            return Transaction::default();
        };
        self.log(&action.used, PlayerId::SERVER);
        let fault = action.changes.as_ref().err().copied();
        // Once, and not ten times a second.
        if let Some(fault) = fault.filter(|_| fault != self.tick_fault) {
            tracing::warn!(target: "mod", "tick of {} failed, and changes nothing as long as it does: {fault}", self.name);
        }
        self.tick_fault = fault;
        action.changes.unwrap_or_default()
    }
}
