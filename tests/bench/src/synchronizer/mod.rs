//! Compares `SyncedNode` with Godot's `MultiplayerSynchronizer`, in the same Godot processes.
//!
//! One player hosts and moves the objects. Each object's `position` and `rotation` are replicated,
//! and one object also replicates the time at which it was moved. ENet's packets are unencrypted,
//! while SyncedNode's use TLS 1.3.

mod recording;
mod replication;
mod section;

use std::{
    iter, thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Failure, Outcome, folder,
    godot::Godot,
    meter::CpuTime,
    player::{Player, all_run},
    relay::Relay,
};
use synced_transport::NetworkConditions;

use self::recording::FrameRecording;
use crate::{
    moving_objects::MovingObjects,
    report::samples::{Sample, UPDATES},
};

pub(crate) use replication::Replication;
pub(crate) use section::SECTION;

/// The project that the players run.
const PROJECT: &str = "tests/godot/peers";
/// The host moves the objects once per frame.
const HOST_FPS: u32 = 60;
/// Differs from the host's rate so that the phase cycles once per second, and no library benefits
/// from a lucky phase.
const CLIENT_FPS: u32 = 61;
/// A low frame rate, so that idle players leave the CPU to the others.
const IDLE_FPS: u32 = 10;
/// The maximum number of recorded objects.
const RECORDED_MAX: u32 = 4;

/// A host and its clients, each in its own Godot process. The first client is measured, through a
/// relay that counts bytes and drops packets. The others connect directly to the host.
#[derive(Debug)]
pub(crate) struct GodotPlayers {
    host: Player,
    clients: Vec<Player>,
    seed: u64,
    settling: Duration,
    span: Duration,
}

impl GodotPlayers {
    /// Starts the players. `seed` determines which packets are lost. Each measurement waits for
    /// `settling`, and then runs for `span`.
    ///
    /// # Errors
    /// Fails if Godot is missing or a player does not start.
    pub(crate) fn start(clients: u32, seed: u64, [settling, span]: [Duration; 2]) -> Outcome<Self> {
        let folder = folder::fresh("measure-synchronizer")?;
        let godot = Godot::find()?;
        let project = folder::repository().join(PROJECT);
        let names = (1..=clients).map(|number| format!("client{number}"));
        let starting = iter::once("host".to_owned()).chain(names).map(|name| {
            let command = godot.headless(&project, &folder.join(&name))?;
            Player::start_by(command, &name, &folder)
        });
        let starting: Vec<_> = starting.collect::<Outcome<_>>()?;
        let mut players = Vec::new();
        for player in starting {
            let mut player = player.ready()?;
            player.run(&format!("Engine.max_fps = {IDLE_FPS}"))?;
            players.push(player);
        }
        Ok(Self {
            host: players.remove(0),
            clients: players,
            seed,
            settling,
            span,
        })
    }

    /// Runs one measurement.
    ///
    /// # Errors
    /// Fails if a player's command fails, or there are too few players.
    pub(crate) fn measure(&mut self, by: Replication, work: MovingObjects) -> Outcome<Vec<Sample>> {
        let clients = self.clients.get_mut(..work.clients as usize);
        let clients = clients.filter(|clients| !clients.is_empty());
        let mut session = GodotSession {
            by,
            work,
            host: &mut self.host,
            clients: clients
                .ok_or_else(|| Failure::new(format!("not enough players for {work:?}")))?,
        };
        session.open_scenes()?;
        let relay = session.connect(self.seed)?;
        relay.set_network(NetworkConditions::losing(
            f64::from(work.loss_percent) / 100.0,
        ));
        thread::sleep(self.settling);
        let measured = session.measure(&relay, self.span);
        relay.set_network(NetworkConditions::default());
        session.close()?;
        measured
    }

    /// Stops all players, and checks their logs.
    ///
    /// # Errors
    /// Fails if a player does not exit cleanly.
    pub(crate) fn quit(self) -> Outcome {
        self.clients.into_iter().try_for_each(Player::quit)?;
        self.host.quit()
    }
}

/// One measurement's scene, loaded by all of its players.
struct GodotSession<'a> {
    by: Replication,
    work: MovingObjects,
    host: &'a mut Player,
    clients: &'a mut [Player],
}

impl GodotSession<'_> {
    fn open_scenes(&mut self) -> Outcome {
        let open = |fps: u32| {
            let (objects, scene) = (self.work.objects, self.by.scene());
            format!("Engine.max_fps = {fps}; PeersWorld.count = {objects}; open({scene:?})")
        };
        self.host.run(&open(HOST_FPS))?;
        all_run(self.clients, &open(CLIENT_FPS))?;
        let recorded = recorded(self.work.objects);
        self.clients[0].run(&format!("PeersRecorder.begin(player, world, {recorded:?})"))
    }

    fn connect(&mut self, seed: u64) -> Outcome<Relay> {
        let host = self.by.host(self.host, self.work.clients)?;
        let relay = Relay::start(host.udp, NetworkConditions::default(), seed)?;
        for (index, client) in self.clients.iter_mut().enumerate() {
            let by = if index == 0 {
                relay.address()
            } else {
                host.udp
            };
            self.by.join(client, &host, by)?;
        }
        for client in &mut *self.clients {
            client.until(self.by.has_joined())?;
        }
        self.host.until(&self.by.has_clients(self.work.clients))?;
        self.host.run("world.begin()")?;
        for client in &mut *self.clients {
            client.until("world.is_seen()")?;
        }
        Ok(relay)
    }

    fn measure(&mut self, relay: &Relay, span: Duration) -> Outcome<Vec<Sample>> {
        self.clients[0].run("act(\"PeersRecorder\").start()")?;
        let before = (self.cpu_times()?, relay.traffic(), Instant::now());
        thread::sleep(span);
        let after = (self.cpu_times()?, relay.traffic(), Instant::now());
        let numbers: Vec<f64> = self.clients[0].get("act(\"PeersRecorder\").stop()")?;
        let recording = FrameRecording::new(&recorded(self.work.objects), &numbers)?;
        let span = after.2 - before.2;
        let cpu = |player: usize| after.0[player].percent_since(before.0[player], span);
        // Count both directions, because a client's replies are part of the cost.
        let traffic = after.1.since(before.1);
        let bytes = (traffic.up.bytes + traffic.down.bytes) as f64;
        let updates_hz = recording.updates_hz();
        let updates = f64::from(self.work.objects) * updates_hz * span.as_secs_f64();
        let value = |figure, unit, value| Sample::new(self.by.name(), figure, unit, value);
        let mut values = vec![
            value("IP bytes per update", "", bytes / updates),
            value(UPDATES, "1/s", updates_hz),
            value("server CPU", "%", cpu(0)),
            value("client CPU", "%", cpu(1)),
        ];
        values.extend(recording.values(self.by.name()));
        Ok(values)
    }

    fn cpu_times(&self) -> Outcome<[CpuTime; 2]> {
        let of = |player: &Player| CpuTime::of_process(player.process_id());
        Ok([of(self.host)?, of(&self.clients[0])?])
    }

    /// Disconnects the clients before the host, so that no client loses its connection. Clients
    /// leave one at a time, because ENet's host logs an error if two leave at once.
    fn close(&mut self) -> Outcome {
        self.host.run("world.rest()")?;
        for (left, client) in (1..).zip(&mut *self.clients) {
            self.by.leave(client)?;
            self.host
                .until(&self.by.has_clients(self.work.clients - left))?;
        }
        self.by.leave(self.host)?;
        self.clients[0].run("act(\"PeersRecorder\").free()")?;
        let close = format!("world.free(); Engine.max_fps = {IDLE_FPS}");
        all_run(self.clients, &close)?;
        self.host.run(&close)
    }
}

/// A sample of the objects, including the first and the last.
fn recorded(objects: u32) -> Vec<u32> {
    let (last, parts) = (objects.saturating_sub(1), RECORDED_MAX - 1);
    let mut recorded: Vec<u32> = (0..=parts).map(|part| last * part / parts).collect();
    recorded.dedup();
    recorded
}
