//! What the operator can do to a simulated cluster.

use serde_json::Value;
use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId},
    store::{Members, RaftEntry},
    time::Micros,
};
use synced_server_core::{
    backup::{Servers, ServiceBackup},
    can_stop, read_snapshot,
    recovery::{NewReplicas, PartialTransaction, Recovery, Remains, RoomReport},
    requests::{GetStatus, Request},
};
use synced_testbed::{HostId, PLAYERS_FROM, initial_members};

use crate::{
    checker::{Audit, Invariant, Recovered, Violation, ensure},
    simulation::{
        cluster::Cluster, environment::Environment, event, operator::Operator, players::Players,
        server::SimulatedServer,
    },
    system::Program,
};

/// How long the servers stay down. The players receive all earlier messages meanwhile.
pub(super) const DOWNTIME: Micros = Micros::from_millis(300);

/// The parts of a run that a procedure works with.
pub(in crate::simulation) struct Stage<'a> {
    env: &'a mut Environment,
    cluster: &'a mut Cluster,
    players: &'a mut Players,
    operator: &'a mut Operator,
    /// The first violation during a request.
    checked: Result<(), Violation>,
}

impl Servers for Stage<'_> {
    fn ids(&self) -> Vec<ServerId> {
        self.hosts().iter().map(|host| ServerId(host.0)).collect()
    }

    fn exchange(&mut self, ServerId(id): ServerId, request: &Request) -> Option<Value> {
        if !self.cluster.server(HostId(id)).is_awake() || self.checked.is_err() {
            return None;
        }
        let response = self
            .operator
            .ask(self.env, self.cluster, HostId(id), request);
        serde_json::from_slice(
            &response
                .map_err(|violation| self.checked = Err(violation))
                .ok()?,
        )
        .ok()
    }
}

impl<'a> Stage<'a> {
    pub(in crate::simulation) const fn new(
        env: &'a mut Environment,
        cluster: &'a mut Cluster,
        players: &'a mut Players,
        operator: &'a mut Operator,
    ) -> Self {
        Self {
            env,
            cluster,
            players,
            operator,
            checked: Ok(()),
        }
    }

    pub(super) const fn env(&mut self) -> &mut Environment {
        self.env
    }

    pub(super) fn finish(self) -> Result<(), Violation> {
        self.checked
    }

    fn hosts(&self) -> Vec<HostId> {
        self.cluster.hosts(SimulatedServer::is_enabled)
    }

    pub(super) fn halt(&mut self) {
        self.cluster.halt(self.env);
    }

    pub(super) fn crash_players(&mut self) {
        for index in 0..self.env.config.plan.players.count {
            self.players.crash(self.env, HostId(PLAYERS_FROM + index));
        }
    }

    fn wipe(&mut self, host: HostId) {
        self.cluster.kill(self.env, host);
        self.cluster.recreate(self.env, host);
        self.env
            .scheduler
            .after(DOWNTIME, event::Recovery::Restart(host));
    }

    /// Relies on the servers' status alone, as an operator does.
    pub(super) fn replace_disk(&mut self) {
        let ids = self.ids();
        let statuses: Vec<_> = ids
            .iter()
            .filter_map(|id| self.ask(*id, GetStatus {}).ok())
            .collect();
        let server = ids[self.env.random.faults.index(ids.len())];
        if can_stop(server, &statuses).is_ok() {
            self.wipe(HostId(server.0));
            self.env.report.count("replaced disks");
        }
    }

    /// Destroys most disks of a room, if that leaves the directory its majority and each room a
    /// copy. Returns whether it did.
    pub(super) fn lose_room(&mut self) -> bool {
        let Some((_, room)) = self.env.rooms.choose(&mut self.env.random.faults) else {
            return false;
        };
        let mut lost = self.env.rooms.hosts(room);
        while lost.len() > usize::from(self.env.config.plan.cluster.servers / 2) {
            lost.swap_remove(self.env.random.faults.index(lost.len()));
        }
        let is_left = |voter: ReplicaId| {
            let host = HostId(voter.server().0);
            !lost.contains(&host) && self.cluster.server(host).replica() == voter
        };
        let keeps_majority = |host: &HostId| {
            let consensus = self
                .cluster
                .server(*host)
                .logic()
                .map(|logic| logic.consensus());
            [GroupId::DEFAULT_ROOM, GroupId::DIRECTORY]
                .into_iter()
                .all(|group| {
                    consensus
                        .and_then(|consensus| consensus.members(group))
                        .is_some_and(|members| members.has_majority(is_left))
                })
        };
        let keeps_copy = |(_, members): (_, &Members)| members.voters.iter().copied().any(is_left);
        let is_possible =
            self.hosts().iter().all(keeps_majority) && self.env.rooms.groups().all(keeps_copy);
        if is_possible {
            lost.into_iter().for_each(|host| self.wipe(host));
        }
        is_possible
    }

    pub(super) fn begin_stop(&mut self, ServerId(id): ServerId) -> Result<(), Violation> {
        self.cluster
            .server_mut(HostId(id))
            .begin_stop(self.env.now());
        self.cluster.drain(self.env, HostId(id))
    }

    pub(super) fn replace_program(&mut self, ServerId(id): ServerId, program: Program) {
        self.cluster.kill(self.env, HostId(id));
        let server = self.cluster.server_mut(HostId(id));
        server.disk_mut().sync_all();
        server.install(program);
        self.env.report.count(match program {
            Program::Baseline => "servers taken back",
            Program::Current => "servers upgraded",
        });
        self.env
            .scheduler
            .after(DOWNTIME, event::Recovery::Restart(HostId(id)));
    }

    pub(super) fn release(&mut self) -> Result<(), Violation> {
        self.env.system.is_updated ^= true;
        self.env.report.count(if self.env.system.is_updated {
            "releases"
        } else {
            "rollbacks"
        });
        self.cluster.start_all(self.env)
    }

    pub(super) fn recover(&mut self, is_intact: bool) -> Result<(), Violation> {
        let mut disks = Vec::new();
        for host in self.hosts() {
            let server = self.cluster.server_mut(host);
            if !is_intact {
                let kept = self.env.random.disks.index(server.disk().unsynced() + 1);
                server.disk_mut().crash(kept);
            }
            disks.push((server.replica(), server.disk().salvage()));
        }
        let remains: Vec<_> = disks
            .iter()
            .map(|(replica, groups)| Remains {
                replica: *replica,
                is_intact,
                groups,
            })
            .collect();
        let new = self.new_replicas();
        let recovery = Recovery::of(&remains, &new).map_err(failed)?;
        let partial = recovery.partial();
        ensure!(
            partial.is_empty(),
            Conservation,
            "no disk is lost, but {partial:?} remain"
        );
        self.rewind(recovery.rooms(), partial)?;
        self.env.report.count("cluster recoveries");
        self.install(&recovery, &new)
    }

    /// Checks the reports against the disks and the audit, which then continues from them.
    pub(super) fn rewind(
        &mut self,
        reports: &[RoomReport],
        partial: &[PartialTransaction],
    ) -> Result<(), Violation> {
        let (mut audit, mut rooms) = (self.env.rooms.audit().clone(), Vec::new());
        for report in reports {
            let Some(code) = report.name.0 else { continue };
            let is_stored = |entry: &RaftEntry, _| {
                let mut images = self
                    .cluster
                    .servers()
                    .iter()
                    .filter_map(|server| server.disk().group(report.group));
                images.any(|image| {
                    entry.index <= image.snapshot().index || image.entry(entry.index) == Some(entry)
                })
            };
            let source = report.source.and_then(|server| {
                self.cluster
                    .server(HostId(server.0))
                    .disk()
                    .load(report.group)
                    .ok()
            });
            rooms.push(Recovered {
                code,
                report,
                entries: source.map(|stored| stored.entries).unwrap_or_default(),
                available: audit.last_change(code, is_stored),
            });
            for (name, has_happened) in [
                (
                    "recovered rooms that lost commits",
                    report.kept < audit.last_change(code, |_, _| true),
                ),
                ("recovered rooms with undone entries", report.undone > 0),
                (
                    "recovered rooms with completed parts",
                    !report.completed.is_empty(),
                ),
            ] {
                if has_happened {
                    self.env.report.count(name);
                }
            }
        }
        audit.rewind(self.env.now(), &rooms, partial)?;
        self.env.rooms.rewind(audit, reports);
        Ok(())
    }

    /// Checks that a backup has everything in the audit from its `start`, and nothing after its
    /// cut. Returns the audit of a service that is restored from it.
    pub(super) fn check_backup(
        &mut self,
        backup: &ServiceBackup,
        start: &Audit,
    ) -> Result<Audit, Violation> {
        let restored = Recovery::of_backup(backup, &NewReplicas::standalone()).map_err(failed)?;
        let (mut audit, mut rooms) = (self.env.rooms.audit().clone(), Vec::new());
        for report in restored.rooms() {
            let Some(code) = report.name.0 else { continue };
            let late = audit.last_change(code, |raft, hlc| {
                raft.index <= report.kept && hlc.physical() > backup.service.time
            });
            ensure!(
                late.0 == 0,
                CauseFirst,
                "the backup has {late} of room {code}, from after its cut"
            );
            rooms.push(Recovered {
                code,
                report,
                entries: Vec::new(),
                available: start.last_change(code, |_, _| true),
            });
        }
        audit.rewind(self.env.now(), &rooms, &[])?;
        self.env.report.count("backups");
        if rooms.iter().any(|room| !room.report.completed.is_empty()) {
            self.env.report.count("backups with open transactions");
        }
        Ok(audit)
    }

    pub(super) fn restore(
        &mut self,
        backup: &ServiceBackup,
        audit: Audit,
    ) -> Result<(), Violation> {
        let new = self.new_replicas();
        let restored = Recovery::of_backup(backup, &new).map_err(failed)?;
        self.crash_players();
        self.env.rooms.rewind(audit, restored.rooms());
        self.env.report.count("restores");
        self.install(&restored, &new)
    }

    fn new_replicas(&mut self) -> NewReplicas {
        let (mut members, incarnation) = (
            initial_members(self.env.config.plan.cluster.servers),
            self.cluster.next_incarnation(),
        );
        for voter in &mut members.voters {
            *voter = ReplicaId::new(voter.server(), incarnation);
        }
        NewReplicas::all(members)
    }

    fn install(&mut self, recovery: &Recovery, new: &NewReplicas) -> Result<(), Violation> {
        if let Some(start) = recovery.snapshot(GroupId::DEFAULT_ROOM) {
            self.env.log.restart(
                read_snapshot(&start.parts).map_err(failed)?,
                start.members.clone(),
            );
        }
        for replica in &new.stored {
            let server = self.cluster.server_mut(HostId(replica.server().0));
            server.recreate(recovery.held_by(replica.server()), replica.incarnation());
            self.env.rooms.adopt_new_logs(server.disk())?;
        }
        self.cluster.start_all(self.env)
    }
}

pub(super) fn failed(error: impl ToString) -> Violation {
    Violation::new(
        Invariant::Sanity,
        format!("a procedure has failed: {}", error.to_string()),
    )
}
