//! Four players in a scene with crates, each behind an emulated network.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use synced_transport::NetworkConditions;

use super::{Sharing, recording::Recording};
use crate::{
    Failure, Outcome, folder,
    game_session::game_server,
    godot::Godot,
    player::{Player, all_run},
    ports::free_udp_port,
    relay::{Relay, Traffic},
    server::SyncedServer,
};

/// The project that the players run.
const PROJECT: &str = "tests/godot/physics";
const PLAYERS: [&str; 4] = ["ann", "ben", "cid", "dot"];
/// The timeout for all crates to come to rest. A tower that was touched can sway for a minute
/// before it sleeps.
const REST_TIME_MAX: Duration = Duration::from_secs(240);

/// The players and their relays. With `MultiplayerSynchronizer`, the first player hosts and has no
/// relay.
#[derive(Debug)]
pub(super) struct CratesSession {
    sharing: Sharing,
    server: Option<SyncedServer>,
    players: Vec<Player>,
    relays: Vec<Relay>,
    folder: PathBuf,
}

/// The recordings of one phase of the game.
#[derive(Debug)]
pub(super) struct Recorded {
    /// One recording per player, in order.
    pub(super) players: Vec<Recording>,
    /// The traffic of each relay.
    pub(super) traffic: Vec<Traffic>,
    pub(super) seconds: f64,
}

impl CratesSession {
    /// Starts the players under the given network conditions. The seed determines their actions and
    /// the packet loss.
    pub(super) fn begin(sharing: Sharing, network: NetworkConditions, seed: u64) -> Outcome<Self> {
        let folder = folder::fresh(&format!("measure-physics-{}", sharing.scene()))?;
        let godot = Godot::find()?;
        let project = folder::repository().join(PROJECT);
        let starting = PLAYERS.map(|name| {
            let command = godot.headless(&project, &folder.join(name))?;
            Player::start_by(command, name, &folder)
        });
        let ready = starting.into_iter().map(|starting| starting?.ready());
        let mut session = Self {
            sharing,
            server: None,
            players: ready.collect::<Outcome<_>>()?,
            relays: Vec::new(),
            folder,
        };
        all_run(
            &mut session.players,
            &format!("open({:?})", sharing.scene()),
        )?;
        session.connect(seed)?;
        for (number, player) in session.players.iter_mut().enumerate() {
            player.run(&format!(
                "world.take_hand({number}); CratesPlayer.begin(player, world, {number}, {seed}); \
                 TickRecorder.begin(player, world, {number})"
            ))?;
        }
        session.wait_for_rest()?;
        session
            .relays
            .iter()
            .for_each(|relay| relay.set_network(network));
        Ok(session)
    }

    fn connect(&mut self, seed: u64) -> Outcome {
        match self.sharing {
            Sharing::SyncedNode => self.connect_synced(seed),
            Sharing::MultiplayerSynchronizer => self.connect_built_in(seed),
        }
    }

    fn connect_synced(&mut self, seed: u64) -> Outcome {
        let server = SyncedServer::start(&self.folder, &game_server())?;
        for player in &mut self.players {
            let relay = add_relay(&mut self.relays, server.address(), seed)?;
            player.run(&format!(
                "SyncedSession.connect_to_server({:?})",
                server.url_by(relay)
            ))?;
            player.until("SyncedSession.is_joined()")?;
        }
        self.server = Some(server);
        Ok(())
    }

    fn connect_built_in(&mut self, seed: u64) -> Outcome {
        let port = free_udp_port()?;
        let [host, guests @ ..] = &mut self.players[..] else {
            return Err(Failure::new("no host"));
        };
        host.run(&format!("world.host({port})"))?;
        for guest in guests {
            let relay = add_relay(&mut self.relays, (Ipv4Addr::LOCALHOST, port).into(), seed)?;
            guest.run(&format!("world.join({})", relay.port()))?;
        }
        let everybody = format!("world.has_peers({})", PLAYERS.len() - 1);
        self.players
            .iter_mut()
            .try_for_each(|player| player.until(&everybody))
    }

    /// Records while a phase runs. Each player's recording is kept in a file named after `name`.
    pub(super) fn record(
        &mut self,
        name: &str,
        happens: impl FnOnce(&mut Vec<Player>) -> Outcome,
    ) -> Outcome<Recorded> {
        all_run(&mut self.players, "act(\"TickRecorder\").start()")?;
        let (before, began) = (self.traffic(), Instant::now());
        happens(&mut self.players)?;
        let (after, seconds) = (self.traffic(), began.elapsed().as_secs_f64());
        let players = self.players.iter_mut().enumerate().map(|(number, player)| {
            let path = self.folder.join(format!("{name}-{number}"));
            player.run(&format!("act(\"TickRecorder\").stop({path:?})"))?;
            Recording::read(&path)
        });
        Ok(Recorded {
            players: players.collect::<Outcome<_>>()?,
            traffic: after
                .iter()
                .zip(before)
                .map(|(after, before)| after.since(before))
                .collect(),
            seconds,
        })
    }

    /// Waits until no crate moves for any player.
    pub(super) fn wait_for_rest(&mut self) -> Outcome {
        let mut players = self.players.iter_mut();
        players.try_for_each(|player| player.until_within(REST_TIME_MAX, "world.are_at_rest()"))
    }

    /// Returns every crate's transform for each player.
    pub(super) fn transforms(&mut self) -> Outcome<Vec<Vec<[f64; 12]>>> {
        let mut players = self.players.iter_mut();
        players
            .by_ref()
            .map(|player| player.get("world.transforms()"))
            .collect()
    }

    /// Ends all players. With `MultiplayerSynchronizer`, their exit status and logs are not
    /// checked.
    pub(super) fn end(self) -> Outcome {
        self.relays
            .iter()
            .for_each(|relay| relay.set_network(NetworkConditions::default()));
        let Some(server) = self.server else {
            return self.players.into_iter().try_for_each(Player::kill);
        };
        self.players.into_iter().try_for_each(Player::quit)?;
        server.stop()
    }

    fn traffic(&self) -> Vec<Traffic> {
        self.relays.iter().map(Relay::traffic).collect()
    }
}

fn add_relay(relays: &mut Vec<Relay>, to: SocketAddr, seed: u64) -> Outcome<SocketAddr> {
    let relay = Relay::start(to, NetworkConditions::default(), seed + relays.len() as u64)?;
    let address = relay.address();
    relays.push(relay);
    Ok(address)
}

/// Lets the game run for `seconds`.
pub(super) fn wait(seconds: f64) {
    thread::sleep(Duration::from_secs_f64(seconds));
}
