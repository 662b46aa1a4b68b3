//! Keeps a room's replicas equal where the log alone does not.
//!
//! One [exchange] fetches another replica's state, for three purposes: to catch up with the
//! leader's snapshot, to repair a replica that the [audit] has found to differ from the majority,
//! and to name the differences if there is no majority.

mod audit;
mod exchange;
mod sources;

use std::collections::BTreeMap;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, ServerId},
    log_throttle::LogThrottle,
    message::{Change, LogEntry},
    replica::{self, AgreementMessage, ExchangeStep, ReplicaError, WantedState},
    time::Micros,
};
use synced_world::World;

use self::{
    audit::{ReplicaAudit, Reply, Verdict},
    exchange::{Channel, Fetch, FetchError},
    sources::Sources,
};
use super::{
    io::RoomIo,
    log::{restore::RestoreError, snapshot::LogSnapshotWriter},
};
use crate::{secret::Secret, stats::ServerStats, timers::earliest};

/// The time between two steps of work.
const STEP_INTERVAL: Micros = Micros::from_millis(1);
/// The pause after a failed repair, and the time that a dispute waits for a majority.
const RETRY_INTERVAL: Micros = Micros::from_secs(1);
/// The number of entries that one step applies to a fetched world.
const ENTRIES_PER_STEP: usize = 1_024;
/// The number of differences that a line of the log names.
const LOGGED_ITEMS_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Agreement {
    audit: ReplicaAudit,
    sources: Sources,
    task: Option<Box<Task>>,
    /// The next repair or inspection, and its time.
    planned: Option<(Purpose, Micros)>,
    /// The servers of the majority, while this replica is diverged. They take turns as the source.
    majority: Vec<ServerId>,
    inspections: LogThrottle,
    step_at: Option<Micros>,
    exchanges: u32,
    reconciled: u64,
    repairs: u64,
}

/// The exchange in which this replica fetches a state, and the work that follows it.
#[derive(Debug)]
struct Task {
    purpose: Purpose,
    channel: Channel,
    phase: Phase,
}

#[derive(Debug, Clone, Copy)]
enum Purpose {
    /// Builds the snapshot that the leader has offered at this index.
    CatchUp(LogIndex),
    Repair(WantedState),
    /// Only logs the differences from this server.
    Inspect(ServerId),
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "the whole exchange is boxed")]
enum Phase {
    Fetching(Fetch),
    /// Encodes the fetched world as Raft's snapshot.
    Encoding(LogSnapshotWriter),
    /// Brings the fetched world to this replica's log index.
    Aligning(World),
}

// Events.
impl Agreement {
    pub(super) fn new(secret: Secret) -> Self {
        Self {
            audit: ReplicaAudit::default(),
            sources: Sources::new(secret),
            task: None,
            planned: None,
            majority: Vec::new(),
            inspections: LogThrottle::default(),
            step_at: None,
            exchanges: 0,
            reconciled: 0,
            repairs: 0,
        }
    }

    pub(super) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.snapshots_reconciled += self.reconciled;
        stats.counters.replica_mismatches += self.audit.mismatches();
        stats.counters.replica_repairs += self.repairs;
    }

    pub(super) const fn has_seen_mismatch(&self) -> bool {
        self.audit.mismatches() > 0
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        let task = self.task.as_ref().map(|task| task.channel.deadline());
        earliest([
            self.audit.deadline(),
            self.sources.deadline(),
            task.or(self.planned.map(|(_, at)| at)),
            self.step_at,
        ])
    }

    /// Must precede each entry that is applied to `world`.
    pub(super) fn before_commit(&mut self, hlc: HlcTimestamp, world: &World, io: &mut RoomIo<'_>) {
        let verdict = self.audit.before_commit(hlc, world, io);
        self.on_verdict(verdict, io);
    }

    /// Handles the replacement of the world by a Raft snapshot.
    pub(super) fn on_restored(&mut self, io: &RoomIo<'_>) {
        (self.task, self.planned) = (None, None);
        self.audit.restart(io);
    }

    /// Gives up a repair if no other voter remains, because nothing could confirm it.
    pub(super) fn on_members_changed(&mut self, io: &mut RoomIo<'_>) {
        let membership = io.cluster.membership();
        if io.cluster.group().is_diverged() && membership.voters().eq([membership.own_id()]) {
            tracing::error!(
                "this server's replica is the room's last one, and is used although it differed \
                 from the others. Restore a backup if the room is damaged"
            );
            (self.task, self.planned) = (None, None);
            io.cluster.set_diverged(false);
        }
    }

    /// Decides whether to reconcile with a snapshot of `bytes` bytes, or to download it.
    pub(super) fn on_offer(
        &mut self,
        from: ServerId,
        index: LogIndex,
        bytes: u64,
        world: &World,
        io: &mut RoomIo<'_>,
    ) {
        self.fail(&FetchError::Outdated, io);
        // A world that is much smaller than the snapshot lacks most of it.
        if bytes >= io.config.reconciled_bytes_min && world.bytes() as u64 >= bytes / 4 {
            self.start(Purpose::CatchUp(index), from, world, io);
        } else {
            let group = io.cluster.id();
            io.cluster
                .consensus_mut()
                .answer_offer(group, (from, index), None);
        }
    }

    pub(super) fn on_peer_up(&mut self, server: ServerId, world: &World, io: &mut RoomIo<'_>) {
        let verdict = self.audit.on_peer_up(server, world, io);
        self.on_verdict(verdict, io);
    }

    pub(super) fn on_peer_down(&mut self, server: ServerId, io: &mut RoomIo<'_>) {
        self.audit.on_peer_down(server);
        self.sources.on_peer_down(server);
        if self.task.as_ref().is_some_and(|task| {
            task.channel.peer() == server && matches!(task.phase, Phase::Fetching(_))
        }) {
            self.fail(&FetchError::Silent, io);
        }
    }

    /// Handles a message of `bytes` bytes.
    pub(super) fn on_message(
        &mut self,
        from: ServerId,
        message: AgreementMessage,
        bytes: usize,
        world: &World,
        io: &mut RoomIo<'_>,
    ) {
        match message {
            AgreementMessage::Digest {
                index,
                digest,
                asks,
            } => {
                if io.cluster.membership().contains(from) {
                    let verdict = self.audit.on_digest(from, index, digest, asks, io);
                    self.on_verdict(verdict, io);
                }
            }
            AgreementMessage::Exchange(
                number,
                step @ (ExchangeStep::Fetch(_) | ExchangeStep::Cells(_) | ExchangeStep::Next),
            ) => self.sources.on_step(from, number, &step, world, io),
            AgreementMessage::Exchange(number, step) => {
                if let Some(task) = &mut self.task
                    && task.channel.hear(io.now, from, number)
                    && let Err(error) = task.on_step(step, bytes, io)
                {
                    self.fail(&error, io);
                }
            }
        }
        self.schedule_step(io.now);
    }

    /// Does the work that is due. Returns a repaired world, which must replace `world`.
    pub(super) fn tick(&mut self, world: &World, io: &mut RoomIo<'_>) -> Option<World> {
        self.deadline().filter(|at| *at <= io.now)?;
        if self.audit.deadline().is_some_and(|at| at <= io.now) {
            let verdict = self.audit.report(world, Reply::Wanted, io);
            self.on_verdict(verdict, io);
        }
        self.start_planned(world, io);
        self.sources.work(io);
        let repaired = self.work(world, io).unwrap_or_else(|error| {
            self.fail(&error, io);
            None
        });
        self.step_at = None;
        self.schedule_step(io.now);
        repaired
    }
}

// The task.
impl Agreement {
    fn on_verdict(&mut self, verdict: Option<Verdict>, io: &mut RoomIo<'_>) {
        let Some(verdict) = verdict else {
            return;
        };
        let is_diverged = io.cluster.group().is_diverged();
        match verdict {
            Verdict::Confirmed => {
                self.planned = None;
                self.task
                    .take_if(|task| !matches!(task.purpose, Purpose::CatchUp(_)));
                if is_diverged {
                    tracing::info!("this server's replica agrees with the majority again");
                    self.repairs += 1;
                    io.cluster.set_diverged(false);
                }
            }
            Verdict::Outvoted(majority) => {
                self.majority = majority;
                let repair = Purpose::Repair(WantedState::Current);
                if is_diverged {
                    // A repair in progress withdraws this plan when it succeeds.
                    self.planned
                        .get_or_insert((repair, io.now + RETRY_INTERVAL));
                    return;
                }
                tracing::error!(
                    "this server's replica differs from the majority, and is out of service \
                     until it has been repaired. If this recurs, check the server's memory and \
                     disk, and that all servers run the same version"
                );
                io.cluster.set_diverged(true);
                self.sources.refuse_all(io);
                self.task
                    .take_if(|task| matches!(task.purpose, Purpose::Inspect(_)));
                self.planned = Some((repair, io.now));
            }
            Verdict::Disputed(server) if !is_diverged => {
                self.planned
                    .get_or_insert((Purpose::Inspect(server), io.now + RETRY_INTERVAL));
            }
            Verdict::Disputed(_) => {}
        }
    }

    fn start_planned(&mut self, world: &World, io: &mut RoomIo<'_>) {
        let Some((purpose, _)) = self
            .planned
            .take_if(|(_, at)| self.task.is_none() && *at <= io.now)
        else {
            return;
        };
        let source = match purpose {
            Purpose::Inspect(server) => self.inspections.allows(io.now).then_some(server),
            _ => self
                .majority
                .get(self.exchanges as usize % self.majority.len().max(1))
                .copied(),
        };
        if let Some(source) = source {
            self.start(purpose, source, world, io);
        }
    }

    fn start(&mut self, purpose: Purpose, source: ServerId, world: &World, io: &mut RoomIo<'_>) {
        self.exchanges = self.exchanges.wrapping_add(1);
        let channel = Channel::new(io.now, source, self.exchanges, world.bytes());
        let wanted = match purpose {
            Purpose::CatchUp(index) => WantedState::Snapshot(index),
            Purpose::Repair(wanted) => wanted,
            Purpose::Inspect(_) => WantedState::Current,
        };
        channel.send(ExchangeStep::Fetch(wanted), io);
        let phase = Phase::Fetching(Fetch::new(world.clone()));
        self.task = Some(Box::new(Task {
            purpose,
            channel,
            phase,
        }));
    }

    fn schedule_step(&mut self, now: Micros) {
        let is_busy = self.task.as_ref().is_some_and(|task| match &task.phase {
            Phase::Fetching(fetch) => fetch.is_busy(),
            Phase::Encoding(_) | Phase::Aligning(_) => true,
        });
        if is_busy || self.sources.is_busy() {
            self.step_at.get_or_insert(now + STEP_INTERVAL);
        }
    }

    fn work(&mut self, world: &World, io: &mut RoomIo<'_>) -> Result<Option<World>, FetchError> {
        let Some(task) = &mut self.task else {
            return Ok(None);
        };
        let (group, source) = (io.cluster.id(), task.channel.peer());
        if task.channel.deadline() <= io.now {
            return Err(FetchError::Silent);
        }
        match (&mut task.phase, task.purpose) {
            (Phase::Fetching(fetch), _) => fetch.work(&task.channel, io),
            (Phase::Encoding(writer), Purpose::CatchUp(index)) => {
                let parts = writer
                    .encode_next(io.cluster.format())
                    .map_err(|error| RestoreError::Part(ReplicaError::Broken(error)))?;
                if parts.is_some() {
                    tracing::debug!("reconciled with the snapshot of {source} at {index}");
                    io.cluster
                        .consensus_mut()
                        .answer_offer(group, (source, index), parts);
                    self.reconciled += 1;
                    self.task = None;
                }
            }
            (Phase::Encoding(_), _) => return Err(FetchError::Unexpected),
            (Phase::Aligning(fetched), purpose) => {
                if align(fetched, world.log_index(), io)? {
                    let fetched = std::mem::take(fetched);
                    self.task = None;
                    log_differences(world, &fetched, source);
                    if matches!(purpose, Purpose::Repair(_)) {
                        // The source may have lied, so only the next verdict ends the repair.
                        self.planned = None;
                        self.audit.restart(io);
                        let verdict = self.audit.report(&fetched, Reply::Wanted, io);
                        self.on_verdict(verdict, io);
                        return Ok(Some(fetched));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Ends the task, if there is one, and falls back on a slower way.
    fn fail(&mut self, error: &FetchError, io: &mut RoomIo<'_>) {
        let Some(task) = self.task.take() else {
            return;
        };
        let (group, source) = (io.cluster.id(), task.channel.peer());
        match task.purpose {
            Purpose::CatchUp(index) => {
                tracing::debug!("downloading the snapshot of {source} in full: {error}");
                io.cluster
                    .consensus_mut()
                    .answer_offer(group, (source, index), None);
            }
            Purpose::Repair(wanted) => {
                tracing::warn!("cannot repair the replica from {source}, and will retry: {error}");
                // A sketch does not cover all server-only state, so a patch may fail every time.
                let wanted = if matches!(error, FetchError::Invalid(_)) {
                    WantedState::Whole
                } else {
                    wanted
                };
                self.planned = Some((Purpose::Repair(wanted), io.now + RETRY_INTERVAL));
            }
            Purpose::Inspect(_) => {
                tracing::warn!("cannot find the differences from {source}: {error}")
            }
        }
    }
}

impl Task {
    fn on_step(
        &mut self,
        step: ExchangeStep,
        bytes: usize,
        io: &mut RoomIo<'_>,
    ) -> Result<(), FetchError> {
        let Phase::Fetching(fetch) = &mut self.phase else {
            return Err(FetchError::Unexpected);
        };
        if let Some((world, hlc)) = fetch.on_step(step, bytes, &self.channel, io)? {
            self.phase = match self.purpose {
                Purpose::CatchUp(_) => Phase::Encoding(LogSnapshotWriter::new(world, hlc)),
                Purpose::Repair(_) | Purpose::Inspect(_) => Phase::Aligning(world),
            };
        }
        Ok(())
    }
}

/// Applies the next committed entries up to `applied`, and returns whether `world` is at that
/// index. A world that is ahead has to wait for this replica.
fn align(world: &mut World, applied: LogIndex, io: &RoomIo<'_>) -> Result<bool, FetchError> {
    let (consensus, group, index) = (io.cluster.consensus(), io.cluster.id(), world.log_index());
    if index < applied {
        if !consensus.has_entries_after(group, index) {
            return Err(FetchError::Outdated);
        }
        let entries = consensus.entries_after(group, index).take(ENTRIES_PER_STEP);
        for (index, data) in entries.take_while(|(index, _)| *index <= applied) {
            // Every replica skips or rejects the same entries.
            match replica::decode(data) {
                // Only the room collects the parts of a backup.
                Ok(LogEntry {
                    change: Change::Restore { .. },
                    ..
                }) => return Err(FetchError::Outdated),
                Ok(entry) => _ = world.apply(index, &entry, &mut Vec::new()),
                Err(_) => {}
            }
        }
    }
    Ok(world.log_index() == applied)
}

fn log_differences(own: &World, theirs: &World, source: ServerId) {
    let (in_own, in_theirs) = (
        own.items_missing_from(theirs),
        theirs.items_missing_from(own),
    );
    let only_theirs = in_theirs.iter().map(|item| (item, theirs));
    let items: BTreeMap<_, _> = only_theirs
        .chain(in_own.iter().map(|item| (item, own)))
        .collect();
    let paths: Vec<_> = items
        .iter()
        .take(LOGGED_ITEMS_MAX)
        .map(|(item, world)| world.describe(**item))
        .collect();
    let (index, count) = (own.log_index(), items.len());
    if count > 0 {
        tracing::warn!(
            count,
            "the replica differs from that of {source} at {index} in {}",
            paths.join(", ")
        );
    } else if own.replica_digest() != theirs.replica_digest() {
        tracing::warn!(
            "the replica differs from that of {source} at {index}, but in no node or player"
        );
    }
}
