//! A player: a client session, with a random workload in place of a game.

use std::collections::{BTreeMap, VecDeque};

use synced_client::{
    Session,
    command::SessionCommand,
    event::{ClockEstimate, CommitEnd, Joined, SessionEvent},
    teleport::TeleportMark,
};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    link::{Event, Logic, Measurement, Output},
    mutation::{Mutation, Transaction},
    time::Micros,
    value::Value,
};
use synced_testbed::Random;
use synced_world::World;

use super::{
    observation::{Observation, Op},
    oracle::op_in,
    workload::{LIVE, propose},
};
use crate::{
    bank::{customer::Customer, wallet::shared_digest},
    bug::InjectedBug,
    levels::TreeGame,
    views::{Witness, workload::Turn},
};

/// The maximum number of unresolved proposals.
const PENDING_MAX: usize = 16;
/// Probability of setting a live value instead of proposing.
const LIVE_PROBABILITY: f64 = 0.1;

/// How a game is suspended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sleep {
    /// The game has stopped, and its session still runs to tell the server.
    Announced,
    /// Nothing runs.
    Silent,
}

/// A player.
#[derive(Debug)]
pub struct Player {
    session: Session,
    /// Replaces the workload of the default room.
    customer: Option<Customer>,
    /// Set if the player uses the workload of views.
    witness: Option<Witness>,
    game: Option<TreeGame>,
    now: Micros,
    started_at: Option<Micros>,
    clock: Option<ClockEstimate>,
    player: Option<PlayerId>,
    last_seq: ClientSeq,
    last_spawned: u32,
    pending: BTreeMap<ClientSeq, (Op, Box<Transaction>)>,
    observations: VecDeque<Observation>,
    is_leaving: bool,
    sleep: Option<Sleep>,
    multi_node: bool,
    bug: Option<InjectedBug>,
}

impl Player {
    /// A player with a new session.
    #[must_use]
    pub const fn new(
        session: Session,
        customer: Option<Customer>,
        witness: Option<Witness>,
        game: Option<TreeGame>,
        multi_node: bool,
        bug: Option<InjectedBug>,
    ) -> Self {
        Self {
            session,
            customer,
            witness,
            game,
            now: Micros::ZERO,
            started_at: None,
            clock: None,
            player: None,
            last_seq: ClientSeq(0),
            last_spawned: 0,
            pending: BTreeMap::new(),
            observations: VecDeque::new(),
            is_leaving: false,
            sleep: None,
            multi_node,
            bug,
        }
    }

    /// Performs one action if possible. Returns `true` if the player proposed an operation, using
    /// the id `op`.
    pub fn act(&mut self, now: Micros, op: Op, random: &mut Random) -> bool {
        if let Some(customer) = &mut self.customer {
            if !self.is_leaving {
                customer.act(now, &mut self.session, random);
            }
            return false;
        }
        if let Some(game) = &mut self.game {
            game.act();
            return false;
        }
        let can_propose = self.pending.len() < PENDING_MAX && !self.is_leaving;
        if random.chance(LIVE_PROBABILITY) && self.set_live_value(now, op) {
            return false;
        }
        let (Some(world), Some(player), true) = (self.session.world(), self.player, can_propose)
        else {
            return false;
        };
        if let Some(witness) = &mut self.witness
            && let Some(command) = Turn::new(world, player, op.0, random).command(now)
        {
            if let SessionCommand::Observe(observers) = command {
                witness.on_move(observers);
            }
            self.session.command(now, command);
            return false;
        }
        let spawned = NodeId::spawned(player, self.last_spawned + 1);
        let mut transaction =
            Box::new(propose(world, player, spawned, op, self.multi_node, random));
        if self.witness.is_some() {
            Turn::new(world, player, op.0, random).vary(&mut transaction);
        }
        if matches!(transaction.steps.first(), Some(Mutation::Spawn(_))) {
            self.last_spawned += 1;
        }
        self.last_seq = self.last_seq.next();
        let seq = self.last_seq;
        self.pending.insert(seq, (op, transaction.clone()));
        self.session
            .command(now, SessionCommand::Propose { seq, transaction });
        self.handle_events();
        true
    }

    /// Leaves the session.
    pub fn leave(&mut self, now: Micros) {
        self.is_leaving = true;
        self.session.command(now, SessionCommand::Leave);
    }

    /// Whether the player is in the session, and awake.
    #[must_use]
    pub fn may_sleep(&self) -> bool {
        self.session.has_joined() && !(self.is_leaving || self.is_asleep() || self.is_finished())
    }

    /// Whether the game is suspended.
    #[must_use]
    pub const fn is_asleep(&self) -> bool {
        self.sleep.is_some()
    }

    /// Suspends the game.
    pub fn sleep(&mut self, now: Micros, is_announced: bool) {
        if is_announced {
            self.session
                .command(now, SessionCommand::SetSuspended(true));
        }
        self.sleep = Some(if is_announced {
            Sleep::Announced
        } else {
            Sleep::Silent
        });
    }

    /// Lets the game run again.
    pub fn wake(&mut self, now: Micros) {
        match self.sleep.take() {
            Some(Sleep::Announced) => self
                .session
                .command(now, SessionCommand::SetSuspended(false)),
            Some(Sleep::Silent) => self
                .session
                .handle(now, Event::Measured(Measurement::Slept)),
            None => {}
        }
    }

    /// Returns the oldest observation that has not been polled.
    pub fn poll_observation(&mut self) -> Option<Observation> {
        self.observations.pop_front()
    }

    /// Returns the log index and the digest of the player's world, if the player has one.
    pub fn view(&self) -> Option<(LogIndex, u64)> {
        let world = self.session.world()?;
        Some((world.log_index(), shared_digest(world)))
    }

    /// Returns the player's estimate of session time at local time `now`.
    pub fn session_time(&self, now: Micros) -> Option<Micros> {
        let offset_us = self.clock?.offset_us;
        Some(now.shifted(offset_us))
    }

    /// Returns the number of unresolved proposals.
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Returns the witness and the replica of a player who sees only part of the world.
    pub fn witness(&self) -> Option<(&Witness, Option<&World>)> {
        Some((self.witness.as_ref()?, self.session.world()))
    }

    /// Like [`Self::witness`].
    pub fn witness_mut(&mut self) -> Option<(&mut Witness, Option<&World>)> {
        Some((self.witness.as_mut()?, self.session.world()))
    }

    /// Returns the workload of a player who uses the bank, and makes no other observations.
    pub fn customer(&self) -> Option<&Customer> {
        self.customer.as_ref()
    }

    /// Like [`Self::customer`].
    pub fn customer_mut(&mut self) -> Option<&mut Customer> {
        self.customer.as_mut()
    }

    /// Describes how the game of a player who visits levels differs from its world.
    #[must_use]
    pub fn divergence(&self) -> Option<String> {
        self.game.as_ref()?.divergence(self.session.world()?)
    }

    /// Returns the game of a player who visits levels.
    pub const fn game_mut(&mut self) -> Option<&mut TreeGame> {
        self.game.as_mut()
    }

    fn run_game(&mut self) {
        let Some(game) = &mut self.game else { return };
        game.run_frames(self.now, self.session.is_finished());
        while let Some((seq, transaction)) = game.poll_proposal() {
            let transaction = Box::new(transaction);
            self.session
                .command(self.now, SessionCommand::Propose { seq, transaction });
        }
    }

    fn handle_events(&mut self) {
        let age = self.now.since(*self.started_at.get_or_insert(self.now));
        while let Some(event) = self.session.poll_event() {
            if let Some(customer) = &mut self.customer {
                customer.on_event(self.now, age, &event, &mut self.session);
                continue;
            }
            if let Some(witness) = &mut self.witness {
                witness.on_event(&event);
                witness.set_awaits_repair(self.session.awaits_repair());
            }
            match &event {
                SessionEvent::Clock(estimate) => self.clock = Some(*estimate),
                SessionEvent::Joined(joined) => self.joined(joined),
                SessionEvent::ServerChanged { .. }
                    if self.bug == Some(InjectedBug::DoubleApply) =>
                {
                    self.repeat_proposals();
                }
                SessionEvent::CommitEnd(end) => self.committed(end),
                SessionEvent::Rejected { seq, .. } => self.resolved(*seq, Observation::Rejected),
                SessionEvent::OutcomeUnknown { seq } => self.resolved(*seq, Observation::Settled),
                SessionEvent::Called(called) => {
                    let op = op_in(&called.arguments);
                    self.observations.extend(op.map(Observation::Called));
                }
                _ => {}
            }
            if let Some(game) = &mut self.game {
                game.receive(event);
            }
        }
    }

    fn joined(&mut self, joined: &Joined) {
        self.player = Some(joined.player);
        if !joined.resumed {
            self.last_seq = ClientSeq(0);
            self.last_spawned = joined.last_spawn_counter;
        }
        let index = joined.log_index;
        self.observations.push_back(Observation::Joined { index });
    }

    fn repeat_proposals(&mut self) {
        for (op, transaction) in self.pending.clone().into_values() {
            self.last_seq = self.last_seq.next();
            let seq = self.last_seq;
            self.pending.insert(seq, (op, transaction.clone()));
            let propose = SessionCommand::Propose { seq, transaction };
            self.session.command(self.now, propose);
        }
    }

    fn committed(&mut self, end: &CommitEnd) {
        let own = end.own.and_then(|seq| self.pending.remove(&seq));
        let own = own.map(|(op, _)| op);
        self.observations.push_back(Observation::Confirmed {
            index: end.log_index,
            own,
            timestamp: end.hlc,
        });
    }

    fn resolved(&mut self, seq: ClientSeq, observation: fn(Op) -> Observation) {
        let op = self.pending.remove(&seq);
        self.observations.extend(op.map(|(op, _)| observation(op)));
    }

    /// Sets the live value of a node that the player owns. Returns `false` if the player owns no
    /// node.
    fn set_live_value(&mut self, now: Micros, op: Op) -> bool {
        let (Some(world), Some(player)) = (self.session.world(), self.player) else {
            return false;
        };
        let own = world.nodes().find(|node| node.owner() == player);
        let Some(node) = own.map(|node| node.id()) else {
            return false;
        };
        let value = Value::Float((op.0 & 0xffff) as f64);
        let set = SessionCommand::SetLive {
            mark: TeleportMark::default(),
            node,
            property: LIVE,
            at: now,
            value,
        };
        self.session.command(now, set);
        true
    }
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if self.sleep == Some(Sleep::Silent) {
            return;
        }
        self.now = now;
        if let Some(witness) = &mut self.witness {
            witness.on_input(&event);
        }
        self.session.handle(now, event);
        self.handle_events();
        if !self.is_asleep() {
            self.run_game();
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.session.poll_output()?;
        if let Some(witness) = &mut self.witness {
            witness.on_output(&output);
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let game = self
            .game
            .as_ref()
            .filter(|_| !self.is_finished() && !self.is_asleep());
        let session = self
            .session
            .poll_deadline()
            .filter(|_| self.sleep != Some(Sleep::Silent));
        let deadlines = [session, game.map(TreeGame::next_frame)];
        deadlines.into_iter().flatten().min()
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}
