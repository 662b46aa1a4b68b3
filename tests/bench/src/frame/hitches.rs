//! The report's section on the longest frames of a session, and on the wait for a level.

use std::{thread, time::Duration};

use synced_harness::{Outcome, player::all_run};

use super::{
    SETTLING,
    games::{Exports, Game, MEASURED, Networking},
};
use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, find, table},
    section::{Chapter, Section},
    target::FigureTarget,
};

pub(crate) const SECTION: Section = Section {
    name: "hitches",
    seconds: 240,
    measure,
    chapter,
};

const ABOUT: &str = "\
The games are those of the previous section. Of a level's nodes, 75% have three variables, 15% \
have a live transform, and 10% are bodies. Its scene is already loaded.

- *level change* and *leaving* are the main thread's processor time in the worst frame. The \
built-in's leaving includes an error that the release template prints for each synchronizer.
- *hosting* and *joining* are what they add to the worst frame while the level is open. The \
*budget* is the default of `apply_budget_usec`.
- With a round trip, the figures are the time until every node of the guest has entered its view: \
from its join with the level open, from its opening of a *known level* that the host has, and from \
the host's change to a *new level*.";

const BUDGET_MS: f64 = 2.0;
const ROUND_TRIP_MS: usize = 80;
/// Only every so many nodes are watched while frames are measured, because that takes time too.
const WATCH_STRIDE: usize = 50;
const IDLE: Duration = Duration::from_millis(500);
const COMPARED: [&str; 2] = ["level change", "leaving"];
const KNOWN: &str = "known level";
const FULL: [Workload; 2] = [Workload::Frames(2_000), Workload::Waits(5_000)];
const SMALLEST: [Workload; 2] = [Workload::Frames(20), Workload::Waits(20)];

/// Each has the number of nodes in the level.
#[derive(Debug, Clone, Copy)]
enum Workload {
    Frames(usize),
    Waits(usize),
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    let workloads = bench.by_length(FULL, FULL, SMALLEST);
    let exports = Exports::create(SECTION.name)?;
    bench.repeat(&workloads, settings, |_, workload| match workload {
        Workload::Frames(nodes) => frames(&exports, nodes),
        Workload::Waits(nodes) => waits(&exports, nodes),
    })
}

fn settings(workload: Workload) -> RunSettings {
    match workload {
        Workload::Frames(nodes) => RunSettings::new([("nodes", nodes)]),
        Workload::Waits(nodes) => {
            RunSettings::new([("nodes", nodes), ("round_trip_ms", ROUND_TRIP_MS)])
        }
    }
}

fn frames(exports: &Exports, nodes: usize) -> Outcome<Vec<Sample>> {
    let mut samples = Vec::new();
    let mut play = |networking: Networking| {
        let mut game = exports.start(networking, MEASURED, None)?;
        let begin = format!("game.prepare_levels({nodes}, {WATCH_STRIDE}); game.enter_level(0)");
        all_run(game.players(), &begin)?;
        let subjects = networking.subjects();
        let mut connect = |game: &mut Game, player: usize, name: &str| {
            let idle = game.watch_idle(IDLE)?;
            let worst = worst_frames(game, |game| {
                game.connect_player(player)?;
                game.until_for(player, "game.is_level_ready(0)")
            })?;
            for index in 0..=player {
                let (subject, added) = (subjects[index], worst[index] - idle[index][0]);
                samples.push(Sample::new(subject, name, "ms", added));
                samples.push(Sample::new(
                    subject,
                    &per_budget(name),
                    "",
                    added / BUDGET_MS,
                ));
            }
            Outcome::Ok(())
        };
        connect(&mut game, 0, "hosting")?;
        connect(&mut game, 1, "joining")?;
        let change = worst_frames(&mut game, |game| {
            // Godot's own multiplayer needs the level in the guest first.
            let mut guest_first = game.players().iter_mut().rev();
            guest_first.try_for_each(|player| player.run("game.change_level(1)"))?;
            game.until("game.is_level_ready(1)")
        })?;
        let mut leaving = vec![0.0; MEASURED];
        for player in (0..MEASURED).rev() {
            let leave = |game: &mut Game| game.players()[player].run("await game.leave()");
            leaving[player] = worst_frames(&mut game, leave)?[player];
        }
        game.end().map(|()| [change, leaving])
    };
    let (ours, theirs) = (play(Networking::Synced)?, play(Networking::BuiltIn)?);
    for (name, (ours, theirs)) in COMPARED.into_iter().zip(ours.iter().zip(&theirs)) {
        for (index, subject) in Networking::Synced.subjects().iter().enumerate() {
            let (built_in, ratio) = (Networking::BuiltIn.subjects(), ours[index] / theirs[index]);
            samples.extend([
                Sample::new(subject, name, "ms", ours[index]),
                Sample::new(built_in[index], name, "ms", theirs[index]),
                Sample::new(subject, &per_built_in(name), "", ratio),
            ]);
        }
    }
    Ok(samples)
}

/// Returns each player's worst frame during an event and the work that follows it, in milliseconds.
fn worst_frames(game: &mut Game, event: impl FnOnce(&mut Game) -> Outcome) -> Outcome<Vec<f64>> {
    all_run(game.players(), "meter.begin_worst()")?;
    event(game)?;
    thread::sleep(SETTLING);
    let players = game.players().iter_mut();
    players
        .map(|player| player.get("meter.end_worst()"))
        .collect()
}

fn waits(exports: &Exports, nodes: usize) -> Outcome<Vec<Sample>> {
    const GUEST: usize = 1;
    let mut game = exports.start(Networking::Synced, MEASURED, None)?;
    let begin = format!("game.prepare_levels({nodes}, 1); game.enter_level(0)");
    all_run(game.players(), &begin)?;
    game.players()[GUEST].run(&format!("game.delay_network({ROUND_TRIP_MS})"))?;
    game.connect_player(0)?;
    let mut samples = Vec::new();
    let mut wait = |game: &mut Game, name, level, event: &dyn Fn(&mut Game) -> Outcome| {
        game.until_for(0, &format!("game.has_synced_nodes({nodes})"))?;
        thread::sleep(SETTLING);
        let began: f64 = game.host().get("Time.get_unix_time_from_system()")?;
        event(game)?;
        game.until(&format!("game.is_level_ready({level})"))?;
        let ready_at: f64 = game.players()[GUEST].get("game.last_entry_time")?;
        samples.push(Sample::new("guest", name, "s", ready_at - began));
        Outcome::Ok(())
    };
    wait(&mut game, "join", 0, &|game| game.connect_player(GUEST))?;
    let change = |game: &mut Game| game.host().run("game.change_level(1)");
    wait(&mut game, "new level", 1, &change)?;
    game.host().run("game.enter_level(2)")?;
    game.until_for(0, "game.is_level_ready(2)")?;
    let follow = |game: &mut Game| game.players()[GUEST].run("game.enter_level(2)");
    wait(&mut game, KNOWN, 2, &follow)?;
    game.end().map(|()| samples)
}

fn per_budget(name: &str) -> String {
    format!("{name} / budget")
}

fn per_built_in(name: &str) -> String {
    format!("{name} / built-in")
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let [frames, waits] = FULL.map(settings);
    let target = |player, settings: &RunSettings, figure: &str, unit, at_most| FigureTarget {
        what: format!("hitches, {settings}: {player}, {figure}"),
        measured: find(samples, player, settings, figure),
        unit,
        at_most,
    };
    let targets = vec![
        target("host", &frames, &per_budget("hosting"), "times", 2.0),
        target("guest", &frames, &per_budget("joining"), "times", 2.0),
        target("guest", &waits, "join", "s", 3.0),
    ];
    Ok(Chapter {
        title: "Long frames, and the wait for a level",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets,
        ..Chapter::default()
    })
}
