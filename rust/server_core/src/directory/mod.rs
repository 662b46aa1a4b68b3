//! The directory: the Raft group that lists a cluster's servers, rooms, bans and reports.
//!
//! Every server is a member, and answers lookups from its own copy. Only changes need the leader,
//! so running rooms do not depend on one. No change is acknowledged: its submitter compares the
//! directory with the state that it wants, and submits the change again if they still differ.

pub(crate) mod change;
pub(crate) mod copies;
pub(crate) mod data_rooms;
#[cfg(test)]
mod golden;
mod placement;
pub(crate) mod record;
mod ring;
pub(crate) mod state;
pub(crate) mod stored;
pub(crate) mod versions;

use std::{collections::VecDeque, fmt, mem, num::NonZeroU64};

use bytes::Bytes;
use synced_consensus::RaftEvent;
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId},
    identity::PlayerIdentity,
    internal_error,
    message::{Game, JoinKeyHash},
    replica::{self, ReplicaError},
    time::Micros,
    versions::Format,
};

use self::{
    change::{AccountKey, DirectoryChange, DirectoryEntry, DirectoryPart},
    placement::Placement,
    record::RoomRecord,
    state::{Applied, DirectoryState, Opened},
};
use crate::{
    cluster::{Cluster, config::TIME_RECORD_INTERVAL},
    config::{LOG_SNAPSHOT_PART_INTERVAL, ServerConfig},
    identity,
    timers::earliest,
};

/// The time between two rounds of placement while nothing changes.
const PLACEMENT_INTERVAL: Micros = Micros::from_millis(500);
/// The time between two rounds of placement while servers or rooms move.
const BUSY_PLACEMENT_INTERVAL: Micros = Micros::from_millis(10);
/// An entry of this age is part of catching up, and no player waits for it.
const RECENT_ENTRY_AGE: Micros = Micros::from_secs(1);
/// The number of earlier erasures whose requests may still be repeated.
const ERASURES_KEPT: usize = 64;

/// A change to this server's copy of the directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DirectoryEvent {
    /// The announcement of maintenance may have changed.
    Maintenance,
    /// Any room may be affected.
    Everything,
    Room {
        id: GroupId,
        is_recent: bool,
    },
    /// Any connected player may have been banned.
    Bans,
    /// The history of all groups must leave the disk.
    Erase,
    /// The request with this key was decided.
    Decided(JoinKeyHash, Opened),
}

/// This server's replica of the directory.
#[derive(Debug)]
pub(crate) struct Directory {
    state: DirectoryState,
    applied: LogIndex,
    /// The format of the last applied entry. A majority of the voters has recorded it.
    format: Format,
    /// Whether the log has never had a change.
    is_blank: bool,
    /// The numbers of the latest erasures, the newest first.
    erasures: VecDeque<NonZeroU64>,
    /// When session time is next stored. Present while this server leads a stored directory.
    record_time_at: Option<Micros>,
    events: Vec<DirectoryEvent>,
    /// Present while this server leads the directory of a cluster.
    leader: Option<DirectoryLeader>,
    snapshot: Option<PendingSnapshot>,
    has_failed: bool,
}

#[derive(Debug, Default)]
struct DirectoryLeader {
    placement: Placement,
    plan_at: Micros,
    /// The last entry of the previous round, which the next round must see.
    last_planned: LogIndex,
}

/// A snapshot that is encoded one part at a time.
struct PendingSnapshot {
    index: LogIndex,
    parts: Box<dyn Iterator<Item = DirectoryPart> + Send>,
    encoded: Vec<Bytes>,
    next_part_at: Micros,
}

impl fmt::Debug for PendingSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PendingSnapshot({})", self.index)
    }
}

impl Directory {
    pub(crate) fn new() -> Self {
        Self {
            state: DirectoryState::new(),
            applied: LogIndex::ZERO,
            format: Format::OLDEST_WRITTEN,
            is_blank: true,
            erasures: VecDeque::new(),
            record_time_at: None,
            events: vec![DirectoryEvent::Everything],
            leader: None,
            snapshot: None,
            has_failed: false,
        }
    }

    pub(crate) const fn state(&self) -> &DirectoryState {
        &self.state
    }

    pub(crate) const fn format(&self) -> Format {
        self.format
    }

    /// Returns the game and version that a room runs, which this server may not carry.
    pub(crate) fn game_of<'a>(
        &'a self,
        room: &'a RoomRecord,
        config: &'a ServerConfig,
        cluster: &Cluster,
    ) -> &'a Game {
        room.settings.as_ref().map_or_else(
            || self.default_game(config, cluster),
            |settings| &settings.game,
        )
    }

    /// Returns the game of the default room. In a cluster, it follows the configuration only once
    /// the servers agree, or each change of leader could update the world back and forth.
    pub(crate) fn default_game<'a>(
        &'a self,
        config: &'a ServerConfig,
        cluster: &Cluster,
    ) -> &'a Game {
        let agreed = self.state.default_game().filter(|_| cluster.is_clustered());
        agreed.unwrap_or(&config.game)
    }

    /// Whether the log cannot be applied. The server must then stop, because it would delete the
    /// rooms that are missing from its copy.
    pub(crate) const fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(crate) const fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    pub(crate) fn take_events(&mut self) -> Vec<DirectoryEvent> {
        mem::take(&mut self.events)
    }

    /// Whether servers are joining or leaving the cluster.
    pub(crate) fn is_changing_servers(&self, cluster: &Cluster) -> bool {
        let members = cluster.directory();
        !members.is_stable()
            || self
                .state
                .servers()
                .any(|(id, server)| server.is_leaving || !members.contains(id))
    }

    /// Returns the servers for a new room of `replicas` replicas. Servers that are down or drained
    /// are included only if the others are too few.
    pub(crate) fn servers_for_room(&self, replicas: u8, cluster: &Cluster) -> Vec<ReplicaId> {
        let is_leaving = |replica: &ReplicaId| {
            self.state
                .server(replica.server())
                .is_some_and(|server| server.is_leaving)
        };
        let (mut fit, unfit): (Vec<_>, Vec<_>) = cluster
            .directory()
            .latest_replicas()
            .into_iter()
            .filter(|replica| !is_leaving(replica))
            .partition(|replica| {
                cluster.is_up(replica.server()) && !cluster.is_drained(replica.server())
            });
        let missing = usize::from(replicas).saturating_sub(fit.len());
        fit.extend(unfit.into_iter().take(missing));
        fit
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([
            self.record_time_at,
            self.leader.as_ref().map(|leader| leader.plan_at),
            self.snapshot.as_ref().map(|snapshot| snapshot.next_part_at),
        ])
    }

    /// Plans the next moves, stores the time and continues a snapshot, if they are due.
    pub(crate) fn tick(&mut self, now: Micros, cluster: &mut Cluster, config: &ServerConfig) {
        self.continue_snapshot(now, cluster);
        if self.record_time_at.is_some_and(|at| at <= now) {
            self.record_time_at = Some(now + TIME_RECORD_INTERVAL);
            append(now, DirectoryChange::RecordTime, cluster);
        }
        if self
            .leader
            .as_ref()
            .is_none_or(|leader| now < leader.plan_at)
        {
            return;
        }
        let is_changing = self.is_changing_servers(cluster);
        let Some(leader) = &mut self.leader else {
            return;
        };
        if leader.last_planned <= self.applied {
            let release = (self.state.default_game() != Some(&config.game)
                && cluster.agrees_on_games())
            .then(|| DirectoryChange::SetDefaultGame(config.game.clone()));
            let moves = leader
                .placement
                .plan(now, &self.state, cluster, &config.rooms);
            for change in moves.into_iter().chain(release) {
                leader.last_planned = append(now, change, cluster).unwrap_or(leader.last_planned);
            }
        }
        let is_busy =
            is_changing || leader.last_planned > self.applied || leader.placement.is_moving_rooms();
        leader.plan_at = now
            + if is_busy {
                BUSY_PLACEMENT_INTERVAL
            } else {
                PLACEMENT_INTERVAL
            };
    }

    /// Appends the first change as this server begins to lead. Its format tells for good whether
    /// the service is new, or has players whose games know their identities.
    pub(crate) fn found(
        &self,
        now: Micros,
        key: Option<AccountKey>,
        cluster: &mut Cluster,
        config: &ServerConfig,
    ) {
        if !self.is_blank {
            return;
        }
        if cluster.is_clustered() {
            // A cluster that has begun on empty disks has no earlier release to go back to.
            _ = cluster.finalize(config.newest_format.number());
        }
        let key = key.filter(|_| cluster.format().includes(24));
        let first = key.map_or(DirectoryChange::RecordTime, DirectoryChange::Found);
        append(now, first, cluster);
    }

    /// Returns the identity of an account, or `None` until the first change has arrived.
    pub(crate) fn identity_of(&self, account: &str) -> Option<PlayerIdentity> {
        (!self.is_blank).then(|| identity::of_account(account, self.state.account_key()))
    }

    pub(crate) fn has_erased(&self, key: NonZeroU64) -> bool {
        self.erasures.contains(&key)
    }

    pub(crate) fn on_raft_event(&mut self, now: Micros, event: RaftEvent, cluster: &Cluster) {
        let result = match event {
            RaftEvent::Committed { index, data, .. } => {
                self.on_committed(now, index, &data, cluster)
            }
            RaftEvent::Restored { index, parts } => self.restore(index, &parts),
            RaftEvent::Leading { .. } => {
                self.leader = cluster.is_clustered().then(DirectoryLeader::default);
                self.record_time_at = (!cluster.is_in_memory()).then(|| now + TIME_RECORD_INTERVAL);
                Ok(())
            }
            RaftEvent::Following { .. } => {
                (self.leader, self.record_time_at) = (None, None);
                Ok(())
            }
            RaftEvent::MembersChanged(_) => {
                self.events.push(DirectoryEvent::Everything);
                self.plan_soon(now);
                Ok(())
            }
            RaftEvent::SnapshotOffered { .. } => Ok(()),
            RaftEvent::SnapshotWanted => {
                let parts = Box::new(self.state.parts());
                self.snapshot = Some(PendingSnapshot {
                    index: self.applied,
                    parts,
                    encoded: Vec::new(),
                    next_part_at: now,
                });
                Ok(())
            }
        };
        if let Err(error) = result {
            tracing::error!(
                "cannot read the directory of rooms: {error}; update the server, or restore its \
                 data"
            );
            self.has_failed = true;
        }
    }

    fn on_committed(
        &mut self,
        now: Micros,
        index: LogIndex,
        data: &[u8],
        cluster: &Cluster,
    ) -> Result<(), ReplicaError> {
        let DirectoryEntry { at, change } = replica::decode(data)?;
        (self.applied, self.is_blank) = (index, false);
        self.format = Format::of_all([data])?;
        let is_recent = cluster.session_time(now).since(at) < RECENT_ENTRY_AGE;
        let needs_plan = matches!(change, DirectoryChange::SetDamaged { .. });
        let applied = self.state.apply(at, change);
        if needs_plan || [Applied::Servers, Applied::Room(GroupId::DEFAULT_ROOM)].contains(&applied)
        {
            self.plan_soon(now);
        }
        match applied {
            Applied::Maintenance => self.events.push(DirectoryEvent::Maintenance),
            Applied::Servers | Applied::Reports | Applied::Time => {}
            Applied::Erased(key) => {
                self.erasures.truncate(ERASURES_KEPT);
                self.erasures.push_front(key);
                self.events.push(DirectoryEvent::Erase);
            }
            Applied::Bans => self.events.push(DirectoryEvent::Bans),
            Applied::Room(id) => self.events.push(DirectoryEvent::Room { id, is_recent }),
            Applied::Open(request, opened) => {
                if let Opened::Created(id) = opened {
                    self.events.push(DirectoryEvent::Room { id, is_recent });
                }
                self.events.push(DirectoryEvent::Decided(request, opened));
            }
        }
        Ok(())
    }

    fn plan_soon(&mut self, now: Micros) {
        if let Some(leader) = &mut self.leader {
            leader.plan_at = leader.plan_at.min(now);
        }
    }

    fn restore(&mut self, index: LogIndex, parts: &[Bytes]) -> Result<(), ReplicaError> {
        (self.state, self.applied, self.snapshot) = (DirectoryState::new(), index, None);
        self.is_blank &= parts.is_empty();
        for part in parts {
            self.state.restore(replica::decode(part)?);
        }
        self.events.extend([
            DirectoryEvent::Maintenance,
            DirectoryEvent::Everything,
            DirectoryEvent::Bans,
        ]);
        Ok(())
    }

    fn continue_snapshot(&mut self, now: Micros, cluster: &mut Cluster) {
        let Some(mut snapshot) = self
            .snapshot
            .take_if(|snapshot| snapshot.next_part_at <= now)
        else {
            return;
        };
        match snapshot
            .parts
            .next()
            .map(|part| replica::encode(cluster.format(), &part))
        {
            None => cluster.store_snapshot(GroupId::DIRECTORY, snapshot.index, snapshot.encoded),
            Some(Ok(part)) => {
                snapshot.encoded.push(part);
                snapshot.next_part_at = now + LOG_SNAPSHOT_PART_INTERVAL;
                self.snapshot = Some(snapshot);
            }
            Some(Err(error)) => {
                internal_error!("cannot encode a snapshot of the directory: {error}")
            }
        }
    }
}

/// Returns the change that hands a room to another version, or `None` while the servers carry
/// different versions. A server with an old configuration would otherwise take rooms back.
pub(crate) fn version_change(
    room: &RoomRecord,
    to: &Game,
    cluster: &Cluster,
) -> Option<DirectoryChange> {
    let settings = room.settings.as_ref()?;
    cluster
        .agrees_on_games()
        .then(|| DirectoryChange::SetVersion {
            room: room.id,
            from: settings.game.version.clone(),
            to: to.version.clone(),
        })
}

/// Passes a change to the directory's leader, which may be this server. Without a leader, the
/// change is dropped.
pub(crate) fn submit(now: Micros, change: DirectoryChange, cluster: &mut Cluster) {
    if cluster.directory().is_leader() {
        append(now, change, cluster);
    } else {
        cluster.send_to_directory(now, &change);
    }
}

/// Appends a change if this server leads the directory, and returns its index.
pub(crate) fn append(
    now: Micros,
    change: DirectoryChange,
    cluster: &mut Cluster,
) -> Option<LogIndex> {
    let entry = replica::encode(
        cluster.format(),
        &DirectoryEntry {
            at: cluster.stamp(now).physical(),
            change,
        },
    )
    .ok()?;
    cluster.propose(GroupId::DIRECTORY, entry).ok()
}
