//! One simulated server across all of its restarts: its process, clock and disk.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_consensus::{GroupStatus, PeerVersions, RaftConfig};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    intent::{MessageBody, TransactionMessage},
    link::{Logic, Output},
    peer::{PeerEvent, PeerLogic, PeerOutput, RequestId},
    replica,
    store::{Durability, EntryKind, Lifecycle, Members, StoreWrite, StoredGroup, WriteId},
    time::Micros,
    versions::Format,
};
use synced_server_core::{
    Server,
    requests::{GetBackupParts, Request, RoomRef},
};
use synced_testbed::{
    ConnectionLane, GroupImage, HostId, Input, SimulatedDisk, VirtualClock, WriteError,
    initial_group,
};

use super::{
    crash_point::CrashPoint,
    environment::{Environment, hash_input, random_clock, symmetric},
    event::{Recovery, Scheduler, SimulatorEvent},
};
use crate::{
    bug::InjectedBug,
    checker::{Invariant, Violation, ensure},
    report::{MISMATCHES, RECONCILED, RunReport},
    system::{GROUP, Program, ServerBoot},
};

/// The wall-clock time at the start of a run, since the Unix epoch.
pub(super) const EPOCH: Micros = Micros::from_secs(1_800_000_000);
/// The id of the checker's reads. The operator's requests count from 1.
const READ: RequestId = RequestId(0);

pub(super) struct SimulatedServer {
    host: HostId,
    replica: ReplicaId,
    /// `None` while the server is down.
    logic: Option<Server>,
    /// How many times the server has been started.
    generation: u32,
    clock: VirtualClock,
    wall_error_us: i64,
    /// The further error of the wall clock during a fault.
    wall_fault_us: i64,
    /// The sum of the clock's jumps since the last start.
    jumped: Micros,
    /// The timestamps that the process may have adopted at its start lie before this time.
    stamped_until: Micros,
    disk: SimulatedDisk,
    /// The format that the disk has recorded. Like the real store, it syncs a change at once.
    format: Format,
    program: Program,
    /// Additional mean duration of a sync.
    disk_delay: Micros,
    is_syncing: bool,
    /// The number of active stalls, and the inputs that arrived during them.
    stalls: u32,
    inbox: VecDeque<Input>,
    /// The deadline for which the timer is set, in local time.
    deadline: Option<Micros>,
    /// Whether the server also supports the next version of the peer protocol.
    is_upgraded: bool,
    /// Whether an entry of a new term was stored since the last check.
    began_term: bool,
    crash_point: Option<CrashPoint>,
    /// Whether an output was dropped at the crash point, which makes the crash inevitable.
    has_dropped_output: bool,
    /// The response to the operator's last request.
    response: Bytes,
    /// The index that any server had applied when the pending read began.
    read_floor: Option<LogIndex>,
    is_stopping: bool,
    /// Whether the server should be running, although it may have crashed.
    is_enabled: bool,
}

impl SimulatedServer {
    /// Creates a stopped server.
    pub(super) fn new(env: &mut Environment, host: HostId) -> Self {
        let (plan, random) = (&env.config.plan, &mut env.random.clocks);
        let program = if plan.has_upgrade() {
            Program::Baseline
        } else {
            Program::Current
        };
        Self {
            host,
            replica: ReplicaId::new(ServerId(host.0), 0),
            logic: None,
            generation: 0,
            clock: random_clock(plan, random),
            wall_error_us: symmetric(random, plan.clocks.offset_ms_max * 1_000),
            wall_fault_us: 0,
            jumped: Micros::ZERO,
            stamped_until: Micros::ZERO,
            disk: SimulatedDisk::new(vec![initial_group(plan.cluster.servers)]),
            format: program.newest_format(),
            program,
            disk_delay: Micros::ZERO,
            is_syncing: false,
            stalls: 0,
            inbox: VecDeque::new(),
            deadline: None,
            is_upgraded: false,
            began_term: false,
            crash_point: None,
            has_dropped_output: false,
            response: Bytes::new(),
            read_floor: None,
            is_stopping: false,
            is_enabled: host.0 <= plan.cluster.servers,
        }
    }

    pub(super) const fn host(&self) -> HostId {
        self.host
    }

    pub(super) const fn replica(&self) -> ReplicaId {
        self.replica
    }

    pub(super) const fn logic(&self) -> Option<&Server> {
        self.logic.as_ref()
    }

    pub(super) const fn is_running(&self) -> bool {
        self.logic.is_some()
    }

    pub(super) const fn is_stalled(&self) -> bool {
        self.stalls > 0
    }

    pub(super) const fn is_awake(&self) -> bool {
        self.is_running() && !self.is_stalled()
    }

    pub(super) const fn is_stopping(&self) -> bool {
        self.is_stopping
    }

    pub(super) const fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    pub(super) const fn set_enabled(&mut self, is_enabled: bool) {
        self.is_enabled = is_enabled;
    }

    pub(super) const fn local(&self, now: Micros) -> Micros {
        self.clock.read(now)
    }

    /// How far the server's timestamps can be ahead, because a clock has jumped.
    pub(super) fn lead(&self, now: Micros) -> Micros {
        self.jumped + self.stamped_until.since(now)
    }

    pub(super) const fn disk(&self) -> &SimulatedDisk {
        &self.disk
    }

    pub(super) const fn disk_mut(&mut self) -> &mut SimulatedDisk {
        &mut self.disk
    }

    pub(super) const fn has_slow_disk(&self) -> bool {
        self.disk_delay.0 > 0
    }

    pub(super) const fn set_disk_delay(&mut self, delay: Micros) {
        self.disk_delay = delay;
    }

    pub(super) fn status(&self) -> Option<GroupStatus> {
        self.logic()?.consensus().status(GROUP)
    }

    /// Returns the servers of the cluster: the members of the directory, or of the only group.
    pub(super) fn cluster_members(&self) -> Option<&Members> {
        let consensus = self.logic()?.consensus();
        consensus
            .members(GroupId::DIRECTORY)
            .or_else(|| consensus.members(GROUP))
    }

    /// Returns whether the server reports that a membership change is in progress.
    pub(super) fn is_changing_members(&self) -> bool {
        let cluster = self.logic().and_then(|logic| logic.stats().cluster);
        cluster.is_some_and(|cluster| cluster.changing)
    }

    /// Returns whether the server holds the lease, by its own clock.
    pub(super) fn holds_lease(&self, now: Micros) -> bool {
        self.logic()
            .is_some_and(|logic| logic.consensus().holds_lease(GROUP, self.local(now)))
    }

    /// Returns the response to the operator's last request, and forgets it.
    pub(super) fn take_response(&mut self) -> Bytes {
        std::mem::take(&mut self.response)
    }

    /// Returns whether an entry of a new term was stored since the last call.
    pub(super) const fn take_began_term(&mut self) -> bool {
        std::mem::replace(&mut self.began_term, false)
    }

    /// Starts a process from the contents of the disk. Until it has session time, it accepts
    /// timestamps that are ahead by the greatest [`Self::lead`] of all servers.
    pub(super) fn boot(&mut self, env: &mut Environment, lead: Micros) -> Result<(), Violation> {
        let (plan, now) = (&env.config.plan, self.local(env.now()));
        let mut consensus = RaftConfig {
            tick: plan.tick(),
            durability: plan.cluster.durability.into(),
            log_bytes_kept_max: plan.cluster.log_bytes_kept,
            ..RaftConfig::new(self.replica)
        };
        if self.is_upgraded {
            let min = PeerVersions::OURS.max;
            consensus.versions = PeerVersions { min, max: min + 1 };
        }
        ensure!(
            self.format <= self.program.newest_format(),
            SaneStore,
            "server {} cannot go back from {}",
            self.host.0,
            self.format
        );
        let groups = self.disk.open();
        // The disk may have stored more than it had acknowledged before the crash.
        for group in groups.iter().filter(|group| group.group == GROUP) {
            env.log.stored(self.replica, &group.entries);
        }
        let wall_offset = self.wall(env.now()) - now;
        let logic = env.system.server(ServerBoot {
            format: self.format,
            program: self.program,
            consensus,
            groups,
            wall_offset,
            now,
        });
        self.logic = Some(logic.map_err(|error| {
            Violation::new(
                Invariant::Sanity,
                format!("server {} cannot start: {error}", self.host.0),
            )
        })?);
        self.generation += 1;
        self.stamped_until = env.now() + lead;
        self.jumped = Micros::ZERO;
        self.is_enabled = true;
        env.transport.restart(&mut env.scheduler, self.host);
        Ok(())
    }

    /// Adds the counters of the process to the report. Each process must be counted once.
    pub(super) fn report_counters(&self, report: &mut RunReport) {
        let counters = self
            .logic()
            .map(|logic| logic.stats().counters)
            .unwrap_or_default();
        (0..counters.snapshots_reconciled).for_each(|_| report.count(RECONCILED));
        (0..counters.replica_mismatches).for_each(|_| report.count(MISMATCHES));
    }

    /// Ends the process and its connections. The disk is not affected.
    pub(super) fn kill(&mut self, env: &mut Environment) {
        self.report_counters(&mut env.report);
        // A process that has finished its graceful stop is restarted by the next maintenance step.
        self.is_stopping &= self.logic.take().is_some_and(|logic| logic.is_finished());
        self.is_syncing = false;
        self.stalls = 0;
        self.inbox.clear();
        self.read_floor = None;
        self.deadline = None;
        self.crash_point = None;
        self.has_dropped_output = false;
        env.scheduler.set_timer(self.host, None);
        env.transport.crash(&mut env.scheduler, self.host);
    }

    /// Replaces the disk with one that holds these groups, and the replica with a new incarnation.
    pub(super) fn recreate(&mut self, groups: Vec<StoredGroup>, incarnation: u32) {
        self.replica = ReplicaId::new(ServerId(self.host.0), incarnation);
        self.format = Format::of_all(groups.iter().flat_map(StoredGroup::messages))
            .map_or(Format::NEWEST, Format::continued);
        self.disk = SimulatedDisk::new(groups);
    }

    /// Switches the version of the peer protocol that the next process supports.
    pub(super) const fn toggle_upgrade(&mut self) {
        self.is_upgraded = !self.is_upgraded;
    }

    /// Sets the release of the next process.
    pub(super) const fn install(&mut self, program: Program) {
        self.program = program;
    }

    pub(super) fn begin_stop(&mut self, now: Micros) {
        if let Some(logic) = &mut self.logic {
            logic.begin_stop(self.clock.read(now));
            self.is_stopping = true;
        }
    }

    pub(super) const fn stall(&mut self) {
        self.stalls += 1;
    }

    /// Ends up to `count` stalls. After the last one, the server handles its queued inputs.
    pub(super) fn resume(&mut self, env: &mut Environment, count: u32) {
        self.stalls = self.stalls.saturating_sub(count);
        for input in std::mem::take(&mut self.inbox) {
            self.handle(env, input);
        }
    }

    /// Passes an input to the process, or queues it during a stall.
    pub(super) fn handle(&mut self, env: &mut Environment, input: Input) {
        if self.is_stalled() {
            return self.inbox.push_back(input);
        }
        let now = env.now();
        hash_input(&mut env.report, now, self.host);
        let _span = ::tracing::error_span!("server", id = self.host.0, us = now.0).entered();
        match (&mut self.logic, input) {
            (Some(logic), Input::Peer(event)) => logic.handle_peer(self.clock.read(now), event),
            (Some(logic), Input::Player(event)) => logic.handle(self.clock.read(now), event),
            (None, _) => {}
        }
    }

    /// Carries out all outputs of the process.
    pub(super) fn drain(&mut self, env: &mut Environment) -> Result<(), Violation> {
        while let Some(logic) = &mut self.logic {
            if let Some(output) = logic.poll_output() {
                if matches!(output, Output::Close { .. }) || !self.is_silenced(env, None) {
                    env.transport.output(&mut env.scheduler, self.host, output);
                }
            } else if let Some(output) = logic.poll_peer_output() {
                self.peer_output(env, output)?;
            } else {
                break;
            }
        }
        Ok(())
    }

    pub(super) const fn timer_fired(&mut self) {
        self.deadline = None;
    }

    pub(super) fn update_timer(&mut self, scheduler: &mut Scheduler) {
        let deadline = self.logic().and_then(Logic::poll_deadline);
        if std::mem::replace(&mut self.deadline, deadline) != deadline {
            scheduler.set_timer(
                self.host,
                deadline.map(|deadline| self.clock.virtual_time_of(scheduler.now(), deadline)),
            );
        }
    }

    pub(super) fn jump_clock(&mut self, scheduler: &mut Scheduler, by: Micros) {
        self.clock.jump(scheduler.now(), by);
        self.jumped = self.jumped + by;
        self.deadline = None;
        self.update_timer(scheduler);
    }

    /// Sets the error of the wall clock that the next process starts with.
    pub(super) const fn falsify_wall_clock(&mut self, by_us: i64) {
        self.wall_fault_us = by_us;
    }

    /// Undoes the faults of the wall clock, as NTP or an operator does.
    pub(super) fn correct_wall_clock(&mut self, now: Micros) {
        self.wall_fault_us = 0;
        let wall = self.wall(now);
        if let Some(logic) = &mut self.logic {
            logic.notice_wall_clock(self.clock.read(now), wall);
        }
    }

    fn wall(&self, now: Micros) -> Micros {
        (EPOCH + now).shifted(self.wall_error_us + self.wall_fault_us)
    }

    pub(super) fn set_drift(&mut self, scheduler: &mut Scheduler, drift_ppm: i64) {
        self.clock.set_drift(scheduler.now(), drift_ppm);
        self.deadline = None;
        self.update_timer(scheduler);
    }

    /// Completes a sync of the disk. Returns the acknowledgement, if the process waits for one.
    pub(super) fn synced(
        &mut self,
        env: &mut Environment,
        generation: u32,
        write: WriteId,
    ) -> Option<Input> {
        if self.generation != generation || !self.is_running() {
            return None;
        }
        self.is_syncing = false;
        let is_on_disk = env.config.plan.is_on_disk();
        self.disk.sync_with(write, |write| {
            if is_on_disk && write.group == GROUP {
                env.log.stored(self.replica, &write.entries);
            }
        });
        self.begin_sync(env);
        (is_on_disk && !env.has_bug(InjectedBug::EarlyPublish))
            .then_some(Input::Peer(PeerEvent::Stored { write }))
    }

    /// If the server has reached its crash point, returns that point, updated to the step that was
    /// actually reached.
    pub(super) fn reached_crash_point(&mut self, env: &Environment) -> Option<CrashPoint> {
        let mut point = self.crash_point.filter(|_| env.injects_faults())?;
        let position = self.logic()?.consensus().position(point.group)?;
        if position.last_led.is_none() && !self.has_dropped_output {
            self.crash_point = None;
            return None;
        }
        let is_committed = position.applied >= point.index;
        let is_reached = is_committed || !point.is_committed;
        point.is_committed = is_committed;
        is_reached.then_some(point)
    }

    /// Returns whether the server crashes before it sends anything else to a peer, or to players.
    fn is_silenced(&mut self, env: &Environment, peer: Option<HostId>) -> bool {
        let is_silenced = self
            .reached_crash_point(env)
            .is_some_and(|point| !peer.map_or(point.sends, |peer| point.reaches(peer)));
        self.has_dropped_output |= is_silenced;
        is_silenced
    }

    fn peer_output(&mut self, env: &mut Environment, output: PeerOutput) -> Result<(), Violation> {
        let (to, lane, bytes) = match output {
            PeerOutput::Frame { server, bytes } => (server, ConnectionLane::Frame, bytes),
            PeerOutput::Bulk { server, bytes } => (server, ConnectionLane::Bulk, bytes),
            PeerOutput::Datagram { server, bytes } => (server, ConnectionLane::Datagram, bytes),
            PeerOutput::Connect { peers } => {
                env.transport
                    .set_peers(&mut env.scheduler, self.host, &peers);
                return Ok(());
            }
            PeerOutput::Respond { request, bytes } if request == READ => {
                return self.check_read(&bytes);
            }
            PeerOutput::Respond { bytes, .. } => {
                self.response = bytes;
                return Ok(());
            }
            PeerOutput::Store(write) => return self.store(env, write),
        };
        if !self.is_silenced(env, Some(HostId(to.0)))
            && let Some(bytes) = tamper(env.config.bug, bytes)
        {
            env.transport
                .send_to_peer(&mut env.scheduler, (self.host, HostId(to.0)), lane, bytes);
        }
        Ok(())
    }

    /// Asks for a backup, unless an earlier one is still pending.
    pub(super) fn begin_read(&mut self, env: &mut Environment) {
        if self.read_floor.is_none() {
            self.read_floor = Some(env.log.last());
            env.report.count("reads during overlapping leases");
            let room = RoomRef::default();
            let bytes = Request::from(GetBackupParts { from: 0, room }).encode();
            let request = READ;
            self.handle(env, Input::Peer(PeerEvent::Request { request, bytes }));
        }
    }

    fn check_read(&mut self, response: &[u8]) -> Result<(), Violation> {
        let response: serde_json::Value = serde_json::from_slice(response).unwrap_or_default();
        match (self.read_floor.take(), response["ok"]["log_index"].as_u64()) {
            (Some(LogIndex(floor)), Some(index)) if index < floor => {
                let host = self.host.0;
                let what = format!("server {host} has returned index {index} after {floor}");
                Err(Violation::new(Invariant::NoStaleRead, what))
            }
            _ => Ok(()),
        }
    }

    fn store(&mut self, env: &mut Environment, write: StoreWrite) -> Result<(), Violation> {
        self.record_format(&write)?;
        let (id, is_memory) = (write.id, write.durability == Durability::Memory);
        let position = self
            .logic()
            .and_then(|logic| logic.consensus().position(write.group));
        if position.is_some_and(|position| position.last_led.is_some()) && !self.has_dropped_output
        {
            let point = CrashPoint::choose(
                &write,
                &env.config.plan.crashes,
                env.crash_turn,
                &mut env.random.faults,
            );
            self.crash_point = if write.group == GROUP {
                point.or(self.crash_point)
            } else {
                self.crash_point.or(point)
            };
        }
        if write.group == GROUP {
            self.observe(env, &write);
        }
        let loaded = (write.lifecycle == Some(Lifecycle::Load)).then_some(write.group);
        let event = match self.disk.write(write) {
            Ok(()) => (is_memory || env.has_bug(InjectedBug::EarlyPublish))
                .then_some(PeerEvent::Stored { write: id }),
            Err(WriteError::Full) => Some(PeerEvent::StoreFailed {
                reason: WriteError::Full.to_string(),
            }),
            Err(WriteError::Invalid(what)) => {
                return Err(Violation::new(
                    Invariant::SaneStore,
                    format!("server {}: {what}", self.host.0),
                ));
            }
        };
        let loaded = loaded.map(|group| PeerEvent::Loaded {
            group,
            stored: self.disk.load(group),
        });
        if let Some(logic) = &mut self.logic {
            for event in event
                .into_iter()
                .chain(loaded.filter(|_| !self.disk.is_full()))
            {
                logic.handle_peer(self.clock.read(env.now()), event);
            }
        }
        self.begin_sync(env);
        Ok(())
    }

    /// Checks that the server's release can read what it stores.
    fn record_format(&mut self, write: &StoreWrite) -> Result<(), Violation> {
        self.format = self.format.max(write.format);
        let changes = write
            .entries
            .iter()
            .filter(|entry| entry.kind == EntryKind::Normal);
        let parts = write.snapshot.iter().flat_map(|snapshot| &snapshot.parts);
        let written = Format::of_all(parts.chain(changes.map(|entry| &entry.data)));
        ensure!(
            written.is_ok_and(|written| written <= self.format.min(self.program.newest_format())),
            SaneStore,
            "server {} has recorded {}, but stores {written:?}",
            self.host.0,
            self.format
        );
        Ok(())
    }

    /// Records a write to the checked group, and decides whether a vote is followed by a crash.
    fn observe(&mut self, env: &mut Environment, write: &StoreWrite) {
        if write.durability == Durability::Memory {
            env.log.stored(self.replica, &write.entries);
        }
        let last_term = self.disk.group(GROUP).map_or(0, GroupImage::last_term);
        self.began_term |= write.entries.iter().any(|entry| entry.term.0 > last_term);
        if self.votes_for_another(write)
            && env.random.faults.chance(env.config.plan.crashes.after_vote)
        {
            env.scheduler
                .after(Micros(1), Recovery::CrashVoter(self.host));
        }
    }

    fn votes_for_another(&self, write: &StoreWrite) -> bool {
        let before = self.disk.group(GROUP).map(GroupImage::hard_state);
        write.hard_state.zip(before).is_some_and(|(new, old)| {
            (new.term, new.vote) != (old.term, old.vote)
                && new.vote.is_some_and(|vote| vote != self.replica)
        })
    }

    fn begin_sync(&mut self, env: &mut Environment) {
        if self.is_syncing || self.disk.unsynced() == 0 {
            return;
        }
        self.is_syncing = true;
        let [min, mean] = env.config.plan.disks.sync_us;
        let duration = Micros(min)
            + env
                .random
                .disks
                .exponential(Micros(mean - min) + self.disk_delay);
        env.scheduler.after(
            duration,
            SimulatorEvent::Synced {
                host: self.host,
                generation: self.generation,
                write: self.disk.last(),
            },
        );
    }
}

/// Applies an injected bug to a message for a peer. Returns `None` if the message is lost.
fn tamper(bug: Option<InjectedBug>, bytes: Bytes) -> Option<Bytes> {
    // The envelope is private to the servers, but the message is at its end.
    let is_commit = || {
        (0..bytes.len().min(64)).any(|start| {
            replica::decode::<TransactionMessage>(&bytes[start..])
                .is_ok_and(|message| message.body == MessageBody::Resolve { is_committed: true })
        })
    };
    match bug {
        Some(InjectedBug::LostOutcome) if is_commit() => None,
        Some(InjectedBug::FlippedOutcome) if is_commit() => {
            Some([&bytes[..bytes.len() - 1], &[0]].concat().into())
        }
        _ => Some(bytes),
    }
}
