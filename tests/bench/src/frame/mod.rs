//! What networking adds to the frames of whole games, in a release template.
//!
//! Each measurement plays the same scenes without networking, with the addon, and with Godot's own
//! multiplayer. Machines differ severalfold, so the targets are ratios within one run.

mod games;
pub(crate) mod hitches;
mod section;

use std::time::Duration;

use synced_harness::{Outcome, player::all_run, voice::SoundServer};

use self::games::{Exports, Game, MEASURED, Networking};
use crate::report::samples::Sample;

pub(crate) use self::section::SECTION;

const PARTY_PLAYERS: usize = 4;
/// The synced nodes of `open_party()`.
const PARTY_NODES: usize = 320;
const PARTY_BALLS: usize = 10;
/// The things in 20 sockets and four hands.
const PARTY_ATTACHED: usize = 24;
const CALLS: usize = 10;
/// The number of frames with calls, of which the median counts.
const CALL_FRAMES: usize = 9;
/// The number of changes to resting nodes, of which the slowest counts.
const CHANGES: usize = 25;
/// The time in which the work of opening a scene ends.
const SETTLING: Duration = Duration::from_secs(3);
const SCAN: &str = "await meter.median_msec(game.scan)";

const CHANGE: &str = "slowest change";
const PER_CONTROL: &str = "added / control";
const PER_SCAN: &str = "added / scan";
const PER_BUILT_IN: &str = "added / built-in";

/// What a level at rest consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resting {
    Variables,
    Transforms,
    Bodies,
}

#[derive(Debug, Clone, Copy)]
enum Workload {
    Party,
    /// The party with held things, filled sockets and speech.
    BusyParty,
    Level(Resting, usize),
    /// Calls among so many nodes with variables.
    Calls(usize),
    /// Spawns of so many bodies, among so many nodes with variables.
    Spawns(usize, usize),
}

impl Workload {
    /// `span` is the duration of each steady measurement.
    fn measure(self, exports: &Exports, span: Duration) -> Outcome<Vec<Sample>> {
        match self {
            Self::Party => party(exports, span, false),
            Self::BusyParty => party(exports, span, true),
            Self::Level(kind, count) => level(exports, span, kind, count),
            Self::Calls(nodes) => calls(exports, nodes),
            Self::Spawns(bodies, nodes) => spawns(exports, bodies, nodes),
        }
    }
}

fn party(exports: &Exports, span: Duration, is_busy: bool) -> Outcome<Vec<Sample>> {
    let play = |networking, sound: Option<&SoundServer>| {
        let mut game = exports.start(networking, PARTY_PLAYERS, sound)?;
        game.connect()?;
        if networking != Networking::None {
            add_avatars(&mut game)?;
        }
        game.open("game.open_party()", PARTY_NODES)?;
        game.until(&format!("game.count_awake() <= {PARTY_BALLS}"))?;
        let speech = sound.map(|sound| sound.speak(span + 30 * SETTLING));
        let _speech = speech.transpose()?;
        if sound.is_some() {
            all_run(game.measured(), "game.take_things()")?;
            game.until(&format!("game.count_attached() == {PARTY_ATTACHED}"))?;
            game.until(&format!("game.count_speakers() == {MEASURED}"))?;
        }
        game.watch(SETTLING)?;
        let frames = game.watch(span)?;
        game.end().map(|()| frames)
    };
    let control = play(Networking::None, None)?;
    let mut samples = frame_samples(Networking::None, &control);
    let mut compare = |networking, frames: Vec<[f64; 2]>| {
        let added = frames.iter().map(|[ms, _]| ms - control[0][0]);
        samples.extend(frame_samples(networking, &frames));
        samples.extend(added_samples(networking, added, PER_CONTROL, control[0][0]));
    };
    if is_busy {
        let sound = SoundServer::start(exports.folder())?;
        sound.plug_in("microphone")?;
        compare(Networking::Synced, play(Networking::Synced, Some(&sound))?);
    } else {
        for networking in [Networking::Synced, Networking::BuiltIn] {
            compare(networking, play(networking, None)?);
        }
    }
    Ok(samples)
}

fn add_avatars(game: &mut Game) -> Outcome {
    for (number, player) in game.players().iter_mut().enumerate() {
        player.run(&format!("game.add_avatars({})", number < MEASURED))?;
    }
    game.host().run("game.spawn_avatars()")?;
    game.until(&format!("game.count_avatars() == {PARTY_PLAYERS}"))
}

fn level(exports: &Exports, span: Duration, kind: Resting, count: usize) -> Outcome<Vec<Sample>> {
    let mut game = exports.start(Networking::None, 1, None)?;
    open_level(&mut game, kind, count)?;
    let control = game.watch(span)?;
    let mut samples = frame_samples(Networking::None, &control);
    let (ratio, unit_ms) = match kind {
        Resting::Variables => (PER_SCAN, scan_ms(&mut game, &mut samples)?),
        Resting::Transforms | Resting::Bodies => (PER_CONTROL, control[0][0]),
    };
    game.end()?;
    for networking in [Networking::Synced, Networking::BuiltIn] {
        let mut game = exports.start(networking, MEASURED, None)?;
        game.connect()?;
        let empty = game.watch(span)?;
        open_level(&mut game, kind, count)?;
        let frames = game.watch(span)?;
        if (networking, kind) == (Networking::Synced, Resting::Variables) {
            let changes = format!("await game.longest_change_msec({CHANGES})");
            let subject = networking.subjects()[0];
            samples.push(Sample::new(
                subject,
                CHANGE,
                "ms",
                game.host().get(&changes)?,
            ));
        }
        game.end()?;
        let added = frames.iter().zip(empty);
        let added = added.map(|([ms, _], [empty_ms, _])| ms - empty_ms);
        samples.extend(frame_samples(networking, &frames));
        samples.extend(added_samples(networking, added, ratio, unit_ms));
    }
    Ok(samples)
}

fn open_level(game: &mut Game, kind: Resting, count: usize) -> Outcome {
    let thing = match kind {
        Resting::Variables => "prop",
        Resting::Transforms => "mover",
        Resting::Bodies => "body",
    };
    game.open(&format!("game.open_level({thing:?}, {count})"), count)?;
    game.until("game.count_awake() == 0")?;
    game.watch(SETTLING).map(drop)
}

/// Measures one scan in the control, and adds it to the samples.
fn scan_ms(control: &mut Game, samples: &mut Vec<Sample>) -> Outcome<f64> {
    let ms = control.host().get(SCAN)?;
    let subject = Networking::None.subjects()[0];
    samples.push(Sample::new(subject, "scan", "ms", ms));
    Ok(ms)
}

fn calls(exports: &Exports, nodes: usize) -> Outcome<Vec<Sample>> {
    let (mut control, mut samples) = (exports.start(Networking::None, 1, None)?, Vec::new());
    open_level(&mut control, Resting::Variables, nodes)?;
    let scan_ms = scan_ms(&mut control, &mut samples)?;
    control.end()?;
    for networking in [Networking::Synced, Networking::BuiltIn] {
        let mut game = exports.start(networking, MEASURED, None)?;
        game.connect()?;
        open_level(&mut game, Resting::Variables, nodes)?;
        let call = format!("await meter.added_msec(game.call_prop.bind({CALLS}), {CALL_FRAMES})");
        let added: f64 = game.host().get(&call)?;
        let sent = CALLS * CALL_FRAMES;
        game.players()[1].until(&format!("game.count_calls() == {sent}"))?;
        game.end()?;
        samples.extend(added_samples(networking, [added], PER_SCAN, scan_ms));
    }
    Ok(samples)
}

fn spawns(exports: &Exports, bodies: usize, nodes: usize) -> Outcome<Vec<Sample>> {
    let play = |networking| {
        let mut game = exports.start(networking, MEASURED, None)?;
        game.connect()?;
        game.open("game.open_spawner()", 1)?;
        open_level(&mut game, Resting::Variables, nodes)?;
        let spawn = format!("await meter.added_msec(game.spawn_bodies.bind({bodies}), 1)");
        let added: f64 = game.host().get(&spawn)?;
        game.until(&format!("game.count_bodies() == {bodies}"))?;
        game.end().map(|()| added)
    };
    let (built_in, mut samples) = (play(Networking::BuiltIn)?, Vec::new());
    for (networking, added) in [
        (Networking::None, play(Networking::None)?),
        (Networking::Synced, play(Networking::Synced)?),
        (Networking::BuiltIn, built_in),
    ] {
        samples.extend(added_samples(networking, [added], PER_BUILT_IN, built_in));
    }
    Ok(samples)
}

fn frame_samples(networking: Networking, frames: &[[f64; 2]]) -> Vec<Sample> {
    let players = networking.subjects().iter().zip(frames);
    players
        .flat_map(|(subject, &[ms, fps])| {
            Sample::list(subject, &[("frame", "ms", ms), ("rate", "fps", fps)])
        })
        .collect()
}

/// Returns each player's added time, and its `ratio` to `unit_ms`.
fn added_samples(
    networking: Networking,
    added_ms: impl IntoIterator<Item = f64>,
    ratio: &str,
    unit_ms: f64,
) -> Vec<Sample> {
    let players = networking.subjects().iter().zip(added_ms);
    players
        .flat_map(|(subject, ms)| {
            Sample::list(subject, &[("added", "ms", ms), (ratio, "", ms / unit_ms)])
        })
        .collect()
}
