//! Table tennis, catch and a duel between two bots: offline, with `SyncedNode`, and with
//! `MultiplayerSynchronizer`.

mod cell;
mod points;
mod strikes;

use clap::{Args, builder::PossibleValuesParser};
use synced_harness::Outcome;

use self::{
    cell::CELLS,
    points::{CATCHES_LOST, JUMP, RETURNS_LOST, SCORED},
};
use crate::{
    report::{
        bench::Bench,
        samples::{Sample, table},
        section::{Chapter, Section},
        target::{FigureTarget, Limit},
    },
    synchronizer::Replication,
};

pub(crate) const SECTION: Section = Section {
    name: "rally",
    seconds: 530,
    measure: measure_all,
    chapter,
};

const OURS: &str = Replication::SyncedNode.name();
pub(crate) const TARGETS: [Limit; 5] = [
    Limit::new(OURS, RETURNS_LOST, "%", 3.0),
    Limit::new(OURS, CATCHES_LOST, "%", 3.0),
    Limit::new(OURS, SCORED, "%", 2.0),
    Limit::new(OURS, JUMP, "mm", 100.0),
    Limit::new(OURS, strikes::MISJUDGED, "%", 5.0),
];

const ABOUT: &str = "\
Two bots play three games at 5, 10 and 15 m/s: table tennis with colliding paddles, table tennis \
with scripted hits and a ball with drag, spin and a scripted force, and catch over 5 m. Each bot \
aims at the ball on its own screen. The round trip is that between the players. One of them hosts, \
except with the *dedicated* server, where each player's link has 2% loss and 10 ms of jitter. With \
`MultiplayerSynchronizer`, one player always hosts, across the same links. That player simulates \
the ball, and accepts every scripted hit and catch of the other.\n\n\
A point is a serve and four returns, or three throws. A return counts if the opponent sees it \
bounce on their half and come within reach. *lost* is the share of the offline count that is \
missing, so a miss also loses the rest of its point. Offline, it is the share of all that were \
possible. A point is *scored differently* if the two screens show its first fault in different \
flights, and *confirmed wrongly* if a confirmed hit differs between the players or matches neither \
screen. A *jump* is the part of a tick's movement that the ball's speed does not explain. *past \
the hand* is the farthest that a thrower sees a caught ball behind the catcher.\n\n\
    In the duel, the bots take turns to strike with a blade of 2 cm. The defender stands, or \
    parries or dodges some 100 ms before the blade arrives on its screen. A strike is *misjudged* \
    if its result for the attacker is another one, and *disputed* if the players' results differ. \
    The *host's bias* is the difference between the misjudged strikes of the two players.";

#[derive(Debug, Args)]
pub(crate) struct RallyOptions {
    /// The network, frame rate and physics engine, named after the round trip or the server
    #[arg(value_parser = PossibleValuesParser::new(CELLS.map(|cell| cell.name)))]
    cell: String,
    /// The number of points of each game at each speed; a round takes 25 s
    #[arg(long, value_name = "NUMBER", default_value_t = 2)]
    rounds: u32,
    /// The seed of the simulated network
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// Measures one cell.
///
/// # Errors
/// Fails if a player does not start, cannot join, or logs an error.
pub(crate) fn measure(options: &RallyOptions) -> Outcome<Vec<Sample>> {
    let cell = CELLS.iter().find(|cell| cell.name == options.cell);
    cell.map_or(Ok(Vec::new()), |cell| {
        cell.play(options.rounds, options.seed)
    })
}

fn measure_all(bench: &mut Bench<'_>) -> Outcome {
    let (rounds, seed) = (bench.by_length(4, 2, 1), bench.seed());
    let cells = &CELLS[..bench.by_length(CELLS.len(), CELLS.len(), 1)];
    cells
        .iter()
        .try_for_each(|cell| bench.once(&cell.settings(), 1, || cell.play(rounds, seed)))
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    let target = |limit: &Limit| {
        let cells = samples.iter().filter(|sample| limit.applies_to(sample));
        let worst = cells.map(|sample| sample.value).reduce(f64::max);
        FigureTarget {
            what: format!("rally (worst conditions): {OURS}, {}", limit.figure),
            measured: worst.map(|value| [value].into_iter().collect()),
            unit: limit.unit,
            at_most: limit.at_most,
        }
    };
    Ok(Chapter {
        title: "Table tennis and catch",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: TARGETS.iter().map(target).collect(),
        ..Chapter::default()
    })
}
