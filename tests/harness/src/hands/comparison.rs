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
use synced_testbed::motion::{Clip, LEFT_HOME, Motion, RIGHT_HOME, write_trace};
use synced_transport::NetworkConditions;

use super::{
    BuiltInResult, Errors, GroundTruth, HANDS, HandsFrame, Measurement, SyncedResult,
    longest_pause_msec,
};
use crate::{
    Failure, Outcome,
    distribution::Distribution,
    folder,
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

/// The players render at 90 fps. The built-in sender is slightly faster, so that its frames pass
/// through every alignment with the receiver's once per second.
const BUILT_IN_SENDER_FPS: u32 = 91;
/// How much longer than the measurements the hands move, in seconds.
const MARGIN_SECONDS: f64 = 30.0;

/// What a comparison plays, and over which network.
#[derive(Debug, Clone)]
pub struct HandsSetup {
    /// The motions of the left and the right hand.
    pub motions: [Motion; 2],
    /// The distance between the two players' cameras, in meters.
    pub distance_m: f64,
    /// Whether the receiver predicts, as it does by default.
    pub predicts: bool,
    /// The conditions of each of the two links between sender and receiver.
    pub network: NetworkConditions,
    /// Selects the lost and the delayed packets.
    pub seed: u64,
}

impl HandsSetup {
    /// Players 2 m apart, for measurements of `seconds` in total. The two hands together play the
    /// whole clip in half of its period.
    #[must_use]
    pub fn playing(clip: &Clip, seconds: f64, network: NetworkConditions, seed: u64) -> Self {
        let play =
            |(home, from)| Motion::playing(clip.clone(), home, from, seconds + MARGIN_SECONDS);
        Self {
            motions: [(LEFT_HOME, 0.0), (RIGHT_HOME, clip.period() / 2.0)].map(play),
            distance_m: 2.0,
            predicts: true,
            network,
            seed,
        }
    }

    /// Players who are near enough to receive every sample, on a perfect network. Both hands
    /// circle, throw and drum for `seconds`, but at different times.
    #[must_use]
    pub fn within_reach(seconds: f64, seed: u64) -> Self {
        let right =
            Motion::rest(RIGHT_HOME, 0.73, 2).then(Motion::programme(RIGHT_HOME, seconds, 3));
        Self {
            motions: [Motion::programme(LEFT_HOME, seconds, 1), right],
            distance_m: 0.5,
            predicts: true,
            network: NetworkConditions::default(),
            seed,
        }
    }
}

/// Two players who share hands by `SyncedNode`, two who share them by `MultiplayerSynchronizer`,
/// and the networks between.
#[derive(Debug)]
pub struct HandsComparison {
    server: SyncedServer,
    sender: RelayedPlayer,
    receiver: RelayedPlayer,
    host: RelayedPlayer,
    guest: RelayedPlayer,
    network: NetworkConditions,
    synced_truths: [GroundTruth; 2],
    built_in_truths: [GroundTruth; 2],
}

/// A player, and the relay that emulates its link.
#[derive(Debug)]
struct RelayedPlayer {
    player: Player,
    relay: Relay,
}

impl HandsComparison {
    /// Starts all players, and lets them adapt to the network. Output goes to the folder `name`.
    ///
    /// # Errors
    /// Fails if a process does not start, or if the hands do not follow the motion.
    pub fn begin(name: &str, setup: HandsSetup) -> Outcome<Self> {
        let folder = folder::fresh(name)?;
        let HandsSetup {
            motions,
            distance_m,
            predicts,
            network,
            seed,
        } = setup;
        write_traces(&folder, &motions)?;
        let godot = Godot::find()?;
        let server =
            SyncedServer::start(&folder, &game_server().set("segmentation_offload", false))?;
        let [sender, mut receiver, host, guest] = players(&godot, &folder)?;
        if !predicts {
            receiver.run("SyncedSession.max_prediction_msec = 0")?;
        }
        let start_relay = |to: SocketAddr, seed: u64| Relay::start(to, network, seed);
        let sender = RelayedPlayer {
            player: sender,
            relay: start_relay(server.address(), seed)?,
        };
        let receiver = RelayedPlayer {
            player: receiver,
            relay: start_relay(server.address(), seed + 1)?,
        };
        let port = free_udp_port()?;
        let mut host = RelayedPlayer {
            player: host,
            relay: start_relay((Ipv4Addr::LOCALHOST, port).into(), seed + 2)?,
        };
        let mut guest = RelayedPlayer {
            player: guest,
            relay: start_relay(host.relay.address(), seed + 3)?,
        };
        let mut sender = open_synced(sender, &server, &folder, 0.0)?;
        let receiver = open_synced(receiver, &server, &folder, distance_m)?;
        let requested_at = Instant::now();
        sender.player.run("world.take()")?;
        sender.player.until("world.are_taken()")?;
        let requested = [requested_at, Instant::now()];
        let began = open_built_in(&mut host.player, &mut guest, port, &folder)?;
        thread::sleep(LOOKED_AFTER);
        Ok(Self {
            synced_truths: synced_truths(&mut sender.player, &motions, requested)?,
            built_in_truths: motions.map(|motion| GroundTruth::new(motion, began)),
            network,
            server,
            sender,
            receiver,
            host,
            guest,
        })
    }

    /// Measures both systems for `span`.
    ///
    /// # Errors
    /// Fails if a player does not answer.
    pub fn measure(&mut self, span: Duration) -> Outcome<Measurement> {
        let before = self.relays().map(Relay::traffic);
        let began = Instant::now();
        for player in self.recording_players() {
            player.run("act(\"FrameRecorder\").start()")?;
        }
        thread::sleep(span);
        let after = self.relays().map(Relay::traffic);
        let seconds = began.elapsed().as_secs_f64();
        // Reading the frames stalls a player, which the others must not record.
        for player in self.recording_players() {
            player.run("act(\"FrameRecorder\").stop()")?;
        }
        let mut frames = Vec::new();
        for player in self.recording_players() {
            frames.push(recorded_frames(player)?);
        }
        let [of_sender, of_receiver, of_guest] = &frames[..] else {
            return Err(Failure::new("a player did not record frames"));
        };
        let traffic: [Traffic; 3] = std::array::from_fn(|index| after[index].since(before[index]));
        let pauses = frames.iter().map(|frames| longest_pause_msec(frames));
        Ok(Measurement {
            network: self.network,
            seconds,
            pause_msec: pauses.fold(0.0, f64::max),
            synced: SyncedResult {
                errors: Errors::of(of_receiver, &self.synced_truths),
                delay_msec: median_msec(of_receiver, |frame| {
                    frame.unix_usec - frame.hands[0].at_usec
                }),
                clock_off_msec: median_msec(of_sender, |frame| {
                    frame.session_usec - frame.unix_usec
                }),
                frames: of_receiver.len(),
                sender: traffic[0],
                receiver: traffic[1],
            },
            built_in: BuiltInResult {
                errors: Errors::of(of_guest, &self.built_in_truths),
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
    pub fn set_network(&mut self, network: NetworkConditions) {
        self.network = network;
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
        self.host.player.run("world.leave()")?;
        let Self {
            server,
            sender,
            receiver,
            host,
            guest,
            ..
        } = self;
        for player in [sender.player, receiver.player, guest.player, host.player] {
            player.quit()?;
        }
        server.stop()
    }

    fn relays(&self) -> [&Relay; 4] {
        [&self.sender, &self.receiver, &self.host, &self.guest].map(|relayed| &relayed.relay)
    }

    fn recording_players(&mut self) -> [&mut Player; 3] {
        [&mut self.sender, &mut self.receiver, &mut self.guest].map(|relayed| &mut relayed.player)
    }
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
    ahead_m: f64,
) -> Outcome<RelayedPlayer> {
    let player = &mut relayed.player;
    player.run(&format!("SyncedHands.folder = {folder:?}"))?;
    player.run("open(\"synced_hands\"); FrameRecorder.begin(player, world)")?;
    player.run(&format!("world.stand({ahead_m:?})"))?;
    let url = server.url_by(relayed.relay.address());
    player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
    player.until("SyncedSession.is_joined()")?;
    Ok(relayed)
}

/// Returns the time at which the host's hands began to move.
fn open_built_in(
    host: &mut Player,
    guest: &mut RelayedPlayer,
    port: u16,
    folder: &Path,
) -> Outcome<f64> {
    let open = "open(\"built_in_hands\"); FrameRecorder.begin(player, world)";
    for player in [&mut *host, &mut guest.player] {
        player.run(open)?;
    }
    host.run(&format!(
        "Engine.max_fps = {BUILT_IN_SENDER_FPS}; world.host({port})"
    ))?;
    let relay = guest.relay.address().port();
    guest.player.run(&format!("world.join({relay})"))?;
    for player in [&mut *host, &mut guest.player] {
        player.until("world.is_connected_to_peer()")?;
    }
    host.get(&format!("world.begin({folder:?})"))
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

fn median_msec(frames: &[HandsFrame], usec: impl Fn(&HandsFrame) -> f64) -> f64 {
    Distribution::from_iter(frames.iter().map(usec)).median() / 1e3
}
