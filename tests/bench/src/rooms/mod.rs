//! `synced-bench rooms`: measures a cluster of real server processes with many rooms.

mod options;
mod player;
mod players;
mod section;

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome, cluster::SyncedCluster, distribution::Distribution, meter::idle_time,
};
use synced_protocol::{
    id::ServerId,
    room::{Password, RoomOptions, RoomRequest},
};

use self::{options::RoomsMeasurement, player::Writing, players::RoomPlayers};
use crate::{
    report::{
        samples::{LatencyHistogram, Sample},
        target::{BUSY_PERCENT_MAX, INCONCLUSIVE},
    },
    setup::Setup,
    usage::ClusterUsage,
};

pub(crate) use self::{
    options::RoomsOptions,
    section::{SECTION, TARGETS},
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
/// One stall decides a p99, so the flood is compared in many short rounds.
const ROUND_TIME: Duration = Duration::from_secs(1);
const FLOOD_ROUNDS_PER_SECOND: u32 = 2;
/// The time in which rooms reach their final pace.
const SETTLING_TIME: Duration = Duration::from_secs(5);
/// The time in which a restarted server catches up and gets its share of the leaders back.
const RECOVERY_TIME: Duration = Duration::from_secs(8);
/// How long a killed server stays down.
pub(crate) const DOWN_TIME: Duration = Duration::from_secs(1);
const UNLOAD_NEVER_MS: u32 = 24 * 3_600_000;
/// The size of the cluster whose capacity is estimated, as a multiple of the measured size.
const GROWTH: f64 = 3.0;
/// The pause in the rooms that a killed server led, minus the pause without a kill.
const ADDED_PAUSE: &str = "pause that a kill adds";
/// The machine becomes half busy in at most this many steps.
const LOAD_STEPS: u32 = 20;
/// Creating rooms at this rate adds little to the load.
const CALM_JOINS_HZ: u32 = 10;

/// Takes the selected measurements.
///
/// # Errors
/// Fails if a server exits, a player cannot join, or a write is lost, doubled or reordered.
pub(crate) fn measure(setup: &Setup, options: &RoomsOptions) -> Outcome<Vec<Sample>> {
    let mut layout = setup.cluster_for_rooms()?;
    if options.all_cores {
        layout = layout.all_cores();
    }
    let mut samples = Vec::new();
    for measurement in &options.only {
        let cluster = SyncedCluster::start_temporary(&layout)?;
        let mut run = Run {
            options,
            players: RoomPlayers::new(cluster.address()?, setup.game(), options.joins_hz)?,
            cluster,
            servers: layout.count(),
        };
        samples.extend(match measurement {
            RoomsMeasurement::Storage => run.storage(),
            RoomsMeasurement::Idle => run.idle(),
            RoomsMeasurement::Play => run.play(),
            RoomsMeasurement::HalfBusy => run.half_busy(),
        }?);
        run.players.leave()?;
    }
    Ok(samples)
}

/// The CPU load of all servers that does not depend on the number of rooms, in cores.
#[derive(Debug, Clone, Copy)]
struct FixedCores {
    /// The load without any room. A server's share of it grows with the number of its peers.
    for_all_peers: f64,
    /// The rest, which is the pings of rooms in play. Only neighbors share such rooms.
    for_neighbors: f64,
}

struct Run<'a> {
    options: &'a RoomsOptions,
    players: RoomPlayers,
    cluster: SyncedCluster,
    servers: u16,
}

fn create(is_persistent: bool, replicas: u8) -> RoomRequest {
    RoomRequest::Create(Box::new(RoomOptions {
        is_persistent,
        replicas,
        ..RoomOptions::default()
    }))
}

pub(crate) fn join_or_create(name: &str) -> RoomRequest {
    RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: name.to_owned(),
        ..RoomOptions::default()
    }))
}

impl Run<'_> {
    fn storage(&mut self) -> Outcome<Vec<Sample>> {
        let stored = self.options.stored as usize;
        let (codes, created) = self.players.visit(vec![create(true, 0); stored])?;
        ClusterUsage::when(&mut self.cluster, "the empty rooms are unloaded", |usage| {
            // The default room stays.
            usage.servers().all(|server| server.replicas <= 1)
        })?;
        // Fresh processes have no freed memory in which the loaded rooms could hide.
        self.restart_without_unloading()?;
        thread::sleep(SETTLING_TIME);
        let before = ClusterUsage::of_all(&mut self.cluster)?;
        let join = |code| RoomRequest::Code {
            code,
            password: Password::default(),
        };
        let (_, loaded) = self
            .players
            .visit(codes.into_iter().step_by(10).map(join).collect())?;
        self.players.play(SETTLING_TIME)?;
        let (cores, _) = self.measure()?;
        let after = ClusterUsage::of_all(&mut self.cluster)?;
        let replicas = after.replicas().saturating_sub(before.replicas()) as f64;
        let bytes = after.resident_bytes() - before.resident_bytes();
        let mut samples = Sample::counted_times("create and join", &created);
        samples.extend(Sample::counted_times("load and join", &loaded));
        samples.extend([
            Sample::new("empty rooms", "CPU", "cores", cores),
            Sample::new("empty rooms", "memory", "MB", after.resident_bytes() / 1e6),
            Sample::new("a loaded replica", "memory", "kB", bytes / replicas / 1e3),
        ]);
        Ok(samples)
    }

    fn restart_without_unloading(&mut self) -> Outcome {
        self.cluster.set("rooms_unload_after_ms", UNLOAD_NEVER_MS);
        (1..=self.servers).try_for_each(|server| self.cluster.crash(server))?;
        (1..=self.servers).try_for_each(|server| self.cluster.launch(server))?;
        ClusterUsage::with_leader(&mut self.cluster).map(drop)
    }

    fn idle(&mut self) -> Outcome<Vec<Sample>> {
        self.players
            .join(vec![join_or_create("idle"); IDLE_PLAYERS], Writing::NONE)?;
        self.players.play(SETTLING_TIME)?;
        let (cores, _) = self.measure()?;
        Ok(vec![Sample::new("ten idle players", "CPU", "cores", cores)])
    }

    fn play(&mut self) -> Outcome<Vec<Sample>> {
        let rooms = self.options.playing as usize;
        thread::sleep(SETTLING_TIME);
        let (for_all_peers, _) = self.measure()?;
        let (few_cores, _) = self.add_rooms(rooms / 4)?;
        let (cores, calm) = self.add_rooms(rooms - rooms / 4)?;
        let room_cores = (cores - few_cores) / (rooms - rooms / 4) as f64;
        let fixed = FixedCores {
            for_all_peers,
            for_neighbors: (cores - room_cores * rooms as f64 - for_all_peers).max(0.0),
        };
        let samples = [
            vec![Sample::new("rooms in play", "CPU", "cores", cores)],
            Sample::counted_times("rooms in play", &calm),
            self.capacities(fixed, room_cores),
            self.flood()?,
            self.kill_servers()?,
        ];
        Ok(samples.concat())
    }

    /// Separates the servers' own delays from those of a saturated machine.
    fn half_busy(&mut self) -> Outcome<Vec<Sample>> {
        let step = self.options.playing.div_ceil(LOAD_STEPS);
        let (mut rooms, mut busy_percent) = (0, 0.0);
        while rooms < self.options.playing && busy_percent < 50.0 {
            let room = create(false, self.options.replicas);
            self.players.join(vec![room; step as usize], PLAYING)?;
            self.players.play(ROUND_TIME)?;
            (rooms, (busy_percent, _)) = (rooms + step, self.play_round()?);
        }
        self.players.set_joins_hz(CALM_JOINS_HZ);
        let visits = 4 * CALM_JOINS_HZ * self.options.seconds;
        let (_, created) = self.players.visit(vec![create(true, 0); visits as usize])?;
        let mut samples = vec![
            Sample::new("rooms in play", "number", "rooms", rooms.into()),
            Sample::new("rooms in play", "machine busy", "%", busy_percent),
        ];
        samples.extend(Sample::counted_times("create and join", &created));
        samples.extend(self.kill_servers()?);
        for sample in &mut samples {
            sample.subject.insert_str(0, "half busy: ");
        }
        Ok(samples)
    }

    /// Returns how busy the machine is in percent, and the times to confirm writes in play.
    fn play_round(&mut self) -> Outcome<(f64, LatencyHistogram)> {
        let idle_seconds = || idle_time().map_or(f64::NAN, |idle| idle.as_secs_f64());
        let (began, idle_before) = (Instant::now(), idle_seconds());
        let times = self.players.play_and_time(ROUND_TIME, PLAYING)?;
        let idle_share = (idle_seconds() - idle_before) / began.elapsed().as_secs_f64();
        Ok((100.0 * (1.0 - idle_share), times))
    }

    fn capacities(&self, fixed: FixedCores, room_cores: f64) -> Vec<Sample> {
        let servers = f64::from(self.servers);
        let [small, large] =
            [1.0, GROWTH].map(|growth| capacity(servers, growth, fixed, room_cores));
        let estimate = |subject, rooms| Sample::new(subject, "estimated capacity", "rooms", rooms);
        let ratio = "these servers / three times the servers";
        vec![
            estimate("these servers", small),
            estimate("three times the servers", large),
            Sample::new(ratio, "ratio", "", small / large),
        ]
    }

    /// Floods one more room now and then, and compares the latency in the others.
    fn flood(&mut self) -> Outcome<Vec<Sample>> {
        let (mut ratios, mut busy_percents, mut all) =
            (Vec::new(), Vec::new(), LatencyHistogram::default());
        for _ in 1..FLOOD_ROUNDS_PER_SECOND * self.options.seconds {
            let (busy_percent, calm) = self.play_round()?;
            busy_percents.push(busy_percent);
            self.players
                .join(vec![join_or_create("flood"); FLOODING_PLAYERS], FLOODING)?;
            let flooded = self.players.play_and_time(ROUND_TIME, PLAYING)?;
            self.players.leave_from(self.options.playing as usize)?;
            self.players.play(ROUND_TIME)?;
            ratios.push(flooded.quantile_ms(0.99) / calm.quantile_ms(0.99));
            all.merge(&flooded);
        }
        let [ratio, busy_percent] =
            [ratios, busy_percents].map(|values| Distribution::from_iter(values).median());
        let figure = if busy_percent > BUSY_PERCENT_MAX {
            INCONCLUSIVE
        } else {
            "ratio"
        };
        let mut samples = Sample::counted_times("beside a flooded room", &all);
        samples.extend([
            Sample::new("rooms in play", "machine busy", "%", busy_percent),
            Sample::new("beside a flooded room / rooms in play", figure, "", ratio),
        ]);
        Ok(samples)
    }

    fn add_rooms(&mut self, count: usize) -> Outcome<(f64, LatencyHistogram)> {
        let room = create(false, self.options.replicas);
        self.players.join(vec![room; count], PLAYING)?;
        self.players.play(SETTLING_TIME)?;
        self.measure()
    }

    /// Returns the servers' total CPU load in cores, and the times to confirm writes in play.
    fn measure(&mut self) -> Outcome<(f64, LatencyHistogram)> {
        let before = ClusterUsage::of_all(&mut self.cluster)?;
        let times = self
            .players
            .play_and_time(Duration::from_secs(self.options.seconds.into()), PLAYING)?;
        Ok((
            ClusterUsage::of_all(&mut self.cluster)?.cores_since(&before),
            times,
        ))
    }

    /// Kills one server after another. Every player writes at that instant, so the time until its
    /// confirmation is the pause in its room.
    fn kill_servers(&mut self) -> Outcome<Vec<Sample>> {
        if self.servers < 3 || self.options.all_cores {
            return Ok(Vec::new());
        }
        let [mut calm, mut led, mut connected, mut other] = <[LatencyHistogram; 4]>::default();
        for kill in 0..self.options.kills {
            let server = ServerId(kill % self.servers + 1);
            self.players.play(RECOVERY_TIME)?;
            for pause in self.players.probe(DOWN_TIME)? {
                calm.record(pause.time);
            }
            self.cluster.crash(server.0)?;
            for pause in self.players.probe(DOWN_TIME)? {
                let class = match (pause.leader == server, pause.server == server) {
                    (true, _) => &mut led,
                    (false, true) => &mut connected,
                    (false, false) => &mut other,
                };
                class.record(pause.time);
            }
            self.cluster.launch(server.0)?;
        }
        let added = led.quantile_ms(0.99) - calm.quantile_ms(0.99);
        let added = (led.count() > 0).then(|| Sample::new(ADDED_PAUSE, "p99", "ms", added));
        let samples = [
            Sample::counted_times("pause without a kill", &calm),
            Sample::counted_times("pause in rooms that the killed server led", &led),
            Sample::counted_times("pause of the killed server's other players", &connected),
            Sample::counted_times("pause in other rooms", &other),
            Vec::from_iter(added),
        ];
        Ok(samples.concat())
    }
}

/// Estimates the rooms that `growth` times as many servers carry with one core each, from the CPU
/// load of all `servers` and their load per room.
fn capacity(servers: f64, growth: f64, fixed: FixedCores, room_cores: f64) -> f64 {
    let peers_growth = (servers * growth - 1.0) / (servers - 1.0).max(1.0);
    let used_cores = fixed.for_all_peers * peers_growth.max(1.0) + fixed.for_neighbors;
    let free_cores = growth * (servers - used_cores);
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
        let fixed = FixedCores {
            for_all_peers: 0.5,
            for_neighbors: 1.0,
        };
        assert_eq!(capacity(5.0, 1.0, fixed, 0.25), 14.0);
        assert_eq!(capacity(5.0, 3.0, fixed, 0.25), 27.0);
        assert!(capacity(5.0, 3.0, fixed, -0.25).is_nan());
    }
}
