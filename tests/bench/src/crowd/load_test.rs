//! Runs one measurement, from the creation of the world to the results.

use synced_bench::crowd::Progress;
use synced_harness::{
    Outcome,
    bot::static_world::{BuiltWorld, StaticWorld},
};
use synced_protocol::{message::Game, time::Micros};
use synced_transport::{ServerAddress, clock};

use crate::{
    crowd::PlayerProcesses,
    figures::{Figures, MeasurementFailure, MemoryFigures, TrafficFigures},
    options::Options,
    servers::Servers,
    temp_folder::TempFolder,
};

/// One measurement. Each starts its own servers, so that earlier measurements do not affect it.
pub(crate) struct Measurement<'a> {
    options: &'a Options,
    players: usize,
    world: StaticWorld,
    game: Game,
    server: ServerAddress,
    /// `None` with `--url`.
    servers: Option<Servers>,
    temp_folder: TempFolder,
}

impl<'a> Measurement<'a> {
    /// Starts a local cluster, unless `--url` is given.
    ///
    /// # Errors
    /// Fails if the cluster does not start.
    pub(crate) fn prepare(options: &'a Options, players: usize) -> Outcome<Self> {
        let temp_folder = TempFolder::new()?;
        let (url, servers) = match &options.url {
            Some(url) => (url.clone(), None),
            None => {
                let servers = Servers::start(options, players, &temp_folder)?;
                (servers.url().clone(), Some(servers))
            }
        };
        Ok(Self {
            server: url,
            game: options.game(),
            world: StaticWorld {
                nodes: options.world_nodes as usize,
                properties: options.world_properties as usize,
            },
            options,
            players,
            servers,
            temp_folder,
        })
    }

    /// Runs the measurement. A failure is recorded in the results.
    pub(crate) fn take(mut self) -> Figures {
        let mut figures = Figures::new(self.players, self.world);
        let mut reached = Progress::default();
        if let Err(failure) = self.play(&mut figures, &mut reached) {
            let reason = failure.to_string();
            figures.broken = Some(MeasurementFailure { reason, reached });
        }
        self.end_servers(&mut figures);
        figures.judge(reached);
        figures
    }

    fn play(&mut self, figures: &mut Figures, reached: &mut Progress) -> Outcome {
        let world = self.build()?;
        let servers = self.servers.as_ref();
        let before = servers.and_then(|servers| servers.memory(clock::unix_now()));
        figures.memory.before = MemoryFigures::new(before, 0);
        let mut processes =
            PlayerProcesses::start(self.options, &self.server, self.players, &self.temp_folder)?;
        processes.play(|processes| {
            *reached = processes.progress();
            self.servers.as_mut().map_or(Ok(()), Servers::poll)
        })?;
        let crowd = processes.into_result()?;
        figures.memory.before = MemoryFigures::new(before, crowd.resident_before_bytes);
        figures.crowd = Some(crowd);
        world.map_or(Ok(()), |world| self.clear(world))
    }

    fn build(&mut self) -> Outcome<Option<BuiltWorld>> {
        if self.world.nodes == 0 {
            return Ok(None);
        }
        let world = self.world.build(&self.server, &self.game);
        if let Some(servers) = &mut self.servers {
            servers.refresh();
        }
        world.map(Some)
    }

    /// Removes the static world from external servers.
    fn clear(&self, world: BuiltWorld) -> Outcome {
        if self.servers.is_some() {
            return Ok(());
        }
        world.clear(&self.server, &self.game)
    }

    /// Adds the servers' results for the measured phase, or for the whole run if the players did
    /// not finish.
    fn end_servers(&mut self, figures: &mut Figures) {
        let now = clock::unix_now();
        let (from, until) = figures.crowd.as_ref().map_or((Micros::ZERO, now), |crowd| {
            let from = Micros(crowd.counted_from_us);
            (from, from + Micros((1e6 * crowd.span_s) as u64))
        });
        let servers = self.servers.as_ref();
        let rates = servers.and_then(|servers| servers.traffic(from, until));
        let held = servers.and_then(|servers| servers.memory(until));
        let of_players = figures.crowd.as_ref();
        let players_bytes = of_players.map_or(0, |crowd| crowd.resident_end_bytes);
        figures.memory.end = MemoryFigures::new(held, players_bytes);
        figures.traffic = of_players.map(|crowd| TrafficFigures {
            join_s: crowd.join_s(),
            servers: rates.map(|rates| rates.players),
            server_peers: rates.map(|rates| rates.peers),
            players: crowd.traffic.rates(crowd.span_s),
        });
        let servers = self.servers.take();
        figures.servers = servers.and_then(|servers| servers.end(from, until));
    }
}
