//! Checks the invariants of all servers and players of a run over QUIC.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use synced_consensus::{GroupStatus, RaftRole};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId},
    store::{Members, StoreWrite, StoredGroup},
};
use synced_testbed::{SimulatedDisk, WriteError};

use crate::{
    checker::{CommittedLog, Invariant, Leaders, Observations, Violation},
    system::{GROUP, Observation, WorldOracle},
};

/// The checker, shared by all servers and players.
#[derive(Debug, Clone)]
pub struct SharedChecker(Arc<Mutex<CheckerState>>);

/// The state of the checker.
#[derive(Debug)]
pub struct CheckerState {
    /// The committed log.
    committed_log: CommittedLog,
    /// The observations of the players.
    observations: Observations,
    /// The servers' disks.
    disks: BTreeMap<u16, SimulatedDisk>,
    /// The last applied index of each running server.
    applied: BTreeMap<u16, LogIndex>,
    /// The state of each player.
    players: BTreeMap<u64, PlayerView>,
    /// The last server that held a lease.
    serving: Option<u16>,
    /// Whether players act.
    is_playing: bool,
    leaders: Leaders,
    /// The first violation.
    violation: Option<Violation>,
}

/// The state of a player.
#[derive(Debug, Clone, Copy, Default)]
pub struct PlayerView {
    /// The log index and the digest of the player's world, or `None` before the join.
    pub view: Option<(LogIndex, u64)>,
    /// The number of unresolved proposals.
    pub pending: usize,
}

/// The state of a server after an input.
#[derive(Debug)]
pub struct ServerView {
    /// The server.
    pub host: u16,
    /// The last applied index.
    pub applied: LogIndex,
    /// Whether the server holds the lease.
    pub serves: bool,
    /// The server's Raft status.
    pub status: Option<GroupStatus>,
}

impl SharedChecker {
    /// Creates the checker of a new cluster. Each member starts with `group` on its disk.
    #[must_use]
    pub fn new(members: &Members, group: &StoredGroup) -> Self {
        let servers = members.voters.iter().map(|voter| voter.server().0);
        Self(Arc::new(Mutex::new(CheckerState {
            committed_log: CommittedLog::new(WorldOracle::default(), members.clone()),
            observations: Observations::default(),
            disks: servers
                .map(|server| (server, SimulatedDisk::new(vec![group.clone()])))
                .collect(),
            applied: BTreeMap::new(),
            players: BTreeMap::new(),
            serving: None,
            is_playing: true,
            leaders: Leaders::default(),
            violation: None,
        })))
    }

    /// Locks the state.
    pub fn lock(&self) -> MutexGuard<'_, CheckerState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CheckerState {
    pub(super) const fn last_applied(&self) -> LogIndex {
        self.committed_log.last()
    }

    pub(super) const fn resolved(&self) -> u64 {
        self.observations.resolved()
    }

    pub(super) const fn observations_mut(&mut self) -> &mut Observations {
        &mut self.observations
    }

    pub(super) fn violation(&self) -> Option<Violation> {
        self.violation.clone()
    }

    pub(super) const fn leader(&self) -> Option<u16> {
        self.serving
    }

    pub(super) const fn is_playing(&self) -> bool {
        self.is_playing
    }

    pub(super) const fn stop_playing(&mut self) {
        self.is_playing = false;
    }

    pub(super) fn server_killed(&mut self, host: u16) {
        self.serving = None;
        self.applied.remove(&host);
    }

    /// Returns the contents of the disk of a server that starts.
    pub(super) fn open_disk(&mut self, host: u16) -> Vec<StoredGroup> {
        self.applied.remove(&host);
        let groups = self
            .disks
            .get_mut(&host)
            .map(SimulatedDisk::open)
            .unwrap_or_default();
        for group in groups.iter().filter(|group| group.group == GROUP) {
            self.committed_log.stored(replica(host), &group.entries);
        }
        groups
    }

    pub(super) fn check_final(&mut self) {
        self.note(self.observations.check_final(&self.committed_log));
    }

    /// Keeps the first violation.
    pub fn note(&mut self, checked: Result<(), Violation>) {
        if let (None, Err(violation)) = (&self.violation, checked) {
            self.violation = Some(violation);
        }
    }

    /// Writes to a server's disk.
    ///
    /// # Errors
    /// Returns the disk's error as text.
    pub fn write(&mut self, host: u16, write: StoreWrite) -> Result<(), String> {
        if write.group == GROUP {
            self.committed_log.stored(replica(host), &write.entries);
        }
        let disk = self.disks.get_mut(&host).ok_or("no disk")?;
        disk.write(write).map_err(|error| {
            if let WriteError::Invalid(what) = &error {
                let what = format!("server {host}: {what}");
                self.note(Err(Violation::new(Invariant::SaneStore, what)));
            }
            error.to_string()
        })
    }

    /// Checks a server after an input. `digest` returns the digest of the server's state.
    pub fn check_server(&mut self, server: &ServerView, digest: impl FnOnce() -> u64) {
        let checked = self.check(server, digest);
        self.note(checked);
    }

    fn check(
        &mut self,
        server: &ServerView,
        digest: impl FnOnce() -> u64,
    ) -> Result<(), Violation> {
        let (host, applied) = (server.host, server.applied);
        if let Some(status) = &server.status
            && status.role == RaftRole::Leader
        {
            self.leaders.check(status.term, replica(host))?;
        }
        if server.serves {
            self.serving = Some(host);
        }
        let before = self.applied.insert(host, applied).unwrap_or_default();
        if applied == before {
            return Ok(());
        }
        self.check_entries(host, before, applied)?;
        self.committed_log.check_state(applied, digest())
    }

    /// Compares the newly applied entries of a server with the committed log.
    fn check_entries(
        &mut self,
        host: u16,
        before: LogIndex,
        applied: LogIndex,
    ) -> Result<(), Violation> {
        let Some(image) = self.disks.get(&host).and_then(|disk| disk.group(GROUP)) else {
            return Ok(());
        };
        let from = image.first_known().max(before.next());
        for index in (from.0..=applied.0).map(LogIndex) {
            let Some(entry) = image.entry(index) else {
                let what = format!("server {host} applied {index}, which it never stored");
                return Err(Violation::new(Invariant::SaneStore, what));
            };
            self.committed_log.commit(entry)?;
        }
        Ok(())
    }

    /// Checks an observation of a player.
    pub fn observe(&mut self, player: u64, observation: Observation) {
        let checked = self
            .observations
            .observe(&self.committed_log, player, observation);
        self.note(checked);
    }

    /// Checks the state of a player.
    pub fn check_player(&mut self, number: u64, player: PlayerView) {
        self.players.insert(number, player);
        if let Some(view) = player.view {
            self.note(self.committed_log.check_view(number, view));
        }
    }

    /// Describes a server or player that has not converged yet, or returns `None` if all have.
    #[must_use]
    pub fn not_converged(&self) -> Option<String> {
        let last = self.committed_log.last();
        let late = self.applied.iter().find(|(_, applied)| **applied < last);
        if let Some((host, applied)) = late {
            return Some(format!("server {host} is at {applied}, others at {last}"));
        }
        let digest = self.committed_log.view(last);
        let is_late =
            |player: &PlayerView| player.pending > 0 || player.view.map(|(_, seen)| seen) != digest;
        let (number, player) = self.players.iter().find(|(_, player)| is_late(player))?;
        Some(format!(
            "player {number} is at {player:?}, but the last index is {last}"
        ))
    }
}

/// Returns the replica of a server. The incarnation is always 0, because these runs lose no disks.
#[must_use]
pub const fn replica(host: u16) -> ReplicaId {
    ReplicaId::new(ServerId(host), 0)
}
