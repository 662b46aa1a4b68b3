//! The game's own rules: the leader asks them before the log takes a player's transaction, and lets them act on their own.

use std::fmt;

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId},
    limits::MAX_MUTATION_MEMORY_BYTES,
    message::{Change, LogEntry},
    mutation::{Limit, Rejection, Transaction},
    time::Micros,
};
use synced_world::World;

use crate::{
    config::APPEND_QUEUE_MAX,
    scene_rules::{SceneRules, SpawnAccess},
    server::Server,
    timers::Timer,
};

/// Decides which transactions players may make, and makes some of its own. All of it goes through the log, so that nobody else needs the
/// rules.
///
/// No transaction may be larger than
/// [`MAX_MUTATION_BYTES`](synced_protocol::limits::MAX_MUTATION_BYTES) or
/// [`MAX_MUTATION_MEMORY_BYTES`].
pub trait Rules: fmt::Debug + Send {
    /// Decides on a player's transaction, and may change values in it. `world` has everything that the log has before it.
    ///
    /// # Errors
    /// Why it is rejected.
    fn decide(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection>;

    /// A player's transaction was committed, and `world` has it, and whatever else the log has already. Returns what the rules do about it,
    /// if anything.
    fn react(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
    ) -> Transaction;

    /// How often [`tick`](Self::tick) is called while there are players, if at all.
    fn tick_interval(&self) -> Option<Micros>;

    /// Returns what the rules do at a session time, if anything.
    fn tick(&mut self, world: &World, session_time: Micros) -> Transaction;
}

/// Rules in the order in which they are asked. Each sees what those before it have changed.
pub type RuleSet = Vec<Box<dyn Rules>>;

/// The rules of this server, and the world that they see.
#[derive(Debug, Default)]
pub(crate) struct ActiveRules {
    spawn_access: SpawnAccess,
    /// What the game's scenes say; the other rules see it as corrected.
    pub(crate) scenes: Option<SceneRules>,
    rules: RuleSet,
    /// The world as it will be once everything that is appended to the log is committed, if that takes a while.
    foreseen: Option<World>,
    /// When they are called next, if they want to be.
    tick_at: Micros,
}

impl ActiveRules {
    pub(crate) const fn are_there(&self) -> bool {
        !self.rules.is_empty()
    }

    /// What was appended to the log may be lost.
    pub(crate) fn forget_log(&mut self) {
        self.foreseen = None;
    }

    /// Decides on a transaction that is to be appended, after `queued` others; `world` has what is committed.
    pub(crate) fn admit(
        &mut self,
        now: Micros,
        world: &World,
        queued: usize,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        // What waits for the log is in no world that the rules know.
        let queue_max = if self.are_there() {
            1
        } else {
            APPEND_QUEUE_MAX
        };
        if queued >= queue_max {
            return Err(Rejection::TooMany);
        }
        let world = self.foreseen.as_ref().unwrap_or(world);
        self.spawn_access.check(world, player, transaction)?;
        if let Some(scenes) = &mut self.scenes {
            scenes.correct(now, world, player, transaction)?;
        }
        let mut rules = self.rules.iter_mut();
        rules.try_for_each(|rules| rules.decide(now, world, player, transaction))?;
        // The rules may have replaced values, and every receiver has to decode the entry.
        if transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES {
            return Err(Rejection::TooLarge(Limit::MutationBytes));
        }
        Ok(())
    }

    /// Lets all rules act; `world` has what is committed.
    fn act(
        &mut self,
        world: &World,
        mut act: impl FnMut(&mut dyn Rules, &World) -> Transaction,
    ) -> Vec<Transaction> {
        let world = self.foreseen.as_ref().unwrap_or(world);
        let rules = self.rules.iter_mut();
        let actions = rules.map(|rules| act(&mut **rules, world));
        actions.filter(|action| !action.steps.is_empty()).collect()
    }
}

impl Server {
    /// Has what players spawn follow the rules of the game's scenes, from the next event on.
    pub fn follow_scenes(&mut self, scenes: SceneRules) {
        let outdated = scenes.outdated(&self.world);
        if let Some(first) = outdated.first() {
            tracing::warn!(
                "this world has {} synced nodes with other rules or properties than their scenes have now, such as {first}: they keep them. For the \
                 new ones, begin a new world",
                outdated.len()
            );
        }
        self.restrict_spawners(scenes.spawn_access().clone());
        self.rules.scenes = Some(scenes);
    }

    /// Lets only those spawn who may, from the next event on.
    pub fn restrict_spawners(&mut self, access: SpawnAccess) {
        self.rules.spawn_access = access;
    }

    /// Replaces the game's rules, from the next event on.
    pub fn set_rules(&mut self, rules: RuleSet) {
        self.rules.rules = rules;
        self.rules.forget_log();
        self.schedule_tick(self.last_event_at);
    }

    /// Whether entries are in the log for a while before they are committed, and there are rules that must know them.
    pub(crate) fn foresees(&self) -> bool {
        self.rules.are_there() && !self.log.is_in_memory()
    }

    /// An entry was appended to the log.
    pub(crate) fn foresee(&mut self, log_index: LogIndex, entry: &LogEntry) {
        let foreseen = &mut self.rules.foreseen;
        if foreseen.is_none() && self.in_flight.is_empty() {
            *foreseen = Some(self.world.clone());
        }
        if let Some(world) = foreseen {
            // What the log will reject changes nothing here either.
            let _ = world.apply(log_index, entry, &mut Vec::new());
        }
    }

    /// Tells the rules of a change that was applied, unless it is their own.
    pub(crate) fn tell_rules(&mut self, now: Micros, change: &Change) {
        if self.is_leader
            && let Change::Transaction {
                player,
                transaction,
                ..
            } = change
            && *player != PlayerId::SERVER
        {
            let react = |rules: &mut dyn Rules, world: &World| {
                rules.react(now, world, *player, transaction)
            };
            let reactions = self.rules.act(&self.world, react);
            self.append_of_rules(now, reactions);
        }
    }

    /// Lets the rules act on their own, unless their timer is that of former rules.
    pub(crate) fn tick_rules(&mut self, now: Micros) {
        if now < self.rules.tick_at {
            return;
        }
        self.schedule_tick(now);
        let session_time = self.session_time(now);
        if self.is_leader && self.world.players().len() > 0 {
            let tick = |rules: &mut dyn Rules, world: &World| rules.tick(world, session_time);
            let actions = self.rules.act(&self.world, tick);
            self.append_of_rules(now, actions);
        }
    }

    fn schedule_tick(&mut self, now: Micros) {
        let rules = self.rules.rules.iter();
        if let Some(interval) = rules.filter_map(|rules| rules.tick_interval()).min() {
            self.rules.tick_at = now + interval;
            self.timers.set(self.rules.tick_at, Timer::Rules);
        }
    }

    fn append_of_rules(&mut self, now: Micros, transactions: Vec<Transaction>) {
        for transaction in transactions {
            let change = Change::Transaction {
                player: PlayerId::SERVER,
                seq: ClientSeq::default(),
                transaction,
            };
            self.append(now, change);
        }
    }
}
