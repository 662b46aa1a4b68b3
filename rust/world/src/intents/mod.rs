//! The replicated state of a room's transactions with other rooms. Only servers have it.

mod journal;
pub(crate) mod locks;

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::{ClientSeq, GroupId, NodeId, PlayerId},
    identity::PlayerIdentity,
    intent::{Intent, Locks, Outcome, Reservation, RoomRole, StoredIntent, TransactionId, Vote},
    limits::{MAX_NAME_BYTES, RESERVATION_TIME},
    mutation::{Mutation, Rejection},
    room_part::RoomFault,
    time::Micros,
};

use self::journal::Journal;
pub use self::journal::SHARED_COMMITS_MAX;
use crate::shares::Amount;

/// The vote on a transaction that is over, or whose deadline has passed.
const TOO_LATE: Rejection = Rejection::Room(RoomFault::Unavailable);

/// A lock that another transaction has to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Blocker {
    /// The locked node.
    pub node: NodeId,
    /// The transaction that holds the lock, or `None` if the node is reserved for a player. A
    /// player decides how long its reservation lasts, so others should not wait for it.
    pub holder: Option<TransactionId>,
}

#[derive(Debug)]
struct OpenIntent {
    intent: Intent,
    locks: Locks,
    /// An upper bound on what the part adds to the world.
    growth: Amount,
}

/// The intents of a room, and what it must remember of finished transactions. All times are
/// session times.
#[derive(Debug, Default, Clone)]
pub struct Intents {
    open: BTreeMap<TransactionId, Arc<OpenIntent>>,
    /// An entry is dropped after its deadline, which then refuses the intent by itself.
    finished: BTreeMap<TransactionId, Rejection>,
    committed: BTreeMap<TransactionId, Vec<GroupId>>,
    journal: Journal,
    last: BTreeMap<PlayerId, (ClientSeq, Option<Outcome>)>,
    /// Each reservation, with its nodes sorted, and its end.
    reserved: BTreeMap<PlayerIdentity, (Reservation, Micros)>,
    horizon: Micros,
    sealed_until: Micros,
    /// The server and all visitors share this counter, as they have no player record.
    last_spawn_counter: u32,
}

impl Intents {
    /// The intents that are not resolved, the oldest first.
    pub fn open(&self) -> impl Iterator<Item = &Intent> {
        self.open.values().map(|open| &open.intent)
    }

    /// Returns an intent that is not resolved.
    #[must_use]
    pub fn get(&self, id: TransactionId) -> Option<&Intent> {
        self.open.get(&id).map(|open| &open.intent)
    }

    /// Returns this participant's vote, or `None` if it may still accept the intent. Once the
    /// transaction is resolved here, the vote reads as no.
    #[must_use]
    pub fn vote(&self, id: TransactionId) -> Option<Vote> {
        match self.get(id).map(|intent| &intent.role) {
            Some(RoomRole::Participant { arrived, .. }) => Some(Vote::Yes(arrived.clone())),
            Some(RoomRole::Home { .. }) => Some(Vote::Yes(Vec::new())),
            None if self.horizon > id.deadline() => Some(Vote::No(TOO_LATE)),
            None => self.finished.get(&id).copied().map(Vote::No),
        }
    }

    /// The committed transactions of this home that a participant may not have resolved, each with
    /// all of its participants.
    pub fn committed(&self) -> impl Iterator<Item = (TransactionId, &[GroupId])> {
        self.committed
            .iter()
            .map(|(id, rooms)| (*id, rooms.as_slice()))
    }

    /// Whether a transaction is among the [committed](Self::committed) ones.
    #[must_use]
    pub fn is_committed(&self, id: TransactionId) -> bool {
        self.committed.contains_key(&id)
    }

    /// The latest [`SHARED_COMMITS_MAX`] transactions that this room has run together with each
    /// other room. A participant also lists itself, because a world does not know its own id.
    pub fn shared_commits(&self) -> impl Iterator<Item = (GroupId, TransactionId)> {
        self.journal.commits()
    }

    /// Whether this room remembers that it has run its part of a transaction with `partner`.
    #[must_use]
    pub fn has_run(&self, partner: GroupId, id: TransactionId) -> bool {
        self.is_committed(id) || self.journal.contains(partner, id)
    }

    /// Whether this room, whose id is `own`, has lost its part of a transaction that `partner` has
    /// run. That happens only if most of its replicas have lost the end of their logs.
    #[must_use]
    pub fn lacks(&self, own: GroupId, partner: GroupId, id: TransactionId) -> bool {
        let is_past = if own == id.home {
            self.horizon > id.started.physical()
        } else {
            self.vote(id).is_some()
        };
        let is_forgotten =
            self.journal.begins_after(id) || is_past && self.journal.may_have_dropped(partner, id);
        self.get(id).is_none() && !self.has_run(partner, id) && !is_forgotten
    }

    /// Returns a player's last transaction between rooms, and its outcome if it has one.
    #[must_use]
    pub fn last_of(&self, player: PlayerId) -> Option<(ClientSeq, Option<&Outcome>)> {
        self.last
            .get(&player)
            .map(|(seq, outcome)| (*seq, outcome.as_ref()))
    }

    /// Whether no other room depends on this one.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.open.is_empty() && self.committed.is_empty()
    }

    /// Whether any node may be locked.
    #[must_use]
    pub fn has_locks(&self) -> bool {
        !self.open.is_empty() || !self.reserved.is_empty()
    }

    /// The time of the latest vote or outcome.
    #[must_use]
    pub const fn horizon(&self) -> Micros {
        self.horizon
    }

    /// The time until which the room accepts no intents.
    #[must_use]
    pub const fn sealed_until(&self) -> Micros {
        self.sealed_until
    }

    /// The reservations of committed transactions.
    pub fn reservations(&self, now: Micros) -> impl Iterator<Item = &Reservation> {
        self.reserved
            .values()
            .filter(move |(_, until)| now < *until)
            .map(|(reservation, _)| reservation)
    }

    /// Like [`reservations`](Self::reservations), but includes undecided transactions.
    pub fn expected_players(&self, now: Micros) -> impl Iterator<Item = &Reservation> {
        self.reservations(now)
            .chain(self.open().filter_map(reservation_of))
    }

    /// Returns the items of a snapshot. There are none if the room has never had a record.
    pub fn stored(&self) -> impl Iterator<Item = StoredIntent> {
        let totals = (self.horizon.max(self.sealed_until) > Micros::ZERO
            || self.last_spawn_counter > 0)
            .then_some(StoredIntent::Totals {
                horizon: self.horizon,
                sealed_until: self.sealed_until,
                last_spawn_counter: self.last_spawn_counter,
            });
        let open = self
            .open
            .values()
            .map(|open| StoredIntent::Open(Box::new(open.intent.clone()), open.locks.clone()));
        let finished = self
            .finished
            .iter()
            .map(|(id, reason)| StoredIntent::Finished(*id, *reason));
        let committed = self
            .committed()
            .map(|(id, rooms)| StoredIntent::Committed(id, rooms.to_vec()));
        let last = self
            .last
            .iter()
            .map(|(player, (seq, outcome))| StoredIntent::Last(*player, *seq, outcome.clone()));
        let reserved = self
            .reserved
            .values()
            .map(|(reservation, until)| StoredIntent::Reserved(reservation.clone(), *until));
        totals
            .into_iter()
            .chain(open)
            .chain(finished)
            .chain(committed)
            .chain(last)
            .chain(reserved)
            .chain(self.journal.stored())
    }
}

fn reservation_of(intent: &Intent) -> Option<&Reservation> {
    match &intent.role {
        RoomRole::Participant { reservation, .. } => reservation.as_ref(),
        RoomRole::Home { .. } => None,
    }
}

// Locks.
impl Intents {
    pub(crate) fn blocker(&self, wanted: &Locks) -> Option<Blocker> {
        self.open.iter().find_map(|(id, open)| {
            Some(Blocker {
                node: locks::conflict(&open.locks, wanted)?,
                holder: Some(*id),
            })
        })
    }

    /// Whether an open intent depends on the properties of a node, or on their size.
    #[must_use]
    pub fn locks_properties(&self, node: NodeId) -> bool {
        self.with_locks()
            .flat_map(|(_, locks)| [&locks.read, &locks.written])
            .any(|nodes| nodes.binary_search(&node).is_ok())
    }

    /// Returns a node in one of these sorted lists that is reserved for a player.
    pub(crate) fn reserved_among<const N: usize>(
        &self,
        now: Micros,
        lists: [&[NodeId]; N],
    ) -> Option<NodeId> {
        self.reservations(now).find_map(|reservation| {
            lists
                .iter()
                .find_map(|wanted| locks::common(&reservation.nodes, wanted))
        })
    }

    pub(crate) fn with_locks(&self) -> impl Iterator<Item = (&Intent, &Locks)> {
        self.open.values().map(|open| (&open.intent, &open.locks))
    }

    /// The space that the open intents may need.
    pub(crate) fn growth(&self) -> Amount {
        self.open
            .values()
            .fold(Amount::default(), |sum, open| sum.plus(open.growth))
    }

    pub(crate) const fn last_spawn_counter(&self) -> u32 {
        self.last_spawn_counter
    }

    /// Returns the numbers that a replica's digest covers.
    pub(crate) fn summary(&self) -> [u64; 8] {
        [
            self.horizon.0,
            self.last_spawn_counter.into(),
            self.open.len() as u64,
            self.finished.len() as u64,
            self.committed.len() as u64,
            self.last.len() as u64,
            self.reserved.len() as u64,
            self.journal.partner_count() as u64,
        ]
    }
}

/// Returns an upper bound on what an intent adds to the world. The memory cost of any step exceeds
/// its encoded size. A detached node takes the path of its ancestor, which no step contains.
pub(crate) fn growth_of(intent: &Intent, locks: &Locks) -> Amount {
    let transaction = &intent.part.transaction;
    let nodes = transaction
        .steps
        .iter()
        .filter(|step| matches!(step, Mutation::Spawn(_)))
        .count();
    let bytes = transaction.memory_bytes() + locks.moved.len() * MAX_NAME_BYTES;
    Amount {
        nodes,
        bytes,
        memory_bytes: bytes,
    }
}

// Changes.
impl Intents {
    pub(crate) fn restore(&mut self, item: StoredIntent) {
        match item {
            StoredIntent::Totals {
                horizon,
                sealed_until,
                last_spawn_counter,
            } => {
                (self.horizon, self.sealed_until) = (horizon, sealed_until);
                self.last_spawn_counter = last_spawn_counter;
            }
            StoredIntent::Shared(partner, commits) => {
                for (id, at) in commits {
                    self.journal.add(partner, id, at);
                }
            }
            StoredIntent::SharedSince(time) => self.journal.begin_after(time),
            StoredIntent::Open(intent, locks) => self.add(*intent, locks),
            StoredIntent::Finished(id, reason) => _ = self.finished.insert(id, reason),
            StoredIntent::Committed(id, rooms) => _ = self.committed.insert(id, rooms),
            StoredIntent::Last(player, seq, outcome) => self.set_last(player, seq, outcome),
            StoredIntent::Reserved(reservation, until) => {
                _ = self
                    .reserved
                    .insert(reservation.identity, (reservation, until))
            }
        }
    }

    /// Records the time of a vote or an outcome, and drops what has expired.
    pub(crate) fn advance(&mut self, now: Micros) {
        self.horizon = self.horizon.max(now);
        while let Some(oldest) = self.finished.first_entry()
            && self.horizon > oldest.key().deadline()
        {
            oldest.remove();
        }
        self.expire_reservations(now);
    }

    /// Forgets all transactions, whose ids and deadlines belong to another session time.
    pub(crate) fn restart_at(&mut self, now: Micros) {
        *self = Self {
            last_spawn_counter: self.last_spawn_counter,
            ..Self::default()
        };
        self.journal.begin_after(now);
    }

    pub(crate) fn expire_reservations(&mut self, now: Micros) {
        self.reserved.retain(|_, (_, until)| now < *until);
    }

    pub(crate) fn add(&mut self, intent: Intent, locks: Locks) {
        self.open.insert(
            intent.id,
            Arc::new(OpenIntent {
                growth: growth_of(&intent, &locks),
                intent,
                locks,
            }),
        );
    }

    /// Votes no, unless the participant has voted.
    pub(crate) fn prevent(&mut self, id: TransactionId, reason: Rejection) {
        if self.vote(id).is_none() {
            self.finished.insert(id, reason);
        }
    }

    /// Removes and returns an intent, and remembers what its outcome requires.
    pub(crate) fn resolve(
        &mut self,
        now: Micros,
        id: TransactionId,
        outcome: &Outcome,
    ) -> Option<Intent> {
        let open = self.open.remove(&id)?;
        let intent =
            Arc::try_unwrap(open).map_or_else(|shared| shared.intent.clone(), |open| open.intent);
        let is_committed = matches!(outcome, Outcome::Committed { .. });
        if let RoomRole::Home { seq, parts } = &intent.role {
            self.set_last(intent.part.rights.player, *seq, Some(outcome.clone()));
            if is_committed && !parts.is_empty() {
                self.committed.insert(id, intent.participants());
            }
        } else {
            self.prevent(id, TOO_LATE);
        }
        if is_committed {
            let is_participant = matches!(intent.role, RoomRole::Participant { .. });
            let home = is_participant.then_some(id.home);
            for partner in intent.participants().into_iter().chain(home) {
                self.journal.add(partner, id, now);
            }
        }
        if let Some(mut reservation) = reservation_of(&intent).filter(|_| is_committed).cloned() {
            reservation.nodes.sort_unstable();
            self.reserved
                .insert(reservation.identity, (reservation, now + RESERVATION_TIME));
        }
        Some(intent)
    }

    pub(crate) fn forget(&mut self, id: TransactionId) {
        self.committed.remove(&id);
    }

    pub(crate) fn take_reservation(
        &mut self,
        now: Micros,
        identity: PlayerIdentity,
    ) -> Option<Reservation> {
        self.expire_reservations(now);
        self.reserved
            .remove(&identity)
            .map(|(reservation, _)| reservation)
    }

    pub(crate) fn seal(&mut self, until: Micros) {
        self.sealed_until = self.sealed_until.max(until);
    }

    pub(crate) fn set_last(&mut self, player: PlayerId, seq: ClientSeq, outcome: Option<Outcome>) {
        self.last.insert(player, (seq, outcome));
    }

    pub(crate) fn forget_player(&mut self, player: PlayerId) {
        self.last.remove(&player);
    }

    pub(crate) const fn set_last_spawn_counter(&mut self, counter: u32) {
        self.last_spawn_counter = counter;
    }
}
