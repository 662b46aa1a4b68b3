//! The audit of the bank: checks the committed logs of all rooms against what the players have
//! ordered, and against what they are told and see.
//!
//! The legs of an order add up to zero, and an entry may change a room's holdings only by the leg
//! of a committed order, once. The sum over all rooms and all unresolved legs is thus constant.

mod history;
mod recovery;
mod room_log;

use std::collections::BTreeMap;

use synced_protocol::{
    id::{GroupId, LogIndex},
    intent::{Outcome, Record, RoomRole, TransactionId},
    message::{Change, LogEntry},
    mutation::Mutation,
    player_data::record_id,
    replica,
    room::RoomCode,
    store::{EntryKind, RaftEntry},
    time::Micros,
};
use synced_world::World;

pub use self::history::Recovered;
use self::{history::History, room_log::RoomLog};
use super::violation::{Invariant, Violation, ensure};
use crate::{
    bank::{
        Journey, Leg, OrderId, Receipt,
        customer::order_of,
        nodes::{Holdings, number},
    },
    trace::TransactionLine,
};

/// A finished order is forgotten after this time, so that long runs need little memory.
const MEMORY_TIME: Micros = Micros::from_secs(60);
/// After this time, a room admits a player although older transactions are not resolved yet. It is
/// the servers' limit, less the drift of their clocks.
const JOIN_WAIT_MAX: Micros = Micros::from_millis(999);

/// The reference state of the bank.
#[derive(Debug, Default, Clone)]
pub struct Audit {
    rooms: BTreeMap<RoomCode, RoomLog>,
    orders: BTreeMap<OrderId, Order>,
    /// Whether each transaction is committed, according to the first room that resolved it.
    decisions: BTreeMap<TransactionId, (bool, Micros)>,
    /// For each traveler and room, the last index that the traveler has seen.
    seen: BTreeMap<(u64, RoomCode), LogIndex>,
    /// For each traveler and room, the last order there that the traveler knows to be committed.
    known: BTreeMap<(u64, RoomCode), OrderId>,
    forgotten_at: Micros,
    trace: Option<Vec<TransactionLine>>,
    /// Present if an operator can take rooms back to an earlier entry.
    histories: Option<BTreeMap<RoomCode, History>>,
}

#[derive(Debug, Clone)]
struct Order {
    /// The attempt that has committed.
    transaction: Option<TransactionId>,
    /// The legs, each with the index at which its room has run it. The home's leg is first.
    legs: Vec<(Leg, Option<LogIndex>)>,
    /// Whether the player was told that the order is committed, or that it is aborted.
    told: Option<bool>,
    at: Micros,
}

impl Order {
    fn has_run_anywhere(&self) -> bool {
        self.legs.iter().any(|(_, index)| index.is_some())
    }

    fn run_at(&self, room: RoomCode) -> Option<LogIndex> {
        self.legs.iter().find(|(leg, _)| leg.room == room)?.1
    }

    /// Returns a room that has yet to run its leg of a committed order.
    fn owing_room(&self) -> Option<RoomCode> {
        let (leg, _) = self.legs.iter().find(|(_, index)| index.is_none())?;
        (self.told == Some(true) || self.has_run_anywhere()).then_some(leg.room)
    }
}

impl Audit {
    /// Creates an audit, which also collects a trace if `is_traced`. It keeps all entries if
    /// `has_recoveries`.
    #[must_use]
    pub fn new(is_traced: bool, has_recoveries: bool) -> Self {
        Self {
            histories: has_recoveries.then(BTreeMap::new),
            trace: is_traced.then(Vec::new),
            ..Self::default()
        }
    }

    /// Returns the lines of the trace so far.
    pub fn take_trace(&mut self) -> Vec<TransactionLine> {
        self.trace.take().unwrap_or_default()
    }

    /// Adds a line to the trace, if there is one.
    pub fn trace(&mut self, line: impl FnOnce() -> TransactionLine) {
        if let Some(trace) = &mut self.trace {
            trace.push(line());
        }
    }

    /// Returns whether a room has its accounts.
    #[must_use]
    pub fn is_endowed(&self, room: RoomCode) -> bool {
        self.rooms.get(&room).is_some_and(RoomLog::is_endowed)
    }

    /// Returns a room's world after its last committed entry.
    #[must_use]
    pub fn world(&self, room: RoomCode) -> Option<&World> {
        self.rooms.get(&room).map(RoomLog::world)
    }

    /// Checks the next committed entry of a room.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn commit(
        &mut self,
        now: Micros,
        room: RoomCode,
        group: GroupId,
        raft: &RaftEntry,
    ) -> Result<(), Violation> {
        if let Some(histories) = &mut self.histories {
            histories.entry(room).or_default().push(raft);
        }
        let (EntryKind::Normal, Ok(entry)) = (raft.kind, replica::decode::<LogEntry>(&raft.data))
        else {
            return Ok(());
        };
        let log = self.rooms.entry(room).or_default();
        let Change::BetweenRooms(record) = &entry.change else {
            return log.apply(raft.index, &entry, Holdings::default());
        };
        let line = |action, id: TransactionId, result| TransactionLine {
            term: raft.term.0,
            tx: format!("{}.{}.{}", id.home.0, id.term.0, id.started),
            home: id.home.0.to_string(),
            tx_term: id.term.0,
            late: entry.hlc.physical() > id.deadline(),
            ..TransactionLine::new(now, action, group, result)
        };
        let is_open = |log: &RoomLog, id| log.world().intents().get(id).is_some();
        let mut change = Holdings::default();
        match &**record {
            Record::Prepare(intent) => {
                let (id, part) = (intent.id, &intent.part.transaction);
                ensure!(
                    entry.hlc >= id.started,
                    CauseFirst,
                    "{id} is prepared at {}, before its start",
                    entry.hlc
                );
                let was_open = is_open(log, id);
                log.apply(raft.index, &entry, change)?;
                let result = if was_open {
                    "ignored"
                } else if is_open(log, id) {
                    "yes"
                } else {
                    "no"
                };
                self.trace(|| {
                    let mut line = line("prepare", id, result);
                    if let RoomRole::Home { parts, .. } = &intent.role {
                        line.proposal = order_of(part).unwrap_or_default().to_string();
                        line.rooms = parts.iter().map(|part| part.room.0.to_string()).collect();
                    }
                    let locks = part.steps.iter().filter_map(|step| match step {
                        Mutation::SetProperties { node, .. } | Mutation::Despawn { node }
                            if result == "yes" =>
                        {
                            Some(node.0.to_string())
                        }
                        _ => None,
                    });
                    line.locks = locks.collect();
                    line
                });
                return Ok(());
            }
            Record::Prevent { id, .. } => {
                let result = if is_open(log, *id) { "ignored" } else { "no" };
                self.trace(|| line("prevent", *id, result));
            }
            Record::Resolve { id, outcome } => {
                let is_committed = matches!(outcome, Outcome::Committed { .. });
                let open = log.world().intents().get(*id).map(|intent| {
                    (
                        order_of(&intent.part.transaction).unwrap_or_default(),
                        intent.participants().is_empty(),
                    )
                });
                let result = open.map_or("ignored", |_| outcome_name(is_committed));
                // A trace must include the record that fails a check.
                self.trace(|| line("resolve", *id, result));
                if let Some((order, is_alone)) = open {
                    let (first, _) = *self.decisions.entry(*id).or_insert((is_committed, now));
                    ensure!(
                        first == is_committed,
                        OneDecision,
                        "{id} is {result} here, but {} in another room",
                        outcome_name(first)
                    );
                    if is_committed {
                        change = self.run_leg(order, room, raft.index)?;
                        self.order(order)?.transaction = Some(*id);
                    }
                    // The home does not keep a commit that has no participants.
                    if is_committed && is_alone {
                        self.trace(|| line("forget", *id, ""));
                    }
                }
            }
            Record::Forget(ids) => ids
                .iter()
                .for_each(|id| self.trace(|| line("forget", *id, ""))),
            Record::Refuse { .. } | Record::Claim(_) | Record::Seal(_) => {}
        }
        self.rooms
            .entry(room)
            .or_default()
            .apply(raft.index, &entry, change)
    }

    fn order(&mut self, id: OrderId) -> Result<&mut Order, Violation> {
        let unknown = || {
            Violation::new(
                Invariant::ExactlyOnce,
                format!("order {id:x} is unknown, or ended long ago"),
            )
        };
        self.orders.get_mut(&id).ok_or_else(unknown)
    }

    /// Records that a room runs its leg of an order, and returns the change to the room's holdings.
    fn run_leg(
        &mut self,
        id: OrderId,
        room: RoomCode,
        index: LogIndex,
    ) -> Result<Holdings, Violation> {
        let order = self.order(id)?;
        ensure!(
            order.told != Some(false),
            OneDecision,
            "order {id:x} commits, but was reported as aborted"
        );
        let Some((leg, run_at @ None)) = order.legs.iter_mut().find(|(leg, _)| leg.room == room)
        else {
            return Err(Violation::new(
                Invariant::ExactlyOnce,
                format!("order {id:x} runs once too often"),
            ));
        };
        *run_at = Some(index);
        Ok(leg.change)
    }

    /// Checks a receipt of the player on this journey, whose room is `group`.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn observe(
        &mut self,
        now: Micros,
        journey: Journey,
        group: GroupId,
        receipt: &Receipt,
    ) -> Result<(), Violation> {
        let room = journey.room;
        let (id, is_committed) = match *receipt {
            Receipt::Ordered(id, ref legs) => {
                self.forget_finished(now);
                let legs = legs.iter().map(|leg| (*leg, None)).collect();
                self.orders.insert(
                    id,
                    Order {
                        transaction: None,
                        legs,
                        told: None,
                        at: now,
                    },
                );
                return Ok(());
            }
            Receipt::Joined(index, seen, wait) => {
                let hlc = self
                    .rooms
                    .get(&room)
                    .and_then(|log| log.state(index))
                    .unwrap_or_default()
                    .hlc;
                ensure!(
                    hlc > seen,
                    CauseFirst,
                    "the join is stamped {hlc}, but the player had seen {seen}"
                );
                if let Some(id) = self.known.remove(&(journey.traveler, room))
                    && wait < JOIN_WAIT_MAX
                    && let Some(order) = self.orders.get(&id)
                {
                    ensure!(
                        order.run_at(room).is_some_and(|at| at <= index),
                        NoStaleRead,
                        "the join at {index} lacks order {id:x}, which the player knew to be \
                         committed"
                    );
                }
                return Ok(());
            }
            Receipt::Lost | Receipt::Unknown(_) | Receipt::Written(_) => return Ok(()),
            Receipt::Decided(id, _) | Receipt::Witnessed(id) => (id, true),
            Receipt::Ended(id, result, _) => (id, result.is_ok()),
        };
        let (order, result) = (self.order(id)?, outcome_name(is_committed));
        let is_true = match receipt {
            Receipt::Decided(..) => true,
            _ if is_committed => order.run_at(room).is_some(),
            _ => !order.has_run_anywhere(),
        };
        let is_consistent = order.told.replace(is_committed) != Some(!is_committed);
        ensure!(
            is_true && is_consistent,
            OneDecision,
            "{receipt:x?} contradicts the logs or an earlier answer"
        );
        let others = order
            .legs
            .iter()
            .map(|(leg, _)| leg.room)
            .filter(|other| is_committed && *other != room);
        let known: Vec<_> = others
            .map(|other| ((journey.traveler, other), id))
            .collect();
        self.known.extend(known);
        if !matches!(receipt, Receipt::Witnessed(_)) {
            self.trace(|| TransactionLine {
                proposal: id.to_string(),
                ..TransactionLine::new(now, "told", group, result)
            });
        }
        Ok(())
    }

    fn forget_finished(&mut self, now: Micros) {
        if now > self.forgotten_at + MEMORY_TIME {
            self.forgotten_at = now;
            self.decisions.retain(|_, (_, at)| now < *at + MEMORY_TIME);
            self.orders.retain(|_, order| {
                now < order.at + MEMORY_TIME || order.told.is_none() || order.owing_room().is_some()
            });
        }
    }

    /// Compares a player's view, which is a log index and the digest at it.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn check_view(
        &mut self,
        journey: Journey,
        (index, view): (LogIndex, u64),
    ) -> Result<(), Violation> {
        let before = self
            .seen
            .insert((journey.traveler, journey.room), index)
            .unwrap_or_default();
        ensure!(
            index >= before,
            NoStaleRead,
            "the player sees {index} after {before}"
        );
        let state = self
            .rooms
            .get(&journey.room)
            .and_then(|log| log.state(index));
        ensure!(
            state.is_some_and(|state| state.view == view),
            SameState,
            "the view at {index} differs from the log's"
        );
        Ok(())
    }

    /// Compares a server's copy of a room.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn check_replica(&self, room: RoomCode, world: &World) -> Result<(), Violation> {
        let index = world.log_index();
        let state = self.rooms.get(&room).and_then(|log| log.state(index));
        ensure!(
            state.is_none_or(|state| state.digest == world.replica_digest()),
            SameState,
            "the state at {index} differs from the log's"
        );
        Ok(())
    }

    /// Describes a player whose room shows other coins than its record has.
    fn outdated_wallet(&self) -> Option<String> {
        self.rooms.iter().find_map(|(room, log)| {
            log.world().players().find_map(|(id, player)| {
                let mirror = log.world().mirrors_of(id).next()?;
                let record = record_id(&player.identity()?.to_string());
                let stored = self
                    .rooms
                    .values()
                    .find_map(|room| room.world().node(record))
                    .map_or(0, number);
                (!mirror.is_loaded_mirror() || number(mirror) != stored)
                    .then(|| format!("{id} in room {room} does not see its {stored} coins"))
            })
        })
    }

    /// Describes a transaction that has not finished everywhere, or returns `None` if all have.
    #[must_use]
    pub fn unfinished(&self) -> Option<String> {
        let in_room = self.rooms.iter().find_map(|(room, log)| {
            let intents = log.world().intents();
            let open = intents
                .open()
                .next()
                .map(|intent| format!("room {room} is still locked by {}", intent.id));
            open.or_else(|| {
                intents
                    .committed()
                    .next()
                    .map(|(id, _)| format!("room {room} has not forgotten {id}"))
            })
        });
        in_room.or_else(|| self.outdated_wallet()).or_else(|| {
            self.orders.iter().find_map(|(id, order)| {
                Some(format!(
                    "room {} has not run its part of order {id:x}",
                    order.owing_room()?
                ))
            })
        })
    }
}

const fn outcome_name(is_committed: bool) -> &'static str {
    if is_committed { "committed" } else { "aborted" }
}
