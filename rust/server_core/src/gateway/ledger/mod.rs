//! The ledger: what each address uses of this server, in all of its rooms and connections.
//!
//! Work is charged once it is known, so an address can go into debt. Its requests then wait, are
//! refused if the debt grows, and finally end their connections. Memory and disk space are held
//! through rooms, each of which replaces its entries from time to time.

pub(crate) mod price;
mod records;
mod relay;
mod work;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use synced_protocol::{
    id::GroupId,
    link::{Task, TaskObserver},
    message::NetworkHash,
    network::Resource,
    rate_limit::{Buckets, Idle, RateLimit, TokenBucket},
    time::Micros,
    versions::Since,
};

use self::work::{TaskMeter, WorkBudget};
pub(crate) use self::{records::RecordGrowth, relay::Relay};
use super::attempts::{Attempt, Requester, Requesters};
use crate::config::{
    Limits, NETWORK_BUSY_ROOMS_MAX, NETWORK_CHANGES, NETWORK_MESSAGES, NETWORK_PACE,
    NETWORK_STREAMS, NETWORK_WORK, WORK_DEBT_MAX, WORK_DEBT_REFUSED,
};

/// What each room may keep of its log, and again of its updates, in bytes.
const HISTORY_BYTES_MIN: usize = 64 * 1024;
/// The time between two steps of bulk work while an address has little work to spare.
const BULK_PAUSE: Micros = Micros::from_millis(100);
/// An address is busy while it has less than this part of its burst of work left.
const BUSY_PERCENT: u64 = 95;
/// The seconds after which an address can make one more report of a player.
const REPORT_INTERVAL_S: u32 = 120;
/// An address can make ten reports at once. A token is one second.
const REPORTS: RateLimit = RateLimit::new(1, 10 * REPORT_INTERVAL_S);

/// Whom something is charged to. `None` is the operator, who is limited only by the totals.
pub(crate) type Payer = Option<Requester>;

/// The traffic that is relayed to other players, and so has a quota in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Traffic {
    Changes,
    Streams,
    Messages,
}

impl Traffic {
    /// The quota of each kind in one room.
    const QUOTAS: [RateLimit; 3] = [NETWORK_CHANGES, NETWORK_STREAMS, NETWORK_MESSAGES];
}

/// What a payer holds until it is released.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Holding {
    /// The memory of nodes, live values and rooms, in bytes.
    pub(crate) memory: u64,
    /// The memory of data that waits to be sent or decided, and of its baselines, in bytes.
    pub(crate) queues: u64,
    /// In bytes.
    pub(crate) disk: u64,
    /// The number of rooms with players.
    pub(crate) rooms: u64,
    /// The memory that players' records take whenever they are loaded, in bytes.
    #[serde(with = "Since::<22>")]
    pub(crate) records: u64,
}

impl Holding {
    pub(crate) const NONE: Self = Self {
        memory: 0,
        queues: 0,
        disk: 0,
        rooms: 0,
        records: 0,
    };
    /// A room without nodes.
    pub(crate) const ROOM: Self = Self {
        memory: 32 * 1024,
        disk: 16 * 1024,
        ..Self::NONE
    };

    pub(crate) const fn of_memory(bytes: usize) -> Self {
        Self {
            memory: bytes as u64,
            ..Self::NONE
        }
    }

    pub(crate) const fn of_queues(bytes: usize) -> Self {
        Self {
            queues: bytes as u64,
            ..Self::NONE
        }
    }

    pub(crate) const fn of_records(bytes: u64) -> Self {
        Self {
            records: bytes,
            ..Self::NONE
        }
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        self.combine(other, u64::saturating_add)
    }

    pub(crate) fn minus(self, other: Self) -> Self {
        self.combine(other, u64::saturating_sub)
    }

    fn combine(self, other: Self, with: impl Fn(u64, u64) -> u64) -> Self {
        Self {
            memory: with(self.memory, other.memory),
            queues: with(self.queues, other.queues),
            disk: with(self.disk, other.disk),
            rooms: with(self.rooms, other.rooms),
            records: with(self.records, other.records),
        }
    }
}

/// What an address has been charged of one resource, and may be charged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// The amount that was charged.
    pub charged: u64,
    /// The amount beyond which the server accepts nothing more. What it has accepted before, such
    /// as the departure of a player, is still charged.
    pub allowed: u64,
}

/// The entries of one address in a server's ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Statement {
    /// The work since the server first charged the address, in the units of [`NETWORK_WORK`]. A
    /// server with many addresses forgets those that hold and owe nothing.
    pub work: Usage,
    /// The work of relaying its live data in the same time, in the same units.
    pub relay: Usage,
    /// The memory of nodes, live values and rooms, in bytes.
    pub memory: Usage,
    /// The memory of data that waits to be sent or decided, in bytes. A frame for several players
    /// can count more than once.
    pub queues: Usage,
    /// The disk space of nodes and rooms, in bytes.
    pub disk: Usage,
    /// The memory of its players' records, loaded or not, in bytes.
    pub records: Usage,
}

#[derive(Debug)]
struct Account {
    opened_at: Micros,
    work: WorkBudget,
    work_charged: u64,
    relay: [TokenBucket; 2],
    relay_charged: u64,
    /// The quotas in all rooms together, by [`Traffic`].
    traffic: [TokenBucket; 3],
    rooms: Buckets<GroupId, RoomQuotas>,
    /// By [`Attempt`].
    attempts: [TokenBucket; 4],
    reports: TokenBucket,
    /// `None` until the address creates a record.
    new_records: Option<TokenBucket>,
    held: Holding,
}

impl Account {
    fn new(now: Micros) -> Self {
        let bucket =
            |quota: RateLimit| TokenBucket::new(quota.multiplied_by(NETWORK_BUSY_ROOMS_MAX), now);
        Self {
            opened_at: now,
            work: WorkBudget::new(now),
            work_charged: 0,
            relay: relay::LIMITS.map(|limit| TokenBucket::new(limit, now)),
            relay_charged: 0,
            traffic: Traffic::QUOTAS.map(bucket),
            rooms: Buckets::new(),
            attempts: Attempt::LIMITS.map(|limit| TokenBucket::new(limit, now)),
            reports: TokenBucket::new(REPORTS, now),
            new_records: None,
            held: Holding::NONE,
        }
    }
}

impl Idle for Account {
    fn is_idle(&self, now: Micros) -> bool {
        self.held == Holding::NONE
            && self.work.is_idle(now)
            && self.reports.is_idle(now)
            && self.new_records.is_none_or(|bucket| bucket.is_idle(now))
            && self.traffic.is_idle(now)
            && self.attempts.is_idle(now)
            && self.rooms.is_idle(now)
            && self.relay.is_idle(now)
    }
}

/// The limits of an address in one room.
#[derive(Debug)]
struct RoomQuotas {
    traffic: [TokenBucket; 3],
    pace: TokenBucket,
}

impl RoomQuotas {
    fn new(now: Micros) -> Self {
        Self {
            traffic: Traffic::QUOTAS.map(|quota| TokenBucket::new(quota, now)),
            pace: TokenBucket::new(NETWORK_PACE, now),
        }
    }
}

impl Idle for RoomQuotas {
    fn is_idle(&self, now: Micros) -> bool {
        self.traffic.is_idle(now) && self.pace.is_idle(now)
    }
}

#[derive(Debug)]
pub(crate) struct Ledger {
    accounts: Buckets<Requester, Account>,
    /// The holdings of the accounts and the total are the sums of these entries.
    entries: BTreeMap<GroupId, Vec<(Payer, Holding)>>,
    total: Holding,
    total_max: Holding,
    share_max: Holding,
    /// The memory for the logs of all rooms, and again for their resume buffers, in bytes.
    history_bytes: u64,
    meter: TaskMeter,
}

impl Ledger {
    /// Creates an empty ledger. Without a disk, worlds are limited only by their memory.
    pub(super) fn new(limits: &Limits, has_disk: bool) -> Self {
        let memory = limits.memory_bytes_max;
        let disk = if has_disk {
            limits.disk_bytes_max
        } else {
            u64::MAX
        };
        Self {
            accounts: Buckets::new(),
            entries: BTreeMap::new(),
            total: Holding::NONE,
            total_max: Holding {
                memory: memory / 2,
                queues: memory / 4,
                disk,
                ..Holding::NONE
            },
            share_max: Holding {
                memory: memory / 32,
                queues: memory / 64,
                disk: disk / 32,
                records: memory / 32,
                ..Holding::NONE
            },
            history_bytes: memory / 8,
            meter: TaskMeter::default(),
        }
    }

    pub(crate) fn statement(&self, now: Micros, network: NetworkHash) -> Statement {
        let unused = Account::new(now);
        let account = self.find(Requester::site_of(network)).unwrap_or(&unused);
        let milliseconds = now.since(account.opened_at).0 / 1_000;
        let earned = |limit: RateLimit| {
            milliseconds * u64::from(limit.per_second / 1_000) + u64::from(limit.burst)
        };
        let usage = |charged, allowed| Usage { charged, allowed };
        Statement {
            work: usage(
                account.work_charged,
                earned(NETWORK_WORK) + u64::from(WORK_DEBT_MAX),
            ),
            relay: usage(
                account.relay_charged,
                relay::LIMITS.map(earned).iter().sum(),
            ),
            memory: usage(account.held.memory, self.share_max.memory),
            queues: usage(account.held.queues, self.share_max.queues),
            disk: usage(account.held.disk, self.share_max.disk),
            records: usage(account.held.records, self.share_max.records),
        }
    }

    fn find(&self, payer: Payer) -> Option<&Account> {
        self.accounts.get(&payer?)
    }

    fn open(&mut self, now: Micros, payer: Payer) -> Option<&mut Account> {
        Some(self.accounts.entry(now, payer?, || Account::new(now)))
    }
}

// Work and traffic.
impl Ledger {
    /// Charges work at its [price].
    pub(crate) fn charge(&mut self, now: Micros, network: NetworkHash, work: usize) {
        self.charge_input(now, network, work);
    }

    /// Charges for reading a client's input. Returns `false` if its connection must be closed.
    pub(super) fn charge_input(&mut self, now: Micros, network: NetworkHash, work: usize) -> bool {
        self.open(now, Requester::site_of(network))
            .is_none_or(|account| {
                account.work_charged += work as u64;
                account.work.charge(now, work)
            })
    }

    /// Returns the time at which a network's debt is paid, or `None` if it has none.
    pub(crate) fn indebted_until(&self, now: Micros, network: NetworkHash) -> Option<Micros> {
        self.find(Requester::site_of(network))?
            .work
            .indebted_until(now)
    }

    /// Checks that a network's debt is small enough for a request to be accepted.
    pub(crate) fn check_work(&self, now: Micros, network: NetworkHash) -> Result<(), Resource> {
        match self.find(Requester::site_of(network)) {
            Some(account) if account.work.debt(now) >= WORK_DEBT_REFUSED.into() => {
                Err(Resource::AddressWork)
            }
            _ => Ok(()),
        }
    }

    /// Returns the earliest time for the next step of a snapshot or a search. These slow down
    /// before they cause a debt, which would delay the proposals of the same network.
    pub(crate) fn next_bulk_step(&self, now: Micros, network: NetworkHash) -> Micros {
        match self.find(Requester::site_of(network)) {
            Some(Account { work, .. }) if work.percent(now) < 50 => work
                .indebted_until(now)
                .unwrap_or(now)
                .max(now + BULK_PAUSE),
            _ => now,
        }
    }

    /// Returns the earliest time for a network's next waiting proposal. A busy network gets one per
    /// event, because the cost of a proposal is known only after its event.
    pub(super) fn next_turn(&self, now: Micros, network: NetworkHash) -> Micros {
        let account = self.find(Requester::site_of(network));
        let is_busy = account.is_some_and(|account| account.work.percent(now) < BUSY_PERCENT);
        now + Micros(is_busy.into())
    }

    /// Counts a report of a player. Returns `false` if the network has made too many.
    pub(crate) fn take_report(&mut self, now: Micros, network: NetworkHash) -> bool {
        self.open(now, Requester::site_of(network))
            .is_none_or(|account| account.reports.take(now, REPORT_INTERVAL_S as usize))
    }

    /// Charges an attempt to the account and the site. Returns `false`, and charges nothing, if
    /// either has used up its attempts.
    pub(crate) fn take_attempt(&mut self, now: Micros, who: Requesters, attempt: Attempt) -> bool {
        let (index, cost) = (attempt as usize, attempt.cost());
        let mut known = who.iter().filter_map(|payer| self.accounts.get(&payer));
        if known.any(|account| !account.attempts[index].has(now, cost)) {
            return false;
        }
        for payer in who.iter() {
            self.accounts
                .entry(now, payer, || Account::new(now))
                .attempts[index]
                .take(now, cost);
        }
        true
    }

    /// Takes back the charge for an attempt that turned out not to be one.
    pub(crate) fn refund_attempt(&mut self, who: Requesters, attempt: Attempt) {
        for payer in who.iter() {
            if let Some(account) = self.accounts.get_mut(&payer) {
                account.attempts[attempt as usize].refund(attempt.cost());
            }
        }
    }

    /// Returns a network's quota in one room and that in all rooms, or `None` if it has no limit.
    pub(super) fn quotas(
        &mut self,
        now: Micros,
        network: NetworkHash,
        room: GroupId,
        traffic: Traffic,
    ) -> Option<[&mut TokenBucket; 2]> {
        let account = self.open(now, Requester::site_of(network))?;
        let room = account.rooms.entry(now, room, || RoomQuotas::new(now));
        Some([&mut room.traffic, &mut account.traffic].map(|quotas| &mut quotas[traffic as usize]))
    }

    /// Charges for a proposal that costs `cost` bytes of a room's pace. Fails with the time until
    /// which the proposal must wait, for that pace or for the network's debt.
    pub(super) fn take_turn(
        &mut self,
        now: Micros,
        network: NetworkHash,
        room: GroupId,
        cost: usize,
    ) -> Result<(), Micros> {
        let Some(account) = self.open(now, Requester::site_of(network)) else {
            return Ok(());
        };
        let pace = &mut account.rooms.entry(now, room, || RoomQuotas::new(now)).pace;
        let paid_at = account.work.indebted_until(now);
        if paid_at.is_some() || !pace.take(now, cost) {
            return Err(paid_at.unwrap_or(now).max(pace.ready_at(cost)));
        }
        self.charge(now, network, price::proposal(cost));
        Ok(())
    }
}

// Measured work.
impl Ledger {
    pub(crate) const fn observe_tasks(&mut self, observer: TaskObserver) {
        self.meter.set_observer(observer);
    }

    /// Sets who pays for the visits of nodes and for the time from now on. Returns the previous
    /// task, which the caller must restore.
    pub(crate) fn switch_task(&mut self, now: Micros, next: Option<Task>) -> Option<Task> {
        let (previous, work) = self.meter.switch(next);
        // The prices of relaying include the visits of a datagram.
        if let (Some(Task::Request(network)), 1..) = (previous, work) {
            self.charge(now, network, work);
        }
        previous
    }

    /// Charges the time that the driver has measured.
    pub(crate) fn charge_time(&mut self, now: Micros, task: Task, time: Micros) {
        if let Some(account) = self.open(now, Requester::site_of(task.network())) {
            account.work.charge_time(now, task, time);
        }
    }

    pub(super) fn has_datagram_time(&self, now: Micros, network: NetworkHash) -> bool {
        self.find(Requester::site_of(network))
            .is_none_or(|account| account.work.has_datagram_time(now))
    }
}

// The work of relaying.
impl Ledger {
    /// Whether a network can pay for one more datagram, or one more slice of values.
    pub(crate) fn affords(&self, now: Micros, network: NetworkHash, relay: Relay) -> bool {
        self.relay_bucket(network, relay)
            .is_none_or(|bucket| bucket.has(now, relay.reserve()))
    }

    /// Returns the time from which a network can pay for `work`. It may be in the past.
    pub(crate) fn affords_at(&self, network: NetworkHash, relay: Relay, work: usize) -> Micros {
        self.relay_bucket(network, relay)
            .map_or(Micros::ZERO, |bucket| {
                bucket.ready_at(relay.reserve() + work)
            })
    }

    /// Charges work at its [price].
    pub(crate) fn charge_relay(
        &mut self,
        now: Micros,
        network: NetworkHash,
        relay: Relay,
        work: usize,
    ) {
        if let Some(account) = self.open(now, Requester::site_of(network)) {
            account.relay[relay.rate()].overdraw(now, work);
            account.relay_charged += work as u64;
        }
    }

    fn relay_bucket(&self, network: NetworkHash, relay: Relay) -> Option<&TokenBucket> {
        Some(&self.find(Requester::site_of(network))?.relay[relay.rate()])
    }
}

// Memory and disk space.
impl Ledger {
    /// Checks that a payer and the server have space for `more`.
    pub(crate) fn check(&self, payer: Payer, more: Holding) -> Result<(), Resource> {
        let check = |free: Holding, memory, disk| match more.minus(free) {
            Holding {
                memory: 0,
                queues: 0,
                disk: 0,
                ..
            } => Ok(()),
            Holding { disk: 0, .. } => Err(memory),
            _ => Err(disk),
        };
        if payer.is_some() {
            let free = self.share_max.minus(self.held(payer));
            check(free, Resource::AddressMemory, Resource::AddressDisk)?;
        }
        check(
            self.total_max.minus(self.total),
            Resource::ServerMemory,
            Resource::ServerDisk,
        )
    }

    /// Returns the bytes of memory that a payer can still get for nodes and live values.
    pub(crate) fn free_memory(&self, payer: Payer) -> u64 {
        let share = payer.map_or(u64::MAX, |_| self.share_max.minus(self.held(payer)).memory);
        share.min(self.total_max.minus(self.total).memory)
    }

    /// Returns the bytes that a payer can still get for live values on their way to receivers. A
    /// quarter of the queues is left to proposals and snapshots.
    pub(crate) fn free_for_streams(&self, payer: Payer) -> usize {
        let free = |max: Holding, held: Holding| (max.queues / 4 * 3).saturating_sub(held.queues);
        let share = payer.map_or(u64::MAX, |_| free(self.share_max, self.held(payer)));
        usize::try_from(share.min(free(self.total_max, self.total))).unwrap_or(usize::MAX)
    }

    /// Checks that a saved room may be loaded for a client, and charges for that. Only the client's
    /// own part counts against a share, so that a stranger's nodes cannot lock a room.
    pub(crate) fn admit_load(
        &mut self,
        now: Micros,
        who: Requesters,
        network: NetworkHash,
        saved: &[(Payer, Holding)],
    ) -> Result<(), Resource> {
        let in_memory = |memory| Holding {
            memory,
            ..Holding::NONE
        };
        self.check_work(now, network)?;
        for &(payer, part) in saved {
            if who.iter().any(|own| Some(own) == payer) {
                // A part that has outgrown the share must remain reachable, or it could not shrink.
                self.check(payer, in_memory(part.memory.min(self.share_max.memory / 2)))?;
            }
        }
        let memory = saved.iter().map(|(_, part)| part.memory).sum();
        self.check(None, in_memory(memory))?;
        self.charge(now, network, price::copy(memory));
        Ok(())
    }

    /// Holds `more` if there is space for it.
    pub(crate) fn reserve(
        &mut self,
        now: Micros,
        room: GroupId,
        payer: Payer,
        more: Holding,
    ) -> Result<(), Resource> {
        self.check(payer, more)?;
        self.hold(now, room, payer, more);
        Ok(())
    }

    /// Records a holding until its room is [released](Self::release).
    pub(crate) fn hold(&mut self, now: Micros, room: GroupId, payer: Payer, more: Holding) {
        if more == Holding::NONE {
            return;
        }
        self.total = self.total.plus(more);
        if let Some(account) = self.open(now, payer) {
            account.held = account.held.plus(more);
        }
        let entries = self.entries.entry(room).or_default();
        match entries.binary_search_by_key(&payer, |(payer, _)| *payer) {
            Ok(index) => entries[index].1 = entries[index].1.plus(more),
            Err(index) => entries.insert(index, (payer, more)),
        }
    }

    /// Releases all holdings in a room, before they are counted again.
    pub(crate) fn release(&mut self, room: GroupId) {
        let Some(entries) = self.entries.get_mut(&room) else {
            return;
        };
        for (payer, held) in entries.drain(..) {
            self.total = self.total.minus(held);
            if let Some(account) = payer.and_then(|payer| self.accounts.get_mut(&payer)) {
                account.held = account.held.minus(held);
            }
        }
    }

    /// Releases all holdings in a room that is no longer loaded.
    pub(crate) fn forget(&mut self, room: GroupId) {
        self.release(room);
        self.entries.remove(&room);
    }

    /// Returns how many bytes of its log, and again of its updates, a room of `creator` may keep.
    pub(crate) fn history_bytes(&self, creator: Payer, has_players: bool) -> usize {
        let mut parts = self.total.rooms.max(1);
        if creator.is_some() {
            parts = parts.max(32 * self.held(creator).rooms);
        }
        let bytes = u64::from(has_players) * self.history_bytes / parts;
        usize::try_from(bytes)
            .unwrap_or(usize::MAX)
            .max(HISTORY_BYTES_MIN)
    }

    /// The memory for the queues of one address, in bytes.
    pub(super) const fn queue_share(&self) -> u64 {
        self.share_max.queues
    }

    fn held(&self, payer: Payer) -> Holding {
        self.find(payer)
            .map_or(Holding::NONE, |account| account.held)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::rate_limit::KEPT_KEYS;

    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const GREEDY: NetworkHash = NetworkHash(1);

    #[test]
    fn a_growing_debt_delays_and_refuses_and_disconnects_only_its_own_site() {
        let mut ledger = Ledger::new(&Limits::DEFAULT, true);
        let mut after = |network, work: u32| {
            let stays = ledger.charge_input(NOW, network, work as usize);
            [
                ledger.indebted_until(NOW, network).is_some(),
                ledger.check_work(NOW, network).is_err(),
                !stays,
            ]
        };
        assert_eq!(after(GREEDY, NETWORK_WORK.burst), [false; 3]);
        assert_eq!(after(NetworkHash(7 << 32 | 1), 1), [true, false, false]);
        assert_eq!(after(GREEDY, WORK_DEBT_REFUSED), [true, true, false]);
        assert_eq!(after(GREEDY, WORK_DEBT_REFUSED), [true; 3]);
        assert_eq!(after(NetworkHash(2), 1), [false; 3]);
        assert_eq!(after(NetworkHash::UNKNOWN, u32::MAX), [false; 3]);
        let paid_at = ledger.indebted_until(NOW, GREEDY).unwrap();
        assert_eq!(ledger.indebted_until(paid_at, GREEDY), None);
    }

    #[test]
    fn a_site_beyond_the_pace_of_a_room_waits_only_there() {
        let mut ledger = Ledger::new(&Limits::DEFAULT, true);
        let cost = NETWORK_PACE.burst as usize;
        let mut turn = |at, site, room| ledger.take_turn(at, site, GroupId(room), cost);
        assert_eq!(turn(NOW, GREEDY, 2), Ok(()));
        let due = turn(NOW, GREEDY, 2).unwrap_err();
        assert_eq!(due, NOW + Micros::from_millis(500));
        assert_eq!(
            [
                turn(NOW, GREEDY, 3),
                turn(NOW, NetworkHash(2), 2),
                turn(due, GREEDY, 2)
            ],
            [Ok(()); 3]
        );
    }

    #[test]
    fn only_accounts_that_hold_and_owe_nothing_are_forgotten() {
        let mut ledger = Ledger::new(&Limits::DEFAULT, true);
        ledger.hold(
            NOW,
            GroupId(2),
            Requester::site_of(GREEDY),
            Holding::of_memory(5),
        );
        for number in 2..1_000 {
            ledger.charge(NOW + Micros::from_secs(number), NetworkHash(number), 1);
        }
        assert!(ledger.accounts.key_count() <= KEPT_KEYS);
        assert_eq!(ledger.statement(NOW, GREEDY).memory.charged, 5);
        ledger.forget(GroupId(2));
        assert_eq!(
            (ledger.total, ledger.statement(NOW, GREEDY).memory.charged),
            (Holding::NONE, 0)
        );
    }
}
