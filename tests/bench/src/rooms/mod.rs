//! `synced-bench rooms`: measures a cluster of real server processes with many rooms.

mod player;
mod players;
pub(crate) mod transactions;

use std::{thread, time::Duration};

use synced_bench::LatencyHistogram;
use synced_harness::{Failure, Outcome};
use synced_protocol::{
    id::ServerId,
    room::{Password, RoomOptions, RoomRequest},
};

use self::{player::Writing, players::RoomPlayers};
use crate::{
    figure_list::FigureList,
    options::{Options, RoomsMeasurement, RoomsOptions},
    room_cluster::RoomCluster,
};

const IDLE_PLAYERS: usize = 10;
/// A player in play changes a small confirmed property five times per second.
const PLAYING: Writing = Writing { hz: 5, bytes: 32 };
/// The flood stays within a player's rate limits, so that all of it reaches the room's log.
const FLOODING: Writing = Writing {
    hz: 500,
    bytes: 1_024,
};
const FLOODING_PLAYERS: usize = 4;
/// The time in which rooms reach their final pace.
const SETTLING_TIME: Duration = Duration::from_secs(5);
/// The time in which a restarted server catches up and gets its share of the leaders back.
const RECOVERY_TIME: Duration = Duration::from_secs(8);
/// How long a killed server stays down.
const DOWN_TIME: Duration = Duration::from_secs(1);
/// The size of the cluster whose capacity is estimated, as a multiple of the measured size.
const GROWTH: f64 = 3.0;

/// Takes the selected measurements.
///
/// # Errors
/// Fails if a server exits, a player cannot join, or a write is lost, doubled or reordered.
pub(crate) fn measure(options: &Options, rooms: &RoomsOptions) -> Outcome<FigureList> {
    if options.url.is_some() {
        return Err(Failure::new("rooms starts its own servers: remove --url"));
    }
    let mut figures = FigureList::default();

    for measurement in &rooms.only {
        let mut cluster = RoomCluster::start(options)?;
        let players = RoomPlayers::new(cluster.url().clone(), options.game(), rooms.joins_hz)?;
        let mut run = Run {
            options: rooms,
            cluster: &mut cluster,
            players,
            figures: &mut figures,
        };
        match measurement {
            RoomsMeasurement::Storage => run.storage(),
            RoomsMeasurement::Idle => run.idle(),
            RoomsMeasurement::Play => run.play(),
        }?;
        run.players.leave()?;
    }

    Ok(figures)
}

struct Run<'a> {
    options: &'a RoomsOptions,
    cluster: &'a mut RoomCluster,
    players: RoomPlayers,
    figures: &'a mut FigureList,
}

fn create(is_persistent: bool) -> RoomRequest {
    RoomRequest::Create(Box::new(RoomOptions {
        is_persistent,
        ..RoomOptions::default()
    }))
}

fn join_or_create(name: &str) -> RoomRequest {
    RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: name.to_owned(),
        ..RoomOptions::default()
    }))
}

impl Run<'_> {
    fn storage(&mut self) -> Outcome {
        let stored = self.options.stored as usize;
        let (codes, times) = self.players.visit(vec![create(true); stored])?;
        self.figures.add_times("create and join", &times);
        self.cluster.await_unloading()?;
        // Fresh processes have no freed memory in which the loaded rooms could hide.
        self.cluster.restart_without_unloading()?;
        thread::sleep(SETTLING_TIME);
        let before = self.cluster.usage()?;
        let join = |code| RoomRequest::Code {
            code,
            password: Password::default(),
        };
        let (_, times) = self
            .players
            .visit(codes.into_iter().step_by(10).map(join).collect())?;
        self.figures.add_times("load and join", &times);
        self.players.play(SETTLING_TIME)?;
        let (cores, _) = self.measure()?;
        let after = self.cluster.usage()?;
        let replicas = after.replicas.saturating_sub(before.replicas) as f64;
        let bytes = after.resident_bytes as f64 - before.resident_bytes as f64;
        self.figures.add("empty rooms", "CPU", "cores", cores);
        self.figures.add(
            "empty rooms",
            "memory",
            "MB",
            after.resident_bytes as f64 / 1e6,
        );
        self.figures
            .add("a loaded replica", "memory", "kB", bytes / replicas / 1e3);
        Ok(())
    }

    fn idle(&mut self) -> Outcome {
        self.players
            .join(vec![join_or_create("idle"); IDLE_PLAYERS], Writing::NONE)?;
        self.players.play(SETTLING_TIME)?;
        let (cores, _) = self.measure()?;
        self.figures.add("ten idle players", "CPU", "cores", cores);
        Ok(())
    }

    fn play(&mut self) -> Outcome {
        let rooms = self.options.playing as usize;
        let (few_cores, _) = self.add_rooms(rooms / 4)?;
        let (cores, calm) = self.add_rooms(rooms - rooms / 4)?;
        self.figures.add("rooms in play", "CPU", "cores", cores);
        self.figures.add_times("rooms in play", &calm);
        let room_cores = (cores - few_cores) / (rooms - rooms / 4) as f64;
        let fixed_cores = (cores - room_cores * rooms as f64).max(0.0);
        let servers = f64::from(self.cluster.size());
        let [small, large] =
            [1.0, GROWTH].map(|growth| capacity(servers, growth, fixed_cores, room_cores));
        self.figures
            .add("these servers", "estimated capacity", "rooms", small);
        self.figures.add(
            "three times the servers",
            "estimated capacity",
            "rooms",
            large,
        );
        self.figures.add(
            "these servers / three times the servers",
            "ratio",
            "",
            small / large,
        );

        self.players
            .join(vec![join_or_create("flood"); FLOODING_PLAYERS], FLOODING)?;
        let (_, flooded) = self.measure()?;
        self.players.leave_from(rooms)?;
        self.figures.add_times("beside a flooded room", &flooded);
        self.figures.add(
            "beside a flooded room / rooms in play",
            "ratio",
            "",
            flooded.quantile_ms(0.99) / calm.quantile_ms(0.99),
        );
        self.kill_servers()
    }

    fn add_rooms(&mut self, count: usize) -> Outcome<(f64, LatencyHistogram)> {
        self.players.join(vec![create(false); count], PLAYING)?;
        self.players.play(SETTLING_TIME)?;
        self.measure()
    }

    /// Returns the servers' total CPU load in cores, and the times to confirm writes in play.
    fn measure(&mut self) -> Outcome<(f64, LatencyHistogram)> {
        let before = self.cluster.usage()?;
        let times = self
            .players
            .play_and_time(Duration::from_secs(self.options.seconds.into()), PLAYING)?;
        Ok((self.cluster.usage()?.cores_since(&before), times))
    }

    /// Kills one server after another. Every player writes at that instant, so the time until its
    /// confirmation is the pause in its room.
    fn kill_servers(&mut self) -> Outcome {
        if self.cluster.size() < 3 {
            return Ok(());
        }
        let [mut calm, mut led, mut connected, mut other] = <[LatencyHistogram; 4]>::default();
        for kill in 0..self.options.kills {
            let server = ServerId(kill % self.cluster.size() + 1);
            self.players.play(RECOVERY_TIME)?;
            for pause in self.players.probe(DOWN_TIME)? {
                calm.record(pause.time);
            }
            self.cluster.kill(server);
            for pause in self.players.probe(DOWN_TIME)? {
                let class = match (pause.leader == server, pause.server == server) {
                    (true, _) => &mut led,
                    (false, true) => &mut connected,
                    (false, false) => &mut other,
                };
                class.record(pause.time);
            }
            self.cluster.restart(server)?;
        }
        self.figures.add_times("pause without a kill", &calm);
        self.figures
            .add_times("pause in rooms that the killed server led", &led);
        self.figures
            .add_times("pause of the killed server's other players", &connected);
        self.figures.add_times("pause in other rooms", &other);
        Ok(())
    }
}

/// Estimates the rooms that `growth` times as many servers carry with one core each, from the CPU
/// load of all `servers` that does not depend on the rooms, and their load per room. The fixed load
/// is attributed to the pings, so a server's share of it grows with the number of its peers.
fn capacity(servers: f64, growth: f64, fixed_cores: f64, room_cores: f64) -> f64 {
    let peers_growth = (servers * growth - 1.0) / (servers - 1.0).max(1.0);
    let free_cores = growth * (servers - fixed_cores * peers_growth.max(1.0));
    if room_cores > 0.0 && free_cores > 0.0 {
        free_cores / room_cores
    } else {
        f64::NAN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capacity_grows_with_the_servers_less_the_cost_of_their_pairs() {
        assert_eq!(capacity(5.0, 1.0, 0.5, 0.25), 18.0);
        assert_eq!(capacity(5.0, 3.0, 0.5, 0.25), 39.0);
        assert!(capacity(5.0, 3.0, 0.5, -0.25).is_nan());
    }
}
