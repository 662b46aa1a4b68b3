//! All players of a run: they join, act, observe and leave.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::LogIndex,
    link::{Event, Logic, Output},
    time::Micros,
};
use synced_testbed::{HostId, PLAYERS_FROM, VirtualClock};
use synced_world::World;

use super::{
    environment::{ACT_TIME, Environment, hash_input, random_clock},
    event::SimulatorEvent,
};
use crate::{
    bank::{Journey, customer::Customer},
    checker::{Violation, check_evidence},
    system::{Op, Player, PlayerBoot, is_join_request},
};

pub(super) struct Players {
    slots: Vec<Slot>,
    last_op: u64,
    last_number: u64,
}

/// A simulated machine for one player at a time. When the player leaves, the next player joins.
struct Slot {
    logic: Option<Player>,
    generation: u32,
    /// The number of the player, which is unique in the run.
    number: u64,
    clock: VirtualClock,
    /// The deadline for which the timer is set, in local time.
    deadline: Option<Micros>,
    leaves_at: Micros,
}

const fn slot_index(host: HostId) -> usize {
    (host.0 - PLAYERS_FROM) as usize
}

impl Players {
    pub(super) fn new(env: &mut Environment) -> Self {
        let plan = &env.config.plan;
        let slot = |_| Slot {
            logic: None,
            generation: 0,
            number: 0,
            clock: random_clock(plan, &mut env.random.clocks),
            deadline: None,
            leaves_at: Micros::ZERO,
        };
        Self {
            slots: (0..plan.players.count).map(slot).collect(),
            last_op: 0,
            last_number: 0,
        }
    }

    pub(super) fn number(&self, host: HostId) -> u64 {
        self.slots[slot_index(host)].number
    }

    /// Returns the number, the client and the clock of the player in each slot.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, Option<&Player>, VirtualClock)> {
        self.slots
            .iter()
            .map(|slot| (slot.number, slot.logic.as_ref(), slot.clock))
    }

    pub(super) fn wake(&mut self, env: &mut Environment, host: HostId) -> Result<(), Violation> {
        self.slots[slot_index(host)].deadline = None;
        self.deliver(env, host, Event::Woken)
    }

    /// Lets a new player join, or the current player act or leave.
    pub(super) fn act(
        &mut self,
        env: &mut Environment,
        host: HostId,
        generation: u32,
    ) -> Result<(), Violation> {
        let (slot, now) = (&mut self.slots[slot_index(host)], env.now());
        if slot.generation != generation {
            return Ok(());
        }
        let (local, op) = (slot.clock.read(now), Op(self.last_op + 1));
        let is_due_to_leave =
            (slot.leaves_at..=env.config.time).contains(&now) && !is_hosting(env, slot.number);
        match slot.logic.as_mut().filter(|logic| !logic.is_finished()) {
            None => self.start(env, host),
            Some(logic) if logic.is_asleep() => {}
            Some(logic) if is_due_to_leave => logic.leave(local),
            Some(_) if env.rooms.is_done() => {}
            Some(logic) => {
                if let Some(customer) = logic.customer_mut() {
                    customer.set_rooms(env.rooms.endowed());
                }
                if logic.act(local, op, &mut env.random.players) {
                    self.last_op += 1;
                    env.observations.proposed(slot.number, op);
                }
            }
        }
        self.deliver(env, host, Event::Woken)?;
        let at = now
            + env
                .random
                .players
                .exponential(Micros::from_millis(env.config.plan.players.think_ms));
        if at < env.config.time + ACT_TIME {
            env.scheduler.at(
                at,
                SimulatorEvent::Act {
                    host,
                    generation: self.slots[slot_index(host)].generation,
                },
            );
        }
        Ok(())
    }

    /// Crashes a player. Another player joins at once.
    pub(super) fn crash(&mut self, env: &mut Environment, host: HostId) {
        if is_hosting(env, self.slots[slot_index(host)].number) {
            return;
        }
        env.transport.crash(&mut env.scheduler, host);
        let generation = self.clear(env, host).generation;
        env.scheduler
            .after(Micros::ZERO, SimulatorEvent::Act { host, generation });
    }

    /// Suspends a player's game until `until`. Without an announcement, its packets just stop.
    pub(super) fn sleep(
        &mut self,
        env: &mut Environment,
        host: HostId,
        is_announced: bool,
        until: Micros,
    ) -> Result<(), Violation> {
        let slot = &mut self.slots[slot_index(host)];
        let Some(logic) = slot.logic.as_mut().filter(|logic| logic.may_sleep()) else {
            return Ok(());
        };
        logic.sleep(slot.clock.read(env.now()), is_announced);
        let generation = slot.generation;
        env.scheduler
            .at(until, SimulatorEvent::Wake { host, generation });
        if !is_announced {
            env.transport.crash(&mut env.scheduler, host);
            env.transport.reset(host);
        }
        self.deliver(env, host, Event::Woken)
    }

    pub(super) fn end_sleep(
        &mut self,
        env: &mut Environment,
        host: HostId,
        generation: u32,
    ) -> Result<(), Violation> {
        let slot = &mut self.slots[slot_index(host)];
        let Some(logic) = slot
            .logic
            .as_mut()
            .filter(|_| slot.generation == generation)
        else {
            return Ok(());
        };
        logic.wake(slot.clock.read(env.now()));
        self.deliver(env, host, Event::Woken)
    }

    /// Passes an event to a player, carries out the outputs, and checks what the player observed.
    pub(super) fn deliver(
        &mut self,
        env: &mut Environment,
        host: HostId,
        event: Event,
    ) -> Result<(), Violation> {
        let (slot, now) = (&mut self.slots[slot_index(host)], env.now());
        hash_input(&mut env.report, now, host);
        let Some(logic) = &mut slot.logic else {
            return Ok(());
        };
        let _span = ::tracing::error_span!("player", number = slot.number, us = now.0).entered();
        logic.handle(slot.clock.read(now), event);
        while let Some(output) = logic.poll_output() {
            if let Output::Frame { connection, bytes } = &output
                && is_join_request(bytes)
                && let Some(end) = env.transport.end(host, *connection)
            {
                env.observations.join_sent(slot.number, end.connection);
            }
            env.transport.output(&mut env.scheduler, host, output);
        }
        let deadline = logic.poll_deadline();
        if std::mem::replace(&mut slot.deadline, deadline) != deadline {
            env.scheduler.set_timer(
                host,
                deadline.map(|deadline| slot.clock.virtual_time_of(now, deadline)),
            );
        }
        if let Some(game) = logic.game_mut() {
            game.take_events()?
                .into_iter()
                .for_each(|event| env.report.count(event));
        }
        let view = logic.view();
        if let Some(customer) = logic.customer_mut() {
            return env
                .rooms
                .check_customer(now, customer, view, &mut env.report);
        }
        let mut has_observed = false;
        while let Some(observation) = logic.poll_observation() {
            has_observed = true;
            env.observations
                .observe(&env.log, slot.number, observation)?;
        }
        if let Some(((witness, replica), history)) =
            logic.witness_mut().zip(env.log.oracle().history())
        {
            let (evidence, checked) =
                witness.take(replica.map_or(LogIndex::ZERO, World::log_index));
            for (_, is_datagram) in &evidence.markers {
                env.report.count(if *is_datagram {
                    "markers in datagrams"
                } else {
                    "markers in frames"
                });
            }
            return check_evidence(history, &evidence, checked, replica);
        }
        view.filter(|_| has_observed)
            .map_or(Ok(()), |view| env.log.check_view(slot.number, view))
    }

    fn start(&mut self, env: &mut Environment, host: HostId) {
        self.last_number += 1;
        let (number, index) = (self.last_number, host.0 - PLAYERS_FROM);
        let previous = self.slots[slot_index(host)]
            .logic
            .as_ref()
            .and_then(Player::customer);
        let journey = previous.and_then(Customer::next_journey);
        if journey.is_some() {
            env.report.count("room changes");
        }
        let journey = journey.or_else(|| {
            Some(Journey {
                traveler: number,
                room: env.rooms.first_room(index)?,
                seen: HlcTimestamp::ZERO,
            })
        });
        let boot = PlayerBoot {
            number,
            customer: journey.and_then(|journey| {
                Customer::new(&env.config.plan, env.config.bug, number, index, journey)
            }),
            seed: env.random.logic.next_u64(),
        };
        let slot = self.clear(env, host);
        slot.number = boot.number;
        slot.leaves_at = env.now()
            + env
                .random
                .players
                .exponential(Micros::from_millis(env.config.plan.players.stay_ms));
        slot.logic = Some(env.system.player(boot));
    }

    fn clear(&mut self, env: &mut Environment, host: HostId) -> &mut Slot {
        let slot = &mut self.slots[slot_index(host)];
        (slot.logic, slot.deadline) = (None, None);
        slot.generation += 1;
        env.scheduler.set_timer(host, None);
        env.transport.reset(host);
        env.observations.forget(slot.number);
        slot
    }
}

/// Whether a player's game runs the server. It neither crashes nor leaves, which would end the run.
const fn is_hosting(env: &Environment, number: u64) -> bool {
    env.config.plan.players.hosted && number == 1
}
