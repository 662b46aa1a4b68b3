//! Runs the players of the comparison, and the emulated networks between them.

use std::{
    fs::File,
    io::BufWriter,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    thread,
    time::{Duration, Instant},
};

use glam::DVec3;
use synced_testbed::motion::{LEFT_HOME, Motion, RIGHT_HOME, write_trace};
use synced_transport::NetworkConditions;

use super::{
    BuiltInResult, GroundTruth, HANDS, HandsFrame, Measurement, SyncedResult, Tuning, best_errors,
    errors_at, longest_pause_msec,
};
use crate::{
    Failure, Outcome, folder,
    game_session::game_server,
    godot::Godot,
    player::Player,
    ports::free_udp_port,
    relay::{Relay, Traffic},
    server::SyncedServer,
};

/// The project that the players run.
const PROJECT: &str = "tests/godot/hands";
const TRACE_HZ: u32 = 1_000;
/// The span of the sender's samples from which the start of the motion is fitted, and the delay
/// before the fit.
const LOOKED_AT_USEC: u32 = 1_500_000;
const LOOKED_AFTER: Duration = Duration::from_millis(3_500);

/// Two players who share hands by `SyncedNode`, two who share them by `MultiplayerSynchronizer`,
/// and the networks between.
#[derive(Debug)]
pub struct HandsComparison {
    server: SyncedServer,
    sender: RelayedPlayer,
    receiver: RelayedPlayer,
    host: Player,
    guest: RelayedPlayer,
    synced_truths: [GroundTruth; 2],
    built_in_truths: [GroundTruth; 2],
}

/// A player, and the relay between it and its server.
#[derive(Debug)]
struct RelayedPlayer {
    player: Player,
    relay: Relay,
}

impl HandsComparison {
    /// Starts all players without loss or delay, and moves the hands for at least `seconds`. Output
    /// goes to the folder `name`. The seed selects the lost packets.
    ///
    /// # Errors
    /// Fails if a process does not start, or if the hands do not follow the motion.
    pub fn begin(name: &str, tuning: &Tuning, seconds: f64, seed: u64) -> Outcome<Self> {
        let folder = folder::fresh(name)?;
        let motions = motions(seconds);
        write_traces(&folder, &motions)?;
        let godot = Godot::find()?;
        let server =
            SyncedServer::start(&folder, &game_server().set("segmentation_offload", false))?;
        let [sender, receiver, host, guest] = players(&godot, &folder)?;
        let start_relay =
            |to: SocketAddr, seed: u64| Relay::start(to, NetworkConditions::default(), seed);
        let sender = RelayedPlayer {
            player: sender,
            relay: start_relay(server.address(), seed)?,
        };
        let receiver = RelayedPlayer {
            player: receiver,
            relay: start_relay(server.address(), seed + 1)?,
        };
        let port = free_udp_port()?;
        let guest = RelayedPlayer {
            player: guest,
            relay: start_relay((Ipv4Addr::LOCALHOST, port).into(), seed + 2)?,
        };
        let [sender, receiver] =
            [sender, receiver].map(|relayed| open_synced(relayed, &server, &folder, tuning));
        let (mut sender, receiver) = (sender?, receiver?);
        let requested_at = Instant::now();
        sender.player.run("world.take()")?;
        sender.player.until("world.are_taken()")?;
        let requested = [requested_at, Instant::now()];
        let (host, guest, began) = open_built_in(host, guest, port, &folder)?;
        thread::sleep(LOOKED_AFTER);
        Ok(Self {
            synced_truths: synced_truths(&mut sender.player, &motions, requested)?,
            built_in_truths: motions.map(|motion| GroundTruth::new(motion, began)),
            server,
            sender,
            receiver,
            host,
            guest,
        })
    }

    /// Waits for `settling`, then measures both systems over a network for whole rounds of the
    /// motion.
    ///
    /// # Errors
    /// Fails if a player does not answer.
    pub fn measure(
        &mut self,
        network: NetworkConditions,
        settling: Duration,
        rounds: u32,
    ) -> Outcome<Measurement> {
        for relay in self.relays() {
            relay.set_network(network);
        }
        thread::sleep(settling);
        let before = self.relays().map(Relay::traffic);
        let began = Instant::now();
        for player in self.recording_players() {
            player.run("act(\"FrameRecorder\").start()")?;
        }
        thread::sleep(round().mul_f64(rounds.into()));
        let after = self.relays().map(Relay::traffic);
        let seconds = began.elapsed().as_secs_f64();
        let mut frames = Vec::new();
        for player in self.recording_players() {
            frames.push(recorded_frames(player)?);
        }
        let [of_sender, of_receiver, of_guest] = &frames[..] else {
            return Err(Failure::new("a player did not record frames"));
        };
        let traffic: [Traffic; 3] = std::array::from_fn(|index| after[index].since(before[index]));
        let errors = |frames| errors_at(frames, &self.synced_truths, |_, shown| shown.at_usec);
        let (built_in_errors, lag_msec) = best_errors(of_guest, &self.built_in_truths);
        let pauses = frames.iter().map(|frames| longest_pause_msec(frames));
        Ok(Measurement {
            network,
            seconds,
            pause_msec: pauses.fold(0.0, f64::max),
            synced: SyncedResult {
                errors: errors(of_receiver),
                delay_msec: mean_msec(of_receiver, |frame| {
                    frame.unix_usec - frame.hands[0].at_usec
                }),
                clock_off_msec: mean_msec(of_sender, |frame| frame.session_usec - frame.unix_usec),
                frames: of_receiver.len(),
                sender: traffic[0],
                receiver: traffic[1],
            },
            built_in: BuiltInResult {
                errors: built_in_errors,
                lag_msec,
                frames: of_guest.len(),
                traffic: traffic[2],
            },
        })
    }

    /// The player who sees the hands, and their ground truth.
    pub const fn receiver(&mut self) -> (&mut Player, &[GroundTruth; 2]) {
        (&mut self.receiver.player, &self.synced_truths)
    }

    /// Returns the sender's session time minus this machine's wall clock, in microseconds. The
    /// ground truth is in wall-clock time, so it is off by this much.
    ///
    /// # Errors
    /// Fails if the sender does not answer.
    pub fn clock_offset_usec(&mut self) -> Outcome<f64> {
        clock_offset_usec(&mut self.sender.player)
    }

    /// The dedicated server.
    #[must_use]
    pub const fn server(&self) -> &SyncedServer {
        &self.server
    }

    /// Changes the network conditions of all relays.
    pub fn set_network(&self, network: NetworkConditions) {
        for relay in self.relays() {
            relay.set_network(network);
        }
    }

    /// Ends all players in order, then the server.
    ///
    /// # Errors
    /// Fails if a process does not exit cleanly.
    pub fn end(mut self) -> Outcome {
        self.set_network(NetworkConditions::default());
        self.guest.player.run("world.leave()")?;
        self.host.run("world.leave()")?;
        let Self {
            server,
            sender,
            receiver,
            host,
            guest,
            ..
        } = self;
        for player in [sender.player, receiver.player, guest.player, host] {
            player.quit()?;
        }
        server.stop()
    }

    fn relays(&self) -> [&Relay; 3] {
        [&self.sender, &self.receiver, &self.guest].map(|relayed| &relayed.relay)
    }

    fn recording_players(&mut self) -> [&mut Player; 3] {
        [&mut self.sender, &mut self.receiver, &mut self.guest].map(|relayed| &mut relayed.player)
    }
}

/// The length of one round of the motion.
#[must_use]
pub fn round() -> Duration {
    let long = |seconds| Motion::programme(LEFT_HOME, seconds, 1).length();
    let one = long(0.0);
    Duration::from_secs_f64(long(one + 1e-3) - one)
}

/// Both hands do every motion, but at different times.
fn motions(seconds: f64) -> [Motion; 2] {
    let left = Motion::programme(LEFT_HOME, seconds, 1);
    let right = Motion::rest(RIGHT_HOME, 0.73, 2);
    [left, right.then(Motion::programme(RIGHT_HOME, seconds, 3))]
}

fn write_traces(folder: &Path, motions: &[Motion; 2]) -> Outcome {
    for (hand, motion) in HANDS.iter().zip(motions) {
        let path = folder.join(format!("{}.trace", hand.to_lowercase()));
        let failed = || Failure::of(format!("cannot write {}", path.display()));
        let mut out = BufWriter::new(File::create(&path).map_err(failed())?);
        write_trace(motion, TRACE_HZ, &mut out).map_err(failed())?;
    }
    Ok(())
}

fn players(godot: &Godot, folder: &Path) -> Outcome<[Player; 4]> {
    let project = folder::repository().join(PROJECT);
    let start = |name: &str| {
        let command = godot.headless(&project, &folder.join(name))?;
        Player::start_by(command, name, folder)
    };
    let starting = ["sender", "receiver", "host", "guest"].map(start);
    let ready = starting.into_iter().map(|starting| starting?.ready());
    let players = ready.collect::<Outcome<Vec<_>>>()?;
    players
        .try_into()
        .map_err(|_| Failure::new("not as many players as names"))
}

fn open_synced(
    mut relayed: RelayedPlayer,
    server: &SyncedServer,
    folder: &Path,
    tuning: &Tuning,
) -> Outcome<RelayedPlayer> {
    let player = &mut relayed.player;
    let Tuning {
        batch_interval_msec,
        redundancy,
        precision,
        playout_delay_min_msec,
        ..
    } = tuning;
    player.run(&format!(
        "SyncedSession.batch_interval_msec = {batch_interval_msec}; \
         SyncedSession.tracker_redundancy = {redundancy}; SyncedSession.playout_delay_min_msec = \
         {playout_delay_min_msec}; SyncedHands.folder = {folder:?}; \
         SyncedHands.precision = {precision}"
    ))?;
    player.run("open(\"synced_hands\"); FrameRecorder.begin(player, world)")?;
    let url = server.url_by(relayed.relay.address());
    player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    player.until("SyncedSession.is_joined()")?;
    Ok(relayed)
}

/// Also returns the time at which the host's hands began to move.
fn open_built_in(
    mut host: Player,
    mut guest: RelayedPlayer,
    port: u16,
    folder: &Path,
) -> Outcome<(Player, RelayedPlayer, f64)> {
    let open = "open(\"built_in_hands\"); FrameRecorder.begin(player, world)";
    for player in [&mut host, &mut guest.player] {
        player.run(open)?;
    }
    host.run(&format!("world.host({port})"))?;
    let relay = guest.relay.address().port();
    guest.player.run(&format!("world.join({relay})"))?;
    for player in [&mut host, &mut guest.player] {
        player.until("world.is_connected_to_peer()")?;
    }
    let began = host.get(&format!("world.begin({folder:?})"))?;
    Ok((host, guest, began))
}

/// On a busy machine a sample may be this old when the player is asked for it.
const SLACK_USEC: f64 = 1_000_000.0;

/// Fits the start of the motion to the sender's own samples. The result is in wall-clock time,
/// which equals the server's session time, not in the sender's estimate of it.
fn synced_truths(
    sender: &mut Player,
    motions: &[Motion; 2],
    requested: [Instant; 2],
) -> Outcome<[GroundTruth; 2]> {
    let off = clock_offset_usec(sender)?;
    let mut truth = |index: usize| -> Outcome<GroundTruth> {
        let ask = format!("world.sampled({:?}, {LOOKED_AT_USEC})", HANDS[index]);
        let (times, points): (Vec<f64>, Vec<[f64; 3]>) = sender.get(&ask)?;
        let points = points.into_iter().map(DVec3::from_array);
        let samples: Vec<_> = times.into_iter().zip(points).collect();
        let newest = samples.last().map_or(0.0, |sample| sample.0);
        let [first, last] = requested.map(|at| newest - at.elapsed().as_micros() as f64);
        let truth = GroundTruth::fit(
            motions[index].clone(),
            &samples,
            first - SLACK_USEC,
            last + SLACK_USEC,
        )?;
        Ok(truth.later(-off))
    };
    Ok([truth(0)?, truth(1)?])
}

/// Returns a player's session time minus this machine's wall clock, in microseconds.
///
/// The player can be preempted between reading the two clocks. Each reading of session time
/// therefore lies between two readings of the wall clock, and the closest pair is used.
fn clock_offset_usec(player: &mut Player) -> Outcome<f64> {
    const READINGS: usize = 5;
    let wall = "Time.get_unix_time_from_system() * 1e6";
    let reading = format!("[{wall}, SyncedSession.get_session_time_usec(), {wall}]");
    let readings: [[f64; 3]; READINGS] =
        player.get(&format!("[{}]", [reading.as_str(); READINGS].join(", ")))?;
    let duration = |[before, _, after]: &[f64; 3]| (after - before).abs();
    let shortest = readings
        .into_iter()
        .min_by(|a, b| duration(a).total_cmp(&duration(b)));
    let [before, session, after] = shortest.unwrap_or_default();
    Ok(session - f64::midpoint(before, after))
}

/// The frames that a player has shown since its `FrameRecorder` was started.
///
/// # Errors
/// Fails if the player does not answer.
pub fn recorded_frames(player: &mut Player) -> Outcome<Vec<HandsFrame>> {
    let rows: Vec<Vec<f64>> = player.get("act(\"FrameRecorder\").stop()")?;
    rows.iter().map(|row| HandsFrame::from_row(row)).collect()
}

fn mean_msec(frames: &[HandsFrame], usec: impl Fn(&HandsFrame) -> f64) -> f64 {
    frames.iter().map(usec).sum::<f64>() / frames.len().max(1) as f64 / 1e3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_motion_programme_repeats_after_each_round() {
        let (round, motion) = (round().as_secs_f64(), Motion::programme(LEFT_HOME, 60.0, 1));
        assert!((4.0..12.0).contains(&round), "{round} s");
        for step in 0..500 {
            let seconds = 0.6 + round * f64::from(step) / 500.0;
            let [now, later] = [0.0, round].map(|more| motion.at(seconds + more).position);
            assert!(now.distance(later) < 1e-6, "at {seconds}");
        }
    }
}
