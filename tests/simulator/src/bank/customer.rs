//! A player of the bank: proposes random transactions, and reports what the servers answer.

use std::collections::{BTreeMap, VecDeque};

use synced_client::{
    Session, SessionConfig,
    command::SessionCommand,
    event::{EndReason, SessionEvent},
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    intent::Outcome,
    message::DeviceKey,
    mutation::{Guard, Mutation, Transaction},
    room::{Password, RoomCode, RoomRequest},
    room_part::{Action, Comparison, Operation, RoomPart, SceneTransfer},
    time::Micros,
    value::Value,
};
use synced_testbed::{
    Random,
    builders::{call, give, set},
};
use synced_world::{Node, World};

use super::{
    Journey, Leg, OrderId, Receipt, ballast,
    nodes::{
        Holdings, ITEMS_PATH, NUMBER, NUMBER_PATH, SHARED_ACCOUNT, account_id, account_path,
        endowment, is_bare, is_item, number, slot_of,
    },
    wallet,
};
use crate::{
    bug::InjectedBug,
    plan::{BankPlan, FaultPlan},
};

/// The method whose call announces a transaction in each of its rooms.
const ANNOUNCE: &str = "announce";
/// The most coins that one room receives in a transaction.
const AMOUNT_MAX: u64 = 10;
/// The maximum number of undecided transactions within the room.
const WRITES_MAX: usize = 4;
/// The probability that a transaction between rooms moves an item, if there is one.
const ITEM_PROBABILITY: f64 = 0.3;

/// The workload of one session.
#[derive(Debug)]
pub struct Customer {
    plan: BankPlan,
    bug: Option<InjectedBug>,
    /// The number of the session, which is unique in the run.
    number: u64,
    slot: u16,
    slots: u16,
    journey: Journey,
    /// The latest timestamp that the player had seen before this session.
    past: HlcTimestamp,

    /// The room of the next session, once the player is leaving for it.
    destination: Option<RoomCode>,
    /// The rooms that have their accounts.
    rooms: Vec<RoomCode>,
    /// The id of the last node that the player has spawned, once the player has joined.
    last_spawned: Option<NodeId>,
    last_seq: ClientSeq,
    /// The undecided transaction between rooms.
    order: Option<PendingOrder>,
    /// The time of each undecided transaction within the room.
    writes: BTreeMap<ClientSeq, Micros>,
    receipts: VecDeque<Receipt>,
}

#[derive(Debug, Clone, Copy)]
struct PendingOrder {
    id: OrderId,
    since: Micros,
    /// The room that the player enters if the transaction commits.
    destination: Option<RoomCode>,
}

impl Customer {
    /// Creates the workload of session `number` in a player slot, if the plan has a bank.
    #[must_use]
    pub fn new(
        plan: &FaultPlan,
        bug: Option<InjectedBug>,
        number: u64,
        slot: u16,
        journey: Journey,
    ) -> Option<Self> {
        Some(Self {
            plan: plan.bank?,
            bug,
            number,
            slot,
            slots: plan.players.count,
            journey,
            past: journey.seen,
            destination: None,
            rooms: Vec::new(),
            last_spawned: None,
            last_seq: ClientSeq(0),
            order: None,
            writes: BTreeMap::new(),
            receipts: VecDeque::new(),
        })
    }

    /// Sets the session's room, identity and causal past.
    pub fn configure(&self, config: &mut SessionConfig) {
        config.room = RoomRequest::Code {
            code: self.journey.room,
            password: Password::default(),
        };
        config.device = Some(DeviceKey(u128::from(self.journey.traveler).to_le_bytes()));
        if self.plan.wallets > 0.0 {
            config.device = Some(wallet::device_key(self.slot));
        }
        if self.bug != Some(InjectedBug::ForgottenPast) {
            config.seen = self.past;
        }
    }

    /// Returns the state of this session's journey.
    #[must_use]
    pub const fn journey(&self) -> Journey {
        self.journey
    }

    /// Returns the journey of the next session, if the player is changing rooms.
    #[must_use]
    pub fn next_journey(&self) -> Option<Journey> {
        self.destination.map(|room| Journey {
            room,
            ..self.journey
        })
    }

    /// Returns whether the player waits for its join or for a decision.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        self.last_spawned.is_none() || self.order.is_some() || !self.writes.is_empty()
    }

    /// Sets the rooms that transactions may involve.
    pub fn set_rooms(&mut self, rooms: impl Iterator<Item = RoomCode>) {
        self.rooms.clear();
        self.rooms
            .extend(rooms.filter(|room| *room != self.journey.room));
    }

    /// Returns the next new receipt.
    pub fn poll_receipt(&mut self) -> Option<Receipt> {
        self.receipts.pop_front()
    }

    /// Handles an event of the session, which has existed for `age`.
    pub fn on_event(
        &mut self,
        now: Micros,
        age: Micros,
        event: &SessionEvent,
        session: &mut Session,
    ) {
        let receipt = match event {
            SessionEvent::Joined(joined) => {
                self.last_spawned = Some(NodeId::spawned(joined.player, joined.last_spawn_counter));
                (!joined.resumed).then_some(Receipt::Joined(joined.log_index, self.past, age))
            }
            SessionEvent::CommitEnd(end) => {
                self.see(end.hlc);
                let since = end.own.and_then(|seq| self.writes.remove(&seq));
                since.map(|since| Receipt::Written(now.since(since)))
            }
            SessionEvent::Rejected { seq, .. } | SessionEvent::OutcomeUnknown { seq } => {
                self.writes.remove(seq);
                None
            }
            SessionEvent::Called(called) => order_in(&called.arguments).map(Receipt::Witnessed),
            SessionEvent::Decided { hlc, .. } => {
                self.see(*hlc);
                self.order
                    .map(|order| Receipt::Decided(order.id, now.since(order.since)))
            }
            SessionEvent::Outcome { outcome, .. } => self.order.take().map(|order| {
                let result = match &**outcome {
                    Outcome::Committed { .. } => Ok(()),
                    Outcome::Aborted(abort) => Err(abort.reason.code()),
                };
                if let (Ok(()), Some(room)) = (result, order.destination) {
                    self.leave_for(room, now, session);
                }
                Receipt::Ended(order.id, result, now.since(order.since))
            }),
            SessionEvent::ServerChanged { .. } if self.bug == Some(InjectedBug::HastyAbort) => self
                .order
                .take()
                .map(|order| Receipt::Ended(order.id, Err("failover"), Micros::ZERO)),
            SessionEvent::Ended(reason) if *reason != EndReason::Left => {
                // A player who arrives before its room exists has had no session.
                self.receipts
                    .extend(self.last_spawned.map(|_| Receipt::Lost));
                self.order.take().map(|order| Receipt::Unknown(order.id))
            }
            _ => None,
        };
        self.receipts.extend(receipt);
    }

    fn see(&mut self, hlc: HlcTimestamp) {
        self.journey.seen = self.journey.seen.max(hlc);
    }

    fn leave_for(&mut self, room: RoomCode, now: Micros, session: &mut Session) {
        self.destination = Some(room);
        session.command(now, SessionCommand::Leave);
    }

    /// Performs one random action, if the player can.
    pub fn act(&mut self, now: Micros, session: &mut Session, random: &mut Random) {
        let (Some(world), Some(last_spawned), None) =
            (session.world(), self.last_spawned, self.destination)
        else {
            return;
        };
        let (seq, player) = (self.last_seq.next(), self.player());
        let needs_wallet = self.plan.wallets > 0.0
            && !self.rooms.is_empty()
            && world.mirrors_of(player).next().is_none();
        let transaction = if is_bare(world) && self.writes.is_empty() {
            endowment(self.journey.room, &self.plan, self.slots, last_spawned)
        } else if is_bare(world) || self.writes.len() >= WRITES_MAX {
            return;
        } else if needs_wallet && self.writes.is_empty() {
            wallet::open(player)
        } else if random.chance(self.plan.ballast) {
            match ballast::upkeep(world).filter(|_| self.writes.is_empty()) {
                Some(upkeep) => upkeep,
                None => return session.command(now, ballast::disturbance(now, random)),
            }
        } else if random.chance(self.plan.local_writes) {
            self.local_write(world, player, random)
        } else if self.order.is_some()
            || self.rooms.len() + 1 < self.plan.rooms_per_transaction[0].into()
        {
            return;
        } else if random.chance(self.plan.room_changes / 2.0)
            && let Some(room) = random.choose(&self.rooms)
        {
            return self.leave_for(*room, now, session);
        } else {
            self.order(now, self.number << 32 | seq.0, world, random)
        };
        if !transaction.is_between_rooms() {
            self.writes.insert(seq, now);
        }
        self.last_seq = seq;
        session.command(
            now,
            SessionCommand::Propose {
                seq,
                transaction: Box::new(transaction),
            },
        );
    }

    fn player(&self) -> PlayerId {
        self.last_spawned
            .and_then(NodeId::spawner)
            .unwrap_or_default()
    }

    fn account(&self, random: &mut Random) -> u16 {
        if random.chance(self.plan.contention) {
            SHARED_ACCOUNT
        } else {
            self.slot
        }
    }

    fn item<'a>(&self, world: &'a World, random: &mut Random) -> Option<&'a Node> {
        let may_be_any = random.chance(self.plan.contention);
        let items: Vec<_> = world
            .nodes()
            .filter(|node| is_item(node) && (may_be_any || slot_of(node) == self.slot))
            .collect();
        random.choose(&items).copied()
    }

    /// Takes an item, or moves coins between the player's account and the shared one.
    fn local_write(&self, world: &World, player: PlayerId, random: &mut Random) -> Transaction {
        if random.chance(ITEM_PROBABILITY)
            && let Some(item) = self.item(world, random)
        {
            return give(item.id(), player).into();
        }
        let (mut transaction, coins) = (Transaction::default(), amount(random));
        let coins = if random.chance(0.5) { coins } else { -coins };
        let other = self.account(random);
        let is_covered = if other == self.slot {
            self.add_guarded(&mut transaction, world, other, 0)
        } else {
            self.add_guarded(&mut transaction, world, self.slot, coins)
                && self.add_guarded(&mut transaction, world, other, -coins)
        };
        if is_covered {
            transaction
        } else {
            call(account_id(other), ANNOUNCE, Vec::new()).into()
        }
    }

    /// Adds a compare-and-set of an account of this room. Returns `false` if it lacks the coins.
    fn add_guarded(
        &self,
        transaction: &mut Transaction,
        world: &World,
        account: u16,
        coins: i64,
    ) -> bool {
        let Some(node) = world
            .node(account_id(account))
            .filter(|node| number(node) + coins >= 0)
        else {
            return false;
        };
        let version = node
            .property(NUMBER)
            .filter(|_| self.bug != Some(InjectedBug::UnguardedWrite));
        transaction
            .guards
            .extend(version.map(|property| Guard::VersionIs {
                node: node.id(),
                property: NUMBER,
                version: property.version(),
            }));
        transaction
            .steps
            .push(set(node.id(), NUMBER, Value::Int(number(node) + coins)));
        true
    }

    /// Returns the legs of random rooms, and perhaps one of the player's wallet. Their sum is zero.
    fn legs(&self, world: &World, random: &mut Random) -> (Vec<Leg>, Option<Leg>) {
        let count = random.between(self.plan.rooms_per_transaction.map(u64::from)) as usize;
        let (mut rooms, mut others) = (vec![self.journey.room], self.rooms.clone());
        while rooms.len() < count && !others.is_empty() {
            rooms.push(others.swap_remove(random.index(others.len())));
        }
        let has_wallet = world.mirrors_of(self.player()).any(Node::is_loaded_mirror)
            && random.chance(self.plan.wallets);
        rooms.extend(has_wallet.then(|| wallet::room_of(self.slot)));
        let mut legs: Vec<_> = rooms
            .iter()
            .map(|&room| Leg {
                room,
                change: Holdings::coins(amount(random)),
            })
            .collect();
        let total: i64 = legs.iter().map(|leg| leg.change.coins).sum();
        legs[random.index(rooms.len())].change.coins -= total;
        let own = legs.pop_if(|_| has_wallet);
        (legs, own)
    }

    /// Returns a transaction in which one room pays all others, and which may move an item.
    fn order(
        &mut self,
        now: Micros,
        id: OrderId,
        world: &World,
        random: &mut Random,
    ) -> Transaction {
        let (mut legs, own) = self.legs(world, random);
        let (mut transaction, mut parts) = (Transaction::default(), Vec::new());
        let arguments = vec![Value::Int(id.cast_signed())];
        for leg in &legs {
            let (account, coins) = (self.account(random), leg.change.coins);
            let is_direct = leg.room == self.journey.room
                && (legs.len() > 1 || own.is_some())
                && random.chance(0.5);
            if is_direct && self.add_guarded(&mut transaction, world, account, coins) {
                transaction
                    .steps
                    .push(call(account_id(account), ANNOUNCE, arguments.clone()));
                continue;
            }
            let property = || NUMBER_PATH.to_owned();
            let actions = [
                Action::Require {
                    property: property(),
                    comparison: Comparison::AtLeast,
                    value: Value::Int(-coins),
                },
                Action::Add {
                    property: property(),
                    value: Value::Int(coins),
                },
                Action::Call {
                    method: ANNOUNCE.to_owned(),
                    arguments: arguments.clone(),
                },
            ];
            let operations = actions
                .map(|action| Operation {
                    path: account_path(account),
                    action,
                })
                .into();
            parts.push(RoomPart {
                room: leg.room.to_string(),
                operations,
                ..RoomPart::default()
            });
        }

        transaction
            .steps
            .extend(random.chance(self.plan.ballast).then(ballast::growth));
        let mut destination = None;
        if let ([home, .., last], Some(part)) = (&mut legs[..], parts.last_mut()) {
            part.is_destination = random.chance(self.plan.room_changes / 2.0);
            destination = part.is_destination.then_some(last.room);
            if (part.is_destination || random.chance(ITEM_PROBABILITY))
                && let Some(item) = self.item(world, random)
            {
                part.transfers.push(SceneTransfer {
                    node: item.id(),
                    parent: ITEMS_PATH.to_owned(),
                    ..SceneTransfer::default()
                });
                home.change = home.change + -Holdings::of_node(item);
                last.change = last.change + Holdings::of_node(item);
            }
        }
        transaction.steps.extend(
            parts
                .into_iter()
                .map(|part| Mutation::InRoom(Box::new(part))),
        );
        if let Some(own) = own {
            transaction
                .steps
                .extend(wallet::pay(self.player(), id, own.change.coins));
            legs.push(own);
        }
        self.order = Some(PendingOrder {
            id,
            since: now,
            destination,
        });
        self.receipts.push_back(Receipt::Ordered(id, legs));
        transaction
    }
}

fn amount(random: &mut Random) -> i64 {
    random.between([1, AMOUNT_MAX]).cast_signed()
}

/// Returns the order that a room's part of a transaction belongs to.
#[must_use]
pub fn order_of(part: &Transaction) -> Option<OrderId> {
    let stored = |record| wallet::stored(record, wallet::ORDER).map(i64::cast_unsigned);
    part.steps.iter().find_map(|step| match step {
        Mutation::Call { arguments, .. } => order_in(arguments),
        Mutation::SetProperties { properties, .. } => stored(&properties.first()?.1),
        Mutation::Spawn(spawn) => stored(&spawn.properties.first()?.value),
        _ => None,
    })
}

fn order_in(arguments: &[Value]) -> Option<OrderId> {
    match arguments {
        [Value::Int(order)] => Some(order.cast_unsigned()),
        _ => None,
    }
}
