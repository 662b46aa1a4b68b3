//! Runs `rally.gd` in two Godot processes, under one set of conditions.

use std::{net::SocketAddr, path::Path, time::Duration};

use synced_harness::{
    Outcome, clock,
    conditions::Conditions,
    folder,
    game_session::game_server,
    godot::Godot,
    player::{Player, all_run},
    relay::Relay,
    server::SyncedServer,
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use super::{
    points::{self, ShownPoint},
    strikes::{self, ShownStrike},
};
use crate::{
    report::samples::{RunSettings, Sample},
    synchronizer::Replication,
};

const PROJECT: &str = "tests/godot/physics";
const JOLT: &str = "Jolt";
const GODOT_PHYSICS: &str = "Godot";
/// The cell with a dedicated server, and the loss and jitter of each of its two links.
const DEDICATED: &str = "dedicated";
const LOSS: f64 = 0.02;
const JITTER: Micros = Micros::from_millis(10);
/// The time for the clocks and playout delays to settle, in seconds.
const SETTLING_S: f64 = 2.0;
const ROUND_TIME_MAX: Duration = Duration::from_secs(60);

/// Each engine meets each frame rate, and the longest round trip.
pub(super) const CELLS: [RallyCell; 5] = [
    RallyCell::new("0ms", 0, 72, JOLT),
    RallyCell::new("80ms", 80, 90, GODOT_PHYSICS),
    RallyCell::new("150ms", 150, 90, JOLT),
    RallyCell::new("150ms-godot", 150, 72, GODOT_PHYSICS),
    RallyCell::new(DEDICATED, 150, 90, JOLT),
];

#[derive(Debug, Clone, Copy)]
pub(super) struct RallyCell {
    pub(super) name: &'static str,
    /// The round trip between the players, without jitter.
    round_trip_ms: u64,
    /// The rate of both frames and physics ticks.
    fps: u16,
    physics: &'static str,
}

impl RallyCell {
    const fn new(name: &'static str, round_trip_ms: u64, fps: u16, physics: &'static str) -> Self {
        Self {
            name,
            round_trip_ms,
            fps,
            physics,
        }
    }

    fn is_dedicated(&self) -> bool {
        self.name == DEDICATED
    }

    pub(super) fn settings(&self) -> RunSettings {
        let server = if self.is_dedicated() {
            DEDICATED
        } else {
            "hosted"
        };
        RunSettings::new([
            ("round_trip_ms", self.round_trip_ms.to_string()),
            ("fps", self.fps.to_string()),
            ("physics", self.physics.to_owned()),
            ("server", server.to_owned()),
        ])
    }

    /// Plays all games, and returns the figures of each system.
    pub(super) fn play(&self, rounds: u32, seed: u64) -> Outcome<Vec<Sample>> {
        let folder = folder::fresh(&format!("measure-rally-{}", self.name))?;
        let mut players = [
            self.start("ann", -1, &folder)?,
            self.start("ben", 1, &folder)?,
        ];
        let server = self
            .is_dedicated()
            .then(|| SyncedServer::start(&folder, &game_server()))
            .transpose()?;
        let _relays = self.connect(&mut players, server.as_ref(), seed)?;
        let begin = clock::now().unix_micros() as f64 / 1e6 + SETTLING_S;
        all_run(&mut players, &format!("world.play({begin}, {rounds})"))?;
        let [first, second] = players.each_mut().map(|player| {
            player.until_within(ROUND_TIME_MAX * rounds, "world.is_done")?;
            player.get::<Vec<ShownPoint>>("world.points")
        });
        let mut samples = points::figures(&first?, &second?);
        let [host, guest] = players
            .each_mut()
            .map(|player| player.get::<Vec<ShownStrike>>("world.strikes"));
        samples.extend(strikes::figures(&host?, &guest?));
        players.into_iter().rev().try_for_each(Player::quit)?;
        server.map_or(Ok(()), SyncedServer::stop)?;
        Ok(samples)
    }

    fn start(&self, name: &str, side: i8, folder: &Path) -> Outcome<Player> {
        let project = folder::repository().join(PROJECT);
        let mut command = Godot::find()?.headless(&project, &folder.join(name))?;
        let conditions = Conditions {
            fps: Some(self.fps),
            has_godot_physics: self.physics == GODOT_PHYSICS,
            ..Conditions::default()
        };
        conditions.configure(&mut command);
        let mut player = Player::start_by(command, name, folder)?.ready()?;
        conditions
            .checks()
            .try_for_each(|check| player.until(&check))?;
        player.run(&format!("open(\"rally\"); world.build({side})"))?;
        Ok(player)
    }

    fn link(&self) -> NetworkConditions {
        if self.is_dedicated() {
            NetworkConditions::losing(LOSS)
                .with_round_trip(Micros::from_millis(self.round_trip_ms / 2))
                .with_jitter(JITTER)
        } else {
            NetworkConditions::default().with_round_trip(Micros::from_millis(self.round_trip_ms))
        }
    }

    /// Connects the players by both systems, and returns the relays between them.
    fn connect(
        &self,
        players: &mut [Player; 2],
        server: Option<&SyncedServer>,
        seed: u64,
    ) -> Outcome<Vec<Relay>> {
        let mut relays = Vec::new();
        let mut link_to = |to: SocketAddr| -> Outcome<SocketAddr> {
            let relay = Relay::start(to, self.link(), seed + relays.len() as u64)?;
            let address = relay.address();
            relays.push(relay);
            Ok(address)
        };
        let (ours, theirs) = (
            Replication::SyncedNode,
            Replication::MultiplayerSynchronizer,
        );
        let enet = theirs.host(&mut players[0], 1)?;
        let mut to_enet = link_to(enet.udp)?;
        if let Some(server) = server {
            to_enet = link_to(to_enet)?;
            for player in &mut *players {
                let url = server.url_by(link_to(server.address())?);
                player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
                player.until("SyncedSession.is_joined() and is_settled()")?;
            }
        } else {
            let host = ours.host(&mut players[0], 1)?;
            ours.join(&mut players[1], &host, link_to(host.udp)?)?;
        }
        theirs.join(&mut players[1], &enet, to_enet)?;
        for player in players {
            player.until("SyncedSession.is_joined() and is_settled()")?;
            player.run("world.take()")?;
            player.until("world.are_taken() and world.multiplayer.get_peers().size() == 1")?;
        }
        Ok(relays)
    }
}
