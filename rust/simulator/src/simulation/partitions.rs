//! Network partitions.

use synced_protocol::time::Micros;

use super::Simulation;
use crate::{
    bug::InjectedBug,
    event::{HostId, Recovery},
    network::ppm,
    plan::PartitionShape,
    system::SystemUnderTest,
};

/// Shortest and longest time between two changes of a flapping path, in microseconds.
const FLAP_PERIOD_US: [u64; 2] = [500, 40_000];
/// The drift of a clock that almost stands still.
const STOPPED_CLOCK_PPM: i64 = -999_000;

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn partition(&mut self, host: HostId, shape: PartitionShape, until: Micros) {
        let others: Vec<HostId> = self.hosts().into_iter().filter(|h| *h != host).collect();
        let outgoing = |host: HostId| others.iter().map(move |other| (host, *other));
        let paths: Vec<(HostId, HostId)> = match shape {
            PartitionShape::OneWay => outgoing(host).collect(),
            PartitionShape::Isolate | PartitionShape::Flapping => {
                outgoing(host).flat_map(both_ways).collect()
            }
            PartitionShape::Pair => {
                let other = self.random.faults.choose(&others);
                other
                    .into_iter()
                    .flat_map(|other| both_ways((host, *other)))
                    .collect()
            }
            PartitionShape::Alone => {
                let hosts = self.hosts();
                let to_others = |one: HostId| {
                    let others = hosts.iter().copied().filter(move |other| *other != one);
                    others.map(move |other| (one, other))
                };
                hosts.iter().copied().flat_map(to_others).collect()
            }
            PartitionShape::Halves => {
                let side: Vec<bool> = others
                    .iter()
                    .map(|_| self.random.faults.chance(0.5))
                    .collect();
                let sides = || others.iter().zip(&side);
                let here = sides()
                    .filter(|(_, is_here)| **is_here)
                    .map(|(other, _)| *other);
                let there: Vec<HostId> = sides()
                    .filter(|(_, is_here)| !**is_here)
                    .map(|(o, _)| *o)
                    .collect();
                let here = here.chain([host]);
                here.flat_map(|one| there.iter().map(move |other| (one, *other)))
                    .flat_map(both_ways)
                    .collect()
            }
        };
        if self.bug == Some(InjectedBug::StaleRead) && self.holds_lease(host) {
            self.set_drift(host, STOPPED_CLOCK_PPM);
        }
        self.note_leader_fault(host);
        for path in &paths {
            let (scheduler, now) = (&mut self.scheduler, self.now);
            self.network.block(scheduler, now, *path);
        }
        if shape == PartitionShape::Flapping {
            let period = Micros(self.random.faults.between(FLAP_PERIOD_US));
            let left = (until.since(self.now).0 / period.0) as u32;
            let flap = Recovery::Flap {
                paths,
                is_blocked: true,
                left,
                period,
            };
            self.schedule_recovery(self.now + period, flap);
        } else {
            self.schedule_recovery(until, Recovery::Unblock(paths));
        }
    }

    pub(super) fn flap(
        &mut self,
        paths: Vec<(HostId, HostId)>,
        is_blocked: bool,
        left: u32,
        period: Micros,
    ) {
        if is_blocked {
            self.unblock(&paths);
        } else if left > 0 {
            for path in &paths {
                let (scheduler, now) = (&mut self.scheduler, self.now);
                self.network.block(scheduler, now, *path);
            }
        }
        if left > 0 {
            let flap = Recovery::Flap {
                paths,
                is_blocked: !is_blocked,
                left: left - 1,
                period,
            };
            self.schedule_recovery(self.now + period, flap);
        }
    }

    pub(super) fn unblock(&mut self, paths: &[(HostId, HostId)]) {
        for path in paths {
            let (scheduler, now) = (&mut self.scheduler, self.now);
            self.network.unblock(scheduler, now, *path);
        }
        self.note_partition_healed();
    }

    /// Ends all faults of the network.
    pub(super) fn heal_network(&mut self) {
        let hosts = self.hosts();
        let slots: Vec<HostId> = self.slots.iter().map(|slot| slot.host).collect();
        let all: Vec<HostId> = hosts.into_iter().chain(slots).collect();
        for from in &all {
            for to in &all {
                let (scheduler, now) = (&mut self.scheduler, self.now);
                self.network.heal(scheduler, now, (*from, *to));
            }
        }
        let plan = &self.plan.network;
        self.network.conditions.loss_ppm = ppm(plan.loss);
        self.network.conditions.delay_mean = Micros::ZERO;
    }
}

fn both_ways((one, other): (HostId, HostId)) -> [(HostId, HostId); 2] {
    [(one, other), (other, one)]
}
