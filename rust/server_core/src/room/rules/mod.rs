//! The checks that the leader applies before a player's transaction enters the log.

pub(crate) mod game_rules;
mod mod_fuel;
pub(crate) mod mod_rules;
pub mod scene_rules;
mod services;

use std::sync::mpsc::Receiver;

use synced_protocol::{
    id::{NodeId, PlayerId},
    intent::{ExportedScene, TransactionId},
    limits::{MAX_MUTATION_MEMORY_BYTES, MAX_NODE_BYTES},
    message::NetworkHash,
    mutation::{Guard, Limit, Mutation, Rejection, Transaction},
    replica,
    time::Micros,
    versions::Format,
};
use synced_world::{ExportedNodes, Player, World};

pub(super) use self::services::Trigger;
use self::{
    game_rules::RuleSet,
    scene_rules::{Balances, HostedScenes, SceneDescription, SceneRules, WorldUpdate},
    services::LeaderServices,
};
use crate::{config::APPEND_QUEUE_MAX, secret::Secret};

/// The rules of a room, in the order in which they are applied.
#[derive(Debug)]
pub(super) struct ActiveRules {
    /// `None` on a server that does not know the game's scenes.
    scenes: Option<SceneRules>,
    /// Takes the place of those in a hosting game.
    hosted: Option<Box<HostedScenes>>,
    game_rules: RuleSet,
    next_tick_at: Option<Micros>,
    /// The cluster's format when the world was compared with the scene rules in this term.
    checked_in: Option<Format>,
    /// The transactions that were open at that time, and may bring scenes of another version.
    open_at_check: Vec<TransactionId>,
    secret: Secret,
    /// The counter of the last scene that the rules have spawned, which the world may not have yet.
    last_counter: u32,
}

impl ActiveRules {
    pub(super) fn new(secret: Secret) -> Self {
        Self {
            scenes: None,
            hosted: None,
            game_rules: RuleSet::new(),
            next_tick_at: None,
            checked_in: None,
            open_at_check: Vec::new(),
            secret,
            last_counter: 0,
        }
    }

    pub(super) const fn scene_rules(&self) -> Option<&SceneRules> {
        self.scenes.as_ref()
    }

    pub(super) fn set_scene_rules(&mut self, scenes: SceneRules) {
        self.scenes = Some(scenes);
        self.checked_in = None;
    }

    pub(super) fn clear_scene_rules(&mut self) {
        self.scenes = None;
    }

    /// Makes the next [`Self::update_world`] check the world again. The previous leader may have
    /// had other scene rules.
    pub(super) const fn begin_term(&mut self) {
        self.checked_in = None;
    }

    /// Whether the last [`Self::update_world`] was limited to an earlier format.
    pub(super) fn was_checked_before(&self, format: Format) -> bool {
        self.checked_in.is_some_and(|checked| checked < format)
    }

    /// Returns the transactions that update outdated nodes to the scene rules, once per term, set
    /// of rules and format, and again after the transactions that were open then. Only the leader
    /// may call this.
    pub(super) fn update_world(&mut self, world: &World, format: Format) -> Vec<Transaction> {
        let open = &mut self.open_at_check;
        let is_due = if self.checked_in.replace(format) == Some(format) {
            let were_open = !open.is_empty();
            open.retain(|id| world.intents().get(*id).is_some());
            were_open && open.is_empty()
        } else {
            *open = world.intents().open().map(|intent| intent.id).collect();
            true
        };
        let scenes = self.scenes.as_mut().filter(|_| is_due);
        scenes.map_or_else(Vec::new, |scenes| {
            scenes.adapt_to(world);
            WorldUpdate::plan_in(format, scenes, world).carry_out()
        })
    }

    /// Prepares the rules for scenes from another room, which may be older than a move of their
    /// files.
    pub(super) fn expect_arrivals(&mut self, arrivals: &[ExportedScene]) {
        if let Some(scenes) = &mut self.scenes {
            let nodes = arrivals.iter().flat_map(|scene| &scene.nodes);
            nodes.for_each(|node| scenes.follow_move(node.spawn.origin.file()));
        }
    }

    pub(super) fn follow_host(&mut self, descriptions: Receiver<SceneDescription>) {
        self.hosted = Some(Box::new(HostedScenes::new(descriptions)));
    }

    /// Takes the host's new descriptions. Returns the transactions that correct what guests have
    /// added before.
    pub(super) fn learn_from_host(&mut self, world: &World) -> Vec<Transaction> {
        let hosted = self.hosted.as_mut();
        hosted.map_or_else(Vec::new, |hosted| hosted.learn(world))
    }

    pub(super) fn exported_nodes(&self) -> Option<&dyn ExportedNodes> {
        Some(self.scenes.as_ref()?)
    }

    pub(super) fn has_game_rules(&self) -> bool {
        !self.game_rules.is_empty()
    }

    pub(super) fn set_game_rules(&mut self, now: Micros, rules: RuleSet) {
        self.game_rules = rules;
        self.schedule_tick(now);
    }

    pub(super) fn has_balances(&self) -> bool {
        self.scenes
            .as_ref()
            .and_then(SceneRules::balances)
            .is_some()
    }

    /// Checks a transaction as the player has sent it, before each room [admits](Self::admit) its
    /// part.
    pub(super) fn check_request(
        &self,
        world: &World,
        player: PlayerId,
        request: &Transaction,
    ) -> Result<(), Rejection> {
        self.balances_for(world, player).map_or(Ok(()), |balances| {
            balances.check_request(world, player, request)
        })
    }

    /// Whether a world's state must last although no player is near it.
    pub(super) fn is_lasting(&self, world: &World, is_persistent: bool) -> bool {
        (is_persistent || self.has_game_rules() || self.has_balances()) && !world.is_hosted()
    }

    /// Lets only a level's restart reset a world whose state must last. Any player can leave a
    /// level empty, and that would undo what mods have decided.
    pub(super) fn check_ending(
        &self,
        world: &World,
        player: PlayerId,
        request: &mut Transaction,
        is_persistent: bool,
    ) -> Result<(), Rejection> {
        let is_lasting = || self.is_lasting(world, is_persistent);
        let hosts = || world.player(player).is_some_and(Player::hosts);
        match request.steps.as_mut_slice() {
            [Mutation::SetWhereabouts(report)] => {
                report.keeps_levels = report.keeps_levels && hosts() || is_lasting()
            }
            [Mutation::EndRound(round)] if round.level.is_nested() && is_lasting() => {
                return Err(Rejection::ServerOnly(NodeId::ROOT));
            }
            _ => {}
        }
        Ok(())
    }

    /// Decides whether a transaction may enter the log. `queued` is the number of changes that are
    /// waiting ahead of it. `attempt` distinguishes equal transactions of one player.
    pub(super) fn admit(
        &mut self,
        now: Micros,
        world: &World,
        queued: usize,
        player: PlayerId,
        attempt: u64,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        // Queued changes are not in `world`, so the rules would decide on outdated state.
        // For balances, that matters only if a queued spawn can reuse the id of the written node.
        let writes_part = |step: &Mutation| match step {
            Mutation::SetProperties { node, .. } => node.is_part(),
            _ => false,
        };
        let queued_max = if self.has_game_rules()
            || self.has_balances() && transaction.steps.iter().any(writes_part)
        {
            1
        } else {
            APPEND_QUEUE_MAX
        };
        if queued >= queued_max {
            return Err(Rejection::TooMany);
        }
        // A player could use this guard to count hidden scenes.
        transaction
            .guards
            .retain(|guard| !matches!(guard, Guard::SpawnLimit { .. }));
        if let Some(balances) = self.balances_for(world, player) {
            balances.check_part(world, player, transaction)?;
        }
        if let Some(scenes) = &mut self.scenes {
            scenes.correct(now, world, player, transaction)?;
        } else if let Some(hosted) = &mut self.hosted {
            hosted.correct(now, world, player, transaction)?;
        }
        let (game_rules, mut services) =
            self.split(Trigger::Proposal(world.log_index(), player, attempt));
        for rules in game_rules {
            rules.decide(now, world, player, transaction, services.next_rules())?;
        }
        // The rules may have replaced values, and every receiver has to decode the entry.
        if transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES
            || (self.scenes.is_some() || self.hosted.is_some()) && outgrows_entry(transaction)
        {
            return Err(Rejection::TooLarge(Limit::MutationBytes));
        }
        scene_rules::log_proposed(world, player, transaction);
        Ok(())
    }

    /// Returns the reactions of the game's rules to a committed transaction.
    pub(super) fn react(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
        trigger: Trigger,
    ) -> Vec<Transaction> {
        let (game_rules, mut services) = self.split(trigger);
        let reactions = game_rules
            .iter_mut()
            .map(|rules| rules.react(now, world, player, transaction, services.next_rules()));
        reactions
            .filter(|reaction| !reaction.steps.is_empty())
            .collect()
    }

    /// Returns the changes that the game's rules make at a session time.
    pub(super) fn tick(&mut self, world: &World, session_time: Micros) -> Vec<Transaction> {
        let (game_rules, mut services) = self.split(Trigger::Tick(session_time));
        let actions = game_rules
            .iter_mut()
            .map(|rules| rules.tick(world, session_time, services.next_rules()));
        actions.filter(|action| !action.steps.is_empty()).collect()
    }

    /// Returns the next call of the game's rules that was not charged yet.
    pub(super) fn poll_instructions(&mut self) -> Option<(NetworkHash, u64)> {
        self.game_rules
            .iter_mut()
            .find_map(|rules| rules.poll_instructions())
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.next_tick_at
    }

    /// Returns whether a tick is due. If so, schedules the next tick.
    pub(super) fn take_tick(&mut self, now: Micros) -> bool {
        let is_due = self.next_tick_at.is_some_and(|at| at <= now);
        if is_due {
            self.schedule_tick(now);
        }
        is_due
    }

    /// A game server is the source of new amounts, so it has no such restriction.
    fn balances_for(&self, world: &World, player: PlayerId) -> Option<&Balances> {
        let balances = self.scenes.as_ref()?.balances()?;
        (!world.player(player).is_some_and(Player::hosts)).then_some(balances)
    }

    const fn split(&mut self, trigger: Trigger) -> (&mut RuleSet, LeaderServices<'_>) {
        let services = LeaderServices::new(
            self.secret,
            trigger,
            self.scenes.as_ref(),
            &mut self.last_counter,
        );
        (&mut self.game_rules, services)
    }

    fn schedule_tick(&mut self, now: Micros) {
        let intervals = self
            .game_rules
            .iter()
            .filter_map(|rules| rules.tick_interval());
        self.next_tick_at = intervals.min().map(|interval| now + interval);
    }
}

/// Whether the values of a scene have made a spawn too large for the log, which it would block.
fn outgrows_entry(transaction: &Transaction) -> bool {
    let has_spawns = transaction
        .steps
        .iter()
        .any(|step| matches!(step, Mutation::Spawn(_)));
    has_spawns
        && !replica::encode(Format::NEWEST, transaction)
            .is_ok_and(|bytes| bytes.len() <= MAX_NODE_BYTES)
}
