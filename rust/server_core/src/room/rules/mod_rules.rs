//! Runs a mod as the game's rules.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synced_mods::{Fault, Mod, Services, Used, Verdict};
use synced_protocol::{
    id::PlayerId,
    message::NetworkHash,
    mutation::{Rejection, Transaction},
    time::Micros,
};
use synced_world::{Player, World};

use super::{game_rules::Rules, mod_fuel::ModFuel};

/// The interval between two calls of a mod's `tick`.
const TICK_INTERVAL: Micros = Micros::from_millis(100);

/// A mod, with a fuel limit for each player.
///
/// The mod's output and faults are logged with the target `mod`.
#[derive(Debug)]
pub struct ModRules {
    /// The mod's name in the server's log.
    name: String,
    /// A mod keeps no state between calls, so all rooms share one. Only one thread locks it.
    game_mod: Arc<Mutex<Mod>>,
    fuel: ModFuel,
    /// The instructions of the calls that the ledger has not been told of.
    unreported: Vec<(NetworkHash, u64)>,
    /// The fault of the last `tick`, if it failed.
    tick_fault: Option<Fault>,
}

impl ModRules {
    /// Wraps a mod. `name` appears in the server's log, and is usually the mod's file name.
    #[must_use]
    pub fn new(name: String, game_mod: Mod) -> Self {
        Self {
            name,
            game_mod: Arc::new(Mutex::new(game_mod)),
            fuel: ModFuel::default(),
            unreported: Vec::new(),
            tick_fault: None,
        }
    }

    fn game_mod(&self) -> MutexGuard<'_, Mod> {
        self.game_mod.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Logs the output of one call of the mod.
    fn log(&self, used: &Used, player: PlayerId) {
        for line in used.printed.lines() {
            tracing::info!(target: "mod", player = player.0, "{}: {line}", self.name);
        }
    }
}

/// The clone shares the program, and has its own fuel.
impl Clone for ModRules {
    fn clone(&self) -> Self {
        Self {
            name: self.name.clone(),
            game_mod: Arc::clone(&self.game_mod),
            fuel: ModFuel::default(),
            unreported: Vec::new(),
            tick_fault: None,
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
        services: &mut dyn Services,
    ) -> Result<(), Rejection> {
        let network = network_of(world, player);
        if !self.fuel.allows(now, player, network) {
            return Err(Rejection::TooMany);
        }
        let decision = self.game_mod().decide(world, player, transaction, services);
        self.fuel
            .charge(now, player, network, decision.used.instructions);
        self.unreported.push((network, decision.used.instructions));
        self.log(&decision.used, player);
        if let Verdict::Failed(fault) = &decision.verdict {
            tracing::warn!(
                target: "mod",
                player = player.0,
                "{} failed, so the proposal is rejected: {fault}",
                self.name
            );
        }
        decision.verdict.as_result()
    }

    fn react(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
        services: &mut dyn Services,
    ) -> Transaction {
        let Some(reaction) = self.game_mod().react(world, player, transaction, services) else {
            return Transaction::default();
        };
        let network = network_of(world, player);
        self.fuel
            .charge(now, player, network, reaction.used.instructions);
        self.unreported.push((network, reaction.used.instructions));
        self.log(&reaction.used, player);
        reaction.changes.unwrap_or_else(|fault| {
            tracing::warn!(
                target: "mod",
                player = player.0,
                "on_event of {} failed, so its changes are discarded: {fault}",
                self.name
            );
            Transaction::default()
        })
    }

    fn poll_instructions(&mut self) -> Option<(NetworkHash, u64)> {
        self.unreported.pop()
    }

    fn tick_interval(&self) -> Option<Micros> {
        self.game_mod().has_tick().then_some(TICK_INTERVAL)
    }

    fn tick(
        &mut self,
        world: &World,
        session_time: Micros,
        services: &mut dyn Services,
    ) -> Transaction {
        let Some(action) = self.game_mod().tick(world, session_time, services) else {
            return Transaction::default();
        };
        self.log(&action.used, PlayerId::SERVER);
        let fault = action.changes.as_ref().err().copied();
        // A repeated fault is logged only once.
        if let Some(fault) = fault.filter(|_| fault != self.tick_fault) {
            tracing::warn!(
                target: "mod",
                "tick of {} failed, so its changes are discarded: {fault}",
                self.name
            );
        }
        self.tick_fault = fault;
        action.changes.unwrap_or_default()
    }
}
