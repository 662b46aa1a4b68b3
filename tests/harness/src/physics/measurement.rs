//! One run of the crate scenario, from the first push to killing a player.

use std::time::Duration;

use glam::DVec3;
use synced_transport::NetworkConditions;

use super::{
    Sharing,
    agreement::{common_span_usec, distances_mm},
    crates_session::{CratesSession, Recorded, wait},
    falls::longest_stop_msec,
    recording::Recording,
    touches::{answers, jump_mm, jumps},
};
use crate::{
    Outcome, apply::frame_times::FrameTimes, clock, distribution::Distribution, player::all_run,
    relay::Traffic,
};

/// How long the crates are recorded after being thrown into the air, in seconds.
const BURST_S: f64 = 2.0;
/// The crates that are dropped, and their height in meters. They fall for 1.7 s.
const DROPPED: std::ops::Range<usize> = 0..12;
const DROP_HEIGHT_M: f64 = 15.0;
/// How long the crates fall before their simulating player is disrupted, in seconds.
const FALLING_S: f64 = 0.5;
/// How long the recording continues after the disruption, in seconds.
const AFTERWARDS_S: f64 = 2.5;
/// The duration of the simulating player's hitch.
const HITCH_MSEC: u32 = 100;
/// The deadline for another player to take over a killed player's simulation, in microseconds.
const TAKEN_OVER_USEC: f64 = 250_000.0;
/// The maximum number of checks for agreement, and the interval between them.
const LOOKS_MAX: usize = 40;
const LOOK_S: f64 = 0.25;

/// The result of a measurement. Distances are in millimeters.
#[derive(Debug, Clone, PartialEq)]
pub struct PhysicsMeasurement {
    /// The replication method.
    pub sharing: Sharing,
    /// The number of ticks until a crate reacts to a touch by a player who is not the host.
    pub answer_ticks: Distribution,
    /// The position jumps of crates that the local player touched, for players who are not the
    /// host.
    pub jumps_mm: Distribution,
    /// The same jumps for a host, which are caused by the physics engine alone.
    pub host_jumps_mm: Distribution,
    /// The distances between two players' positions of the same moving crate, each at the time that
    /// it is meant to show.
    pub apart_mm: Distribution,
    /// The same distances at one instant, which include the players' delays.
    pub apart_at_once_mm: Distribution,
    /// The remaining disagreement once all crates are at rest.
    pub rest: Rest,
    /// The upstream and downstream bandwidth of the busiest link during play, in kbit/s.
    pub play_kbits: [f64; 2],
    /// The same bandwidths while all crates are in the air.
    pub burst_kbits: [f64; 2],
    /// The main-thread time per frame for replication while all crates are in the air, for the
    /// slowest player.
    pub main_thread: Option<FrameTimes>,
    /// The position jumps of falling crates for remote players, without and with a hitch of the
    /// simulating player.
    pub hitch_jumps_mm: [Distribution; 2],
    /// The result of killing the simulating player.
    pub after_kill: AfterKill,
}

/// The disagreement between players once all crates are at rest.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Rest {
    /// The largest distance between two players' positions of a crate, in millimeters.
    pub apart_mm: f64,
    /// The number of crates whose transforms are not bit-identical for all players.
    pub differing: usize,
    /// The total number of crates.
    pub crates: usize,
}

/// The effect on other players when the player who simulates falling crates is killed.
#[derive(Debug, Clone, PartialEq)]
pub struct AfterKill {
    /// How long a crate hung in mid-air, in milliseconds.
    pub stop_msec: f64,
    /// The distances between the players' positions after the takeover deadline.
    pub apart_mm: Distribution,
}

impl Rest {
    fn of(players: &[Vec<[f64; 12]>]) -> Self {
        let [first, others @ ..] = players else {
            return Self::default();
        };
        let differs = |index: &usize| others.iter().any(|other| other[*index] != first[*index]);
        let apart = others.iter().flat_map(|other| first.iter().zip(other));
        let apart = apart.map(|(one, other)| origin(one).distance(origin(other)));
        Self {
            apart_mm: apart.fold(0.0, f64::max) * 1e3,
            differing: (0..first.len()).filter(differs).count(),
            crates: first.len(),
        }
    }
}

/// Returns a transform's position, which is its last three numbers.
fn origin(transform: &[f64; 12]) -> DVec3 {
    DVec3::from_slice(&transform[9..])
}

/// Plays the whole game once.
///
/// # Errors
/// Fails if a process does not start or the crates do not come to rest.
pub fn measure(
    sharing: Sharing,
    network: NetworkConditions,
    play: Duration,
    seed: u64,
) -> Outcome<PhysicsMeasurement> {
    let mut session = CratesSession::begin(sharing, network, seed)?;
    let played = session.record("play", |players| {
        all_run(
            players,
            &format!("act(\"CratesPlayer\").play({})", play.as_secs_f64()),
        )?;
        players
            .iter_mut()
            .try_for_each(|player| player.until("act(\"CratesPlayer\").is_done()"))
    })?;
    let rest = rest(&mut session)?;
    let burst = session.record("burst", |players| {
        players[0].run("world.burst()")?;
        wait(BURST_S);
        Ok(())
    })?;
    session.wait_for_rest()?;
    let hitch_jumps_mm = [hitch(&mut session, 0)?, hitch(&mut session, HITCH_MSEC)?];
    let after_kill = kill(&mut session)?;
    session.end()?;

    let hosts = usize::from(sharing == Sharing::MultiplayerSynchronizer);
    let all: Vec<_> = played.players.iter().collect();
    let jumps_of = |player: usize| {
        let others = all.iter().enumerate();
        let others = others.filter_map(|(index, other)| (index != player).then_some(*other));
        jumps(all[player], &others.collect::<Vec<_>>())
    };
    Ok(PhysicsMeasurement {
        sharing,
        answer_ticks: all[hosts..]
            .iter()
            .flat_map(|player| answers(player))
            .collect(),
        jumps_mm: (hosts..all.len()).flat_map(jumps_of).collect(),
        host_jumps_mm: (0..hosts).flat_map(jumps_of).collect(),
        apart_mm: distances_mm(&all, common_span_usec(&all), Recording::position_meant_for),
        apart_at_once_mm: distances_mm(&all, common_span_usec(&all), Recording::position_at),
        rest,
        play_kbits: busiest_kbits(&played),
        burst_kbits: busiest_kbits(&burst),
        main_thread: burst
            .players
            .iter()
            .filter_map(main_thread)
            .max_by(|a, b| a.p99_ms.total_cmp(&b.p99_ms)),
        hitch_jumps_mm,
        after_kill,
    })
}

/// Waits until all crates are at rest and all players agree, which can take a while longer.
fn rest(session: &mut CratesSession) -> Outcome<Rest> {
    session.wait_for_rest()?;
    let mut rest = Rest::default();
    for _ in 0..LOOKS_MAX {
        rest = Rest::of(&session.transforms()?);
        if rest.differing == 0 {
            break;
        }
        wait(LOOK_S);
    }
    Ok(rest)
}

/// Stalls the first player while the crates that it dropped are falling. Returns the position jumps
/// of those crates for the other players.
fn hitch(session: &mut CratesSession, msec: u32) -> Outcome<Distribution> {
    let recorded = session.record(&format!("hitch-{msec}"), |players| {
        players[0].run(&drop_crates())?;
        wait(FALLING_S);
        players[0].run(&format!("OS.delay_msec({msec})"))?;
        wait(AFTERWARDS_S);
        Ok(())
    })?;
    session.wait_for_rest()?;
    let of_player = |player: &Recording| -> Vec<_> {
        let ticks = fallen_ticks(player);
        let ticks = DROPPED.flat_map(|body| ticks.clone().map(move |tick| (body, tick)));
        ticks
            .filter_map(|(body, tick)| jump_mm(player, body, tick))
            .collect()
    };
    Ok(recorded.players[1..].iter().flat_map(of_player).collect())
}

/// The first player drops crates, and is killed while they fall.
fn kill(session: &mut CratesSession) -> Outcome<AfterKill> {
    let mut killed_usec = 0.0;
    let recorded = session.record("kill", |players| {
        players[0].run(&drop_crates())?;
        wait(FALLING_S);
        killed_usec = clock::now().unix_micros() as f64;
        players.remove(0).kill()?;
        wait(AFTERWARDS_S);
        Ok(())
    })?;
    let survivors: Vec<_> = recorded.players.iter().collect();
    let bodies: Vec<_> = DROPPED.collect();
    let stops = survivors
        .iter()
        .map(|player| longest_stop_msec(player, &bodies, killed_usec));
    let span = killed_usec + TAKEN_OVER_USEC..common_span_usec(&survivors).end;
    Ok(AfterKill {
        stop_msec: stops.fold(0.0, f64::max),
        apart_mm: distances_mm(&survivors, span, Recording::position_at),
    })
}

fn drop_crates() -> String {
    format!(
        "world.drop(range({}, {}), {DROP_HEIGHT_M})",
        DROPPED.start, DROPPED.end
    )
}

/// Returns the ticks after the dropped crates reached their start height. Moving them there does
/// not count as a jump.
fn fallen_ticks(recording: &Recording) -> std::ops::Range<usize> {
    let is_high = |tick: &super::recording::Tick| {
        let mut dropped = DROPPED;
        dropped.all(|body| f64::from(tick.crates[body].position.y) > 0.9 * DROP_HEIGHT_M)
    };
    let first = recording.ticks.iter().position(is_high);
    first.map_or(0, |first| first + 1)..recording.ticks.len()
}

fn busiest_kbits(recorded: &Recorded) -> [f64; 2] {
    let kbits = |bytes: u64| bytes as f64 * 8.0 / 1e3 / recorded.seconds;
    let busiest =
        |bytes: fn(&Traffic) -> u64| recorded.traffic.iter().map(bytes).max().unwrap_or(0);
    [
        |traffic: &Traffic| traffic.up.bytes,
        |traffic: &Traffic| traffic.down.bytes,
    ]
    .map(|of| kbits(busiest(of)))
}

fn main_thread(recording: &Recording) -> Option<FrameTimes> {
    FrameTimes::of(
        recording
            .frames
            .iter()
            .map(|(_, taken_usec)| *taken_usec as u64)
            .collect(),
    )
}
