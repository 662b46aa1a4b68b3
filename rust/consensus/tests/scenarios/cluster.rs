//! A simulated cluster in virtual time.

use std::{
    cell::{RefCell, RefMut},
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    rc::Rc,
};

use bytes::Bytes;
use synced_consensus::{Consensus, GroupStatus, Pace, ProposeError, RaftConfig, RaftRole};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    store::{Durability, MemberAddress, StoredGroup},
    time::Micros,
};
use synced_testbed::{
    EventLoop, NetworkConditions, Purpose, Random, SimulatedDisk, Timeouts, VirtualClock, address,
    initial_members,
};

use crate::server::{AppliedEntries, ReportedRole, Shared, TestServer};

pub(crate) const GROUP: GroupId = GroupId(0);
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_millis(150),
    connect: Micros::ZERO,
};
/// The duration of a write with `Durability::Disk`.
const DISK_DELAY: Micros = Micros(2_000);

pub(crate) struct TestCluster {
    event_loop: EventLoop<TestServer>,
    shared: Rc<RefCell<Shared>>,
    pub(crate) random: Random,
    /// The configuration of each server at its next start.
    pub(crate) configs: BTreeMap<ServerId, RaftConfig>,
    pub(crate) groups: Vec<GroupId>,
    initial_servers: u16,
}

impl Deref for TestCluster {
    type Target = EventLoop<TestServer>;

    fn deref(&self) -> &Self::Target {
        &self.event_loop
    }
}

impl DerefMut for TestCluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.event_loop
    }
}

pub(crate) fn server(number: u16) -> ServerId {
    ServerId(number)
}

pub(crate) fn addresses(servers: &[ServerId]) -> Vec<MemberAddress> {
    servers.iter().copied().map(address).collect()
}

impl TestCluster {
    pub(crate) fn new(servers: u16, seed: u64) -> Self {
        Self::with(servers, seed, &[GROUP], |_| {})
    }

    pub(crate) fn with(
        servers: u16,
        seed: u64,
        groups: &[GroupId],
        set: impl Fn(&mut RaftConfig),
    ) -> Self {
        let mut cluster = Self {
            event_loop: EventLoop::new(seed, NetworkConditions::CALM, TIMEOUTS),
            shared: Rc::default(),
            random: Random::new(seed, Purpose::Faults),
            configs: BTreeMap::new(),
            groups: groups.to_vec(),
            initial_servers: servers,
        };
        cluster.set_invariant(|cluster| {
            TestServer::check_leases(&cluster.running().collect::<Vec<_>>())
        });
        cluster.set_delay_us([100, 300]);
        for id in (1..=servers).map(server) {
            cluster.add(id, 0, &set);
            // The servers' ticks must not coincide.
            let ahead = Micros(cluster.random.below(1_000));
            cluster.set_clock(id, ahead, 0);
            cluster.start(id);
        }
        cluster
    }

    /// Adds the next server without starting it.
    pub(crate) fn add(&mut self, id: ServerId, incarnation: u32, set: impl Fn(&mut RaftConfig)) {
        let mut config = RaftConfig::new(ReplicaId::new(id, incarnation));
        set(&mut config);
        assert_eq!(self.event_loop.add_server(self.initial_groups()), id);
        if config.durability == Durability::Disk {
            self.machine_mut(id).disk_delay = DISK_DELAY;
        }
        self.configs.insert(id, config);
    }

    fn initial_groups(&self) -> Vec<StoredGroup> {
        let stored =
            |group: &GroupId| StoredGroup::new(*group, initial_members(self.initial_servers));
        self.groups.iter().map(stored).collect()
    }

    pub(crate) fn shared(&self) -> RefMut<'_, Shared> {
        self.shared.borrow_mut()
    }

    /// Sets the clock of a stopped server.
    pub(crate) fn set_clock(&mut self, id: ServerId, ahead: Micros, drift_ppm: i64) {
        self.machine_mut(id).clock = VirtualClock::new(Micros::ZERO, ahead, drift_ppm);
    }

    /// Sets the minimum and maximum one-way delay.
    pub(crate) fn set_delay_us(&mut self, [min, max]: [u64; 2]) {
        let conditions = self.network().conditions_mut();
        (conditions.delay, conditions.jitter) = (Micros(min), Micros(max - min));
    }

    /// Starts a server from its disk and connects it to all running servers.
    pub(crate) fn start(&mut self, id: ServerId) {
        self.event_loop.start_with(id, |stored, now| {
            let consensus = Consensus::new(self.configs[&id].clone(), now, stored).unwrap();
            TestServer::new(id, now, consensus, &self.groups, self.shared.clone())
        });
    }

    /// Kills a server and deletes its store. The server restarts with the given incarnation.
    pub(crate) fn kill_and_lose_store(&mut self, id: ServerId, incarnation: u32) {
        self.kill(id);
        self.configs.get_mut(&id).unwrap().replica = ReplicaId::new(id, incarnation);
        self.machine_mut(id).disk = SimulatedDisk::new(self.initial_groups());
    }

    pub(crate) fn status(&self, id: ServerId) -> GroupStatus {
        self.status_of(id, GROUP)
    }

    pub(crate) fn status_of(&self, id: ServerId, group: GroupId) -> GroupStatus {
        self.server(id).consensus().status(group).unwrap()
    }

    pub(crate) fn state(&self, id: ServerId) -> &AppliedEntries {
        self.server(id).state(GROUP)
    }

    pub(crate) fn holds_lease(&self, id: ServerId) -> bool {
        self.server(id)
            .consensus()
            .holds_lease(GROUP, self.local(id))
    }

    /// Returns the server that reported `Leading` in the latest term.
    pub(crate) fn leader_of(&self, group: GroupId) -> Option<ServerId> {
        let leading =
            self.running()
                .filter_map(|(id, server, _)| match server.reported_role(group) {
                    Some(ReportedRole::Leading(term)) => Some((term, id)),
                    _ => None,
                });
        leading.max().map(|(_, id)| id)
    }

    pub(crate) fn leader(&self) -> Option<ServerId> {
        self.leader_of(GROUP)
    }

    pub(crate) fn propose(
        &mut self,
        id: ServerId,
        group: GroupId,
        data: impl Into<Bytes>,
    ) -> Result<LogIndex, ProposeError> {
        self.act(id, |consensus, _| consensus.propose(group, data.into()))
    }

    /// Calls `act` with a server's `Consensus` and local time.
    pub(crate) fn act<T>(
        &mut self,
        id: ServerId,
        act: impl FnOnce(&mut Consensus, Micros) -> T,
    ) -> T {
        self.event_loop
            .act(id, |server, now| act(server.consensus_mut(), now))
    }

    /// Sets a group's pace on all running servers.
    pub(crate) fn set_pace(&mut self, group: GroupId, pace: Pace) {
        for id in self.alive() {
            self.act(id, |consensus, now| consensus.set_pace(group, now, pace));
        }
    }

    /// Compacts a group on one server and tries to unload it.
    pub(crate) fn unload(&mut self, id: ServerId, group: GroupId) -> bool {
        self.act(id, |consensus, _| consensus.compact(group));
        self.act(id, |consensus, _| consensus.unload_group(group))
    }

    /// Returns the number of messages that were sent on a lane.
    pub(crate) fn sent(&self, lane: &str) -> u64 {
        self.shared().sent.get(lane).copied().unwrap_or_default()
    }

    pub(crate) fn run_ms(&mut self, span_ms: u64) {
        self.run(Micros::from_millis(span_ms));
    }

    /// Runs until `done` returns true, and returns the elapsed time. Panics after `limit`.
    pub(crate) fn run_until(
        &mut self,
        limit: Micros,
        mut done: impl FnMut(&Self) -> bool,
    ) -> Micros {
        let start = self.now();
        while !done(self) {
            assert!(
                self.step(start + limit),
                "not done within {limit:?}: {}",
                self.describe()
            );
        }
        self.now().since(start)
    }

    /// Runs until there is a leader.
    pub(crate) fn elect(&mut self) -> ServerId {
        self.run_until(Micros::from_secs(1), |cluster| cluster.leader().is_some());
        self.leader().unwrap()
    }

    /// Proposes an entry and runs until the leader reports it as committed.
    pub(crate) fn commit(&mut self, data: impl Into<Bytes>) -> LogIndex {
        let leader = self.leader().unwrap();
        let index = self.propose(leader, GROUP, data).unwrap();
        self.run_until(Micros::from_secs(1), |cluster| {
            cluster.state(leader).entries.contains_key(&index.0)
        });
        index
    }

    pub(crate) fn describe(&self) -> String {
        let line = |id: &ServerId| {
            let s = self.status(*id);
            format!(
                "\n{id}: {:?} {} leader {:?} last {} committed {} applied {} {:?} {:?}",
                s.role,
                s.term,
                s.leader,
                s.last,
                s.committed,
                s.applied,
                s.members.voters,
                s.failure
            )
        };
        self.alive().iter().map(line).collect()
    }

    /// Runs until all running servers have the same log and leader.
    pub(crate) fn converge(&mut self, limit: Micros) {
        let end = self.now() + limit;
        while !self.has_converged() {
            assert!(
                self.now() < end,
                "not converged within {limit:?}: {}",
                self.describe()
            );
            self.run(Micros(200));
        }
    }

    fn has_converged(&self) -> bool {
        let Some(leader) = self.leader() else {
            return false;
        };
        let led = self.status(leader);
        let same = |id: ServerId| {
            let s = self.status(id);
            let position = (s.leader, s.term, s.committed, s.applied);
            s.role == RaftRole::Failed || position == (Some(leader), led.term, led.last, led.last)
        };
        self.alive().into_iter().all(same)
    }
}
