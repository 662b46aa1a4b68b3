//! The nemesis: injects the faults of the plan, and ends them.

use synced_protocol::time::Micros;

use super::Simulation;
use crate::{
    bug::InjectedBug,
    checker::Violation,
    event::{HostId, PLAYERS_FROM, Recovery, SimulatorEvent},
    network::ppm,
    plan::{FaultKind, FaultTarget, FaultTiming},
    system::SystemUnderTest,
};

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn schedule_faults(&mut self) {
        for fault in 0..self.plan.faults.len() {
            match &self.plan.faults[fault].timing {
                FaultTiming::Every(_) | FaultTiming::Each(_) => self.schedule_next_fault(fault),
                FaultTiming::At(times) => {
                    for at in times.clone() {
                        self.scheduler
                            .schedule(at, SimulatorEvent::StartFault { fault });
                    }
                }
            }
        }
    }

    fn schedule_next_fault(&mut self, fault: usize) {
        let wait = match self.plan.faults[fault].timing {
            FaultTiming::Every(mean) => self.random.faults.exponential(mean),
            FaultTiming::Each(interval) => interval,
            FaultTiming::At(_) => return,
        };
        let at = self.now + wait;
        if at < self.end {
            self.scheduler
                .schedule(at, SimulatorEvent::StartFault { fault });
        }
    }

    pub(super) fn start_fault(&mut self, fault: usize) -> Result<(), Violation> {
        self.inject(fault)?;
        self.update_electable();
        Ok(())
    }

    fn inject(&mut self, index: usize) -> Result<(), Violation> {
        self.schedule_next_fault(index);
        if self.now >= self.end {
            return Ok(());
        }
        let fault = self.plan.faults[index].clone();
        let duration = Micros(self.random.faults.between(fault.duration_us));
        let until = self.now + duration;
        self.report.count(fault.kind.name());
        self.report.mix_into_hash(index as u64 ^ until.0 << 8);
        match fault.kind {
            FaultKind::Loss(more) => {
                let more = ppm(more);
                self.network.conditions.loss_ppm += more;
                self.schedule_recovery(until, Recovery::Loss(more));
            }
            FaultKind::Delay(more) => {
                self.network.conditions.delay_mean = self.network.conditions.delay_mean + more;
                self.schedule_recovery(until, Recovery::Delay(more));
            }
            FaultKind::Transfer => return self.transfer(),
            FaultKind::Grow(servers) => {
                self.wanted = (1..=servers).collect();
                self.start_added_servers()?;
                self.schedule_recovery(until, Recovery::Shrink);
            }
            FaultKind::RollingRestart => {
                self.schedule_recovery(self.now, Recovery::RollingRestart(1))
            }
            FaultKind::PlayerDisconnect => return self.disconnect_player(),
            FaultKind::PlayerCrash => {
                let slot = self.random.faults.below(u64::from(self.plan.players.count));
                self.crash_player(HostId(PLAYERS_FROM + slot as u16));
            }
            _ => {
                if let Some(host) = self.pick_target(fault.target) {
                    return self.inject_at(host, &fault.kind, until);
                }
            }
        }
        Ok(())
    }

    fn pick_target(&mut self, target: FaultTarget) -> Option<HostId> {
        let leader = match target {
            FaultTarget::Any => None,
            FaultTarget::Leader => self.leader(),
        };
        if leader.is_some() {
            return leader;
        }
        let alive = self.servers.iter().filter(|server| server.logic.is_some());
        let alive: Vec<HostId> = alive.map(|server| server.host).collect();
        self.random.faults.choose(&alive).copied()
    }

    fn inject_at(
        &mut self,
        host: HostId,
        kind: &FaultKind,
        until: Micros,
    ) -> Result<(), Violation> {
        match *kind {
            FaultKind::Crash(loss) => self.crash(host, loss, until),
            FaultKind::Stall => {
                self.note_leader_fault(host);
                self.servers[host.index() - 1].stalls += 1;
                let (scheduler, now) = (&mut self.scheduler, self.now);
                self.network.pause_host(scheduler, now, host, until);
                self.schedule_recovery(until, Recovery::Resume(host));
            }
            FaultKind::Partition(shape) => self.partition(host, shape, until),
            FaultKind::Clog => {
                let hosts = self.hosts();
                if let Some(other) = self.random.faults.choose(&hosts).copied() {
                    self.network.clog((host, other), until);
                    self.schedule_recovery(until, Recovery::Unclog);
                }
            }
            FaultKind::ClockJump(max) => {
                let by = Micros(self.random.faults.between([max.0 / 2, max.0]));
                let now = self.now;
                let server = &mut self.servers[host.index() - 1];
                server.clock.jump(now, by);
                server.jumped = server.jumped + by;
                self.reset_deadline(host);
            }
            FaultKind::ClockDrift(max) => {
                let max = u64::from(max);
                let drift = self.random.faults.between([0, 2 * max]) as i64 - max as i64;
                self.set_drift(host, drift);
                self.schedule_recovery(until, Recovery::Drift(host));
            }

            FaultKind::DiskFull => {
                self.servers[host.index() - 1].disk.fill();
                self.schedule_recovery(until, Recovery::Restart(host));
            }
            FaultKind::DiskSlow(more) => {
                self.servers[host.index() - 1].disk_delay = more;
                self.schedule_recovery(until, Recovery::DiskSlow(host));
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn schedule_recovery(&mut self, at: Micros, recovery: Recovery) {
        self.scheduler
            .schedule(at, SimulatorEvent::Recover(recovery));
    }

    pub(super) fn recover(&mut self, recovery: Recovery) -> Result<(), Violation> {
        self.apply_recovery(recovery)?;
        self.update_electable();
        Ok(())
    }

    fn apply_recovery(&mut self, recovery: Recovery) -> Result<(), Violation> {
        match recovery {
            Recovery::Restart(host) => return self.restart(host),
            Recovery::CrashVoter(host) => self.crash_voter(host),
            Recovery::Resume(host) => {
                if self.servers[host.index() - 1].stalls > 0 {
                    return self.resume(host);
                }
            }
            Recovery::RollingRestart(next) => self.rolling_restart(next)?,
            Recovery::Unclog => {}
            // The end of all faults has already undone the following.
            _ if self.is_converging => {}
            Recovery::Unblock(paths) => {
                self.unblock(&paths);
                if self.bug == Some(InjectedBug::StaleRead) {
                    self.reset_drifts();
                }
            }
            Recovery::Flap {
                paths,
                is_blocked,
                left,
                period,
            } => self.flap(paths, is_blocked, left, period),
            Recovery::Loss(less) => self.network.conditions.loss_ppm -= less,
            Recovery::Delay(less) => {
                self.network.conditions.delay_mean = self.network.conditions.delay_mean - less;
            }
            Recovery::Drift(host) => self.set_drift(host, 0),
            Recovery::DiskSlow(host) => self.servers[host.index() - 1].disk_delay = Micros::ZERO,
            Recovery::Shrink => self.wanted = (1..=self.plan.cluster.servers).collect(),
        }
        Ok(())
    }

    pub(super) fn set_drift(&mut self, host: HostId, drift_ppm: i64) {
        let now = self.now;
        self.servers[host.index() - 1]
            .clock
            .set_drift(now, drift_ppm);
        self.reset_deadline(host);
    }

    fn reset_drifts(&mut self) {
        for host in self.hosts() {
            self.set_drift(host, 0);
        }
    }
}
