//! `synced-bench vr-crowd`: measures rooms of VR players, each with a head and two hands.
//!
//! Every player sends its motion through a real session. A few viewers also show the others as the
//! addon does, and compare each pose with the true motion. The rest only count bytes.

mod board;
mod errors;
mod people;
mod player;
mod screen;
mod stage;

use std::sync::Arc;

use synced_bench::{BenchError, BenchResult, VR_CROWD_TARGETS};
use synced_client::SessionConfig;
use synced_protocol::{
    room::{RoomOptions, RoomRequest},
    time::Micros,
};

use self::{
    board::{Board, Phase},
    people::Person,
    player::VrPlayer,
    stage::{RealStage, ServerSetup, Stage, VirtualStage},
};
use crate::{
    figure_list::FigureList,
    options::{Options, VrCrowdOptions, VrScenario},
};

/// The number of players with a screen, in all rooms together.
const VIEWERS: usize = 8;
/// The fewest players in a reduced room.
const PLAYERS_MIN: usize = 3;
/// The time in which rates, levels of detail and playout delays settle.
const WARM_UP: Micros = Micros::from_secs(3);
const POLL: Micros = Micros::from_millis(2);
/// The timeout for each player's join.
const JOIN_TIME_MAX: Micros = Micros::from_secs(60);

#[derive(Debug, Clone, Copy)]
struct Scenario {
    name: &'static str,
    rooms: usize,
    /// The players of each room, and the area of their square.
    players: usize,
    area_m2: f64,
    servers: u16,
    player_bandwidth: Option<u32>,
    /// The number of players who may be joining at once.
    joining_max: usize,
}

const ROOM: Scenario = Scenario {
    name: "room",
    rooms: 1,
    players: 8,
    area_m2: 5.0 * 5.0,
    servers: 1,
    player_bandwidth: None,
    joining_max: 16,
};
const ROOMS: Scenario = Scenario {
    name: "rooms",
    rooms: 25,
    ..ROOM
};
const CROWD: Scenario = Scenario {
    name: "crowd",
    players: 200,
    area_m2: 30.0 * 30.0,
    player_bandwidth: Some(56_000),
    ..ROOM
};
const CLUSTER: Scenario = Scenario {
    name: "cluster",
    players: 500,
    area_m2: 2.5 * CROWD.area_m2,
    servers: 5,
    ..CROWD
};

/// Runs the selected scenarios.
///
/// # Errors
/// Fails if a server exits, or if a player cannot join or is disconnected.
pub(crate) fn measure(options: &Options, run: &VrCrowdOptions) -> BenchResult<FigureList> {
    if options.url.is_some() {
        return Err(BenchError::new(
            "vr-crowd starts its own servers: remove --url",
        ));
    }
    let mut figures = FigureList::default();
    for scenario in &run.only {
        let mut play = |scenario: Scenario| {
            let played = scenario
                .reduced(run.percent)
                .play(options, run, &mut figures);
            played.map_err(|error| BenchError::new(format_args!("{}: {error}", scenario.name)))
        };
        match scenario {
            VrScenario::Room => play(ROOM)?,
            VrScenario::Rooms => play(ROOMS)?,
            VrScenario::Crowd => play(CROWD)?,
            VrScenario::Cluster => play(CLUSTER)?,
        };
    }
    VR_CROWD_TARGETS
        .into_iter()
        .for_each(|target| figures.set_target(target));
    Ok(figures)
}

impl Scenario {
    fn reduced(self, percent: u32) -> Self {
        let reduce = |count: usize| (count * percent as usize).div_ceil(100);
        if self.rooms > 1 {
            return Self {
                rooms: reduce(self.rooms),
                ..self
            };
        }
        let players = reduce(self.players).max(PLAYERS_MIN);
        Self {
            players,
            area_m2: self.area_m2 * players as f64 / self.players as f64,
            ..self
        }
    }

    fn play(
        self,
        options: &Options,
        run: &VrCrowdOptions,
        figures: &mut FigureList,
    ) -> BenchResult {
        let Self {
            name,
            servers,
            player_bandwidth,
            ..
        } = self;
        let players = self.rooms * self.players;
        let setup = ServerSetup {
            servers,
            players,
            player_bandwidth,
        };
        let mut stage: Box<dyn Stage> = if run.virtual_time || servers > 1 {
            Box::new(VirtualStage::start(options, setup)?)
        } else {
            Box::new(RealStage::start(options, setup)?)
        };
        let board = Arc::<Board>::default();
        self.gather(options, &mut *stage, &board)?;
        board.begin(Phase::WarmUp);
        stage.run(WARM_UP);
        board.begin(Phase::Measure);
        figures.add(name, "players", "", players as f64);
        let rates = stage.measure(Micros::from_secs(run.seconds.into()), name, figures)?;
        await_players(&mut *stage, &board, 0)?;

        figures.add(
            name,
            "received mean",
            "IP kB/s",
            rates.iter().sum::<f64>() / players as f64 / 1e3,
        );
        figures.add(
            name,
            "received max",
            "IP kB/s",
            rates.into_iter().fold(0.0, f64::max) / 1e3,
        );
        board.errors().report(name, figures);
        Ok(())
    }

    fn gather(self, options: &Options, stage: &mut dyn Stage, board: &Arc<Board>) -> BenchResult {
        // An odd step spreads the viewers over the threads and over the places in a room.
        let viewer_step = (self.rooms * self.players / VIEWERS) | 1;
        for room in 0..self.rooms {
            let people: Arc<[_]> = Person::crowd(
                self.players,
                self.area_m2.sqrt(),
                stage.session_time(),
                room as u64,
            )
            .into();
            for person in 0..self.players {
                let number = room * self.players + person;
                let mut config = SessionConfig::new(options.game(), format!("player {number}"));
                if self.rooms > 1 {
                    config.room = RoomRequest::JoinOrCreate(Box::new(RoomOptions {
                        name: format!("room {room}"),
                        ..RoomOptions::default()
                    }));
                }
                stage.add(VrPlayer::new(
                    config,
                    board,
                    &people,
                    person,
                    number.is_multiple_of(viewer_step),
                ))?;
                await_players(stage, board, self.joining_max - 1)?;
            }
        }
        await_players(stage, board, 0)
    }
}

/// Waits until at most `joining` players are not ready.
///
/// # Errors
/// Fails with the first failure of any player, or on a timeout.
fn await_players(stage: &mut dyn Stage, board: &Board, joining: usize) -> BenchResult {
    for _ in 0..JOIN_TIME_MAX.0 / POLL.0 {
        let records = board.records();
        if let Some(failure) = records.iter().find_map(|it| it.failure.as_ref()) {
            return Err(BenchError::new(failure));
        }
        if records.iter().filter(|it| !it.is_ready).count() <= joining {
            return Ok(());
        }
        drop(records);
        stage.run(POLL);
    }
    Err(BenchError::new(format_args!(
        "a player was not ready within {} s",
        JOIN_TIME_MAX.as_secs_f64()
    )))
}
