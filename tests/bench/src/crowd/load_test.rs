//! Runs one load test, from the creation of the world until the players have left.

use std::{env, thread, time::Duration};

use synced_harness::{Failure, Outcome, bot::static_world::BuiltWorld, cluster::SyncedCluster};
use synced_protocol::time::Micros;
use synced_transport::{ServerAddress, clock};

use super::{
    layers::Profile,
    observations::{Abort, Observations, PLAYERS, SERVERS},
    options::LoadPlan,
    processes::PlayerProcesses,
    run::Crowd,
    timeline::Timeline,
};
use crate::{
    report::samples::Sample,
    setup::{Setup, admitting},
    usage::ClusterUsage,
};

/// The maximum age of a statistics file, with a margin.
const STATS_AGE_MAX: Duration = Duration::from_millis(1_500);

pub(super) struct LoadTest {
    plan: LoadPlan,
    crowd: Crowd,
    /// `None` if the servers were running already.
    cluster: Option<SyncedCluster>,
    timeline: Timeline,
    observed: Observations,
}

impl LoadTest {
    /// Starts a cluster for this test alone, so that earlier tests do not affect it.
    ///
    /// # Errors
    /// Fails if the cluster does not start.
    pub(super) fn local(setup: &Setup, plan: LoadPlan, players: usize) -> Outcome<Self> {
        let mut cluster = SyncedCluster::start_temporary(&admitting(players, setup.cluster()?))?;
        ClusterUsage::with_leader(&mut cluster)?;
        let url = cluster.address()?;
        Ok(Self {
            cluster: Some(cluster),
            ..Self::external(url, setup, plan, players)
        })
    }

    /// Prepares a test of servers that are running already.
    pub(super) fn external(
        url: ServerAddress,
        setup: &Setup,
        plan: LoadPlan,
        players: usize,
    ) -> Self {
        Self {
            plan,
            crowd: plan.crowd(url, setup.game(), players),
            cluster: None,
            timeline: Timeline::default(),
            observed: Observations {
                players,
                world: plan.world(),
                crowd: None,
                abort: None,
                servers_before: None,
                servers_after: None,
                server_totals: None,
                server_load: None,
            },
        }
    }

    /// Runs the test. A failure is part of the observations.
    pub(super) fn run(mut self) -> Observations {
        let abort = self.play().err();
        // If the players did not finish, the whole run counts.
        let counted = match &self.observed.crowd {
            Some(crowd) => {
                let from = Micros(crowd.counted_from_us);
                from..=from + Micros((1e6 * crowd.span_s) as u64)
            }
            None => Micros::ZERO..=clock::unix_now(),
        };
        Observations {
            abort,
            servers_after: self.timeline.at(*counted.end()).cloned(),
            server_totals: self.cluster.as_ref().map(ClusterUsage::read),
            server_load: self.timeline.load(&counted),
            ..self.observed
        }
    }

    fn play(&mut self) -> Result<(), Abort> {
        let world = self.build_world()?;
        self.observed.servers_before = self.cluster.as_ref().map(ClusterUsage::read);
        let mut processes = self.start_players()?;
        let crowd = processes.finish(|| self.watch_servers());
        self.observed.crowd = Some(crowd.map_err(|reason| Abort {
            reason,
            reached: processes.progress(),
        })?);
        if let (Some(world), None) = (world, &self.cluster) {
            world.clear(&self.crowd.server, &self.crowd.game)?;
        }
        Ok(())
    }

    /// Runs the test only for the share of each layer, because sampling distorts the other figures.
    ///
    /// # Errors
    /// Fails if the servers are not local, or if a player or `perf` fails.
    pub(super) fn profile(mut self) -> Outcome<Vec<Sample>> {
        let _world = self.build_world()?;
        let mut processes = self.start_players()?;
        let cluster = self
            .cluster
            .as_mut()
            .ok_or_else(|| Failure::new("--layers needs local servers"))?;
        let servers = cluster
            .running()
            .into_iter()
            .map(|server| Ok(cluster.process(server)?.id()));
        let groups = [
            (SERVERS, servers.collect::<Outcome<_>>()?),
            (PLAYERS, processes.until_counted()?),
        ];
        let profile = Profile::record(groups, f64::from(self.plan.seconds) / 2.0)?;
        processes.finish(|| cluster.all_run())?;
        profile.samples()
    }

    fn start_players(&self) -> Outcome<PlayerProcesses> {
        let program = env::current_exe().map_err(Failure::of("the running program"))?;
        PlayerProcesses::start(&program, &self.crowd, self.plan.processes as usize)
    }

    fn build_world(&self) -> Outcome<Option<BuiltWorld>> {
        if self.plan.world_nodes == 0 {
            return Ok(None);
        }
        let world = self
            .plan
            .world()
            .build(&self.crowd.server, &self.crowd.game)?;
        if self.cluster.is_some() {
            // The next reading must include the world's memory.
            thread::sleep(STATS_AGE_MAX);
        }
        Ok(Some(world))
    }

    fn watch_servers(&mut self) -> Outcome {
        if let Some(cluster) = &mut self.cluster {
            cluster.all_run()?;
            self.timeline.poll(cluster);
        }
        Ok(())
    }
}
