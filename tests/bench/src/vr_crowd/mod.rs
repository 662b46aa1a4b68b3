//! `synced-bench vr-crowd`: measures rooms of VR players, each with a head and two hands.
//!
//! Every player sends its motion through a real session. A few viewers also show the others as the
//! addon does, and compare each pose with the true motion. The rest only count bytes.

mod board;
mod errors;
mod people;
mod player;
mod scenery;
mod screen;
mod stage;
mod voice;

use std::sync::Arc;

use synced_bench::{LatencyHistogram, VR_CROWD_TARGETS};
use synced_client::SessionConfig;
use synced_harness::{Failure, Outcome};
use synced_protocol::{
    room::{RoomOptions, RoomRequest},
    time::Micros,
};
use synced_transport::{NetworkConditioner, NetworkConditions};

use self::{
    board::{Board, Join, Phase, PlayerRecord},
    errors::PoseErrors,
    people::Person,
    player::{Role, VrPlayer},
    scenery::Scenery,
    stage::{RealStage, ServerSetup, Stage, VirtualStage},
};
use crate::{
    figure_list::FigureList,
    options::{Options, VrCrowdOptions, VrScenario},
};

/// The number of players with a screen, in all rooms together.
const VIEWERS: usize = 4;
/// Beyond this many players, trackers are sampled at 250 Hz instead of 1 kHz. The samples would
/// otherwise take the server's core, and senders omit most of them anyway.
const FULL_RATE_PLAYERS_MAX: usize = 100;
/// The fewest players in a reduced room.
const PLAYERS_MIN: usize = 3;
/// The time in which rates, levels of detail and playout delays settle.
const WARM_UP: Micros = Micros::from_secs(4);
const POLL: Micros = Micros::from_millis(2);
/// The timeout for each player's join.
const JOIN_TIME_MAX: Micros = Micros::from_secs(60);

/// The slow link's round trip and its bandwidth after the drop, and the time that the server has to
/// adapt.
const SLOW_ROUND_TRIP: Micros = Micros::from_millis(50);
const SLOW_BITS_PER_SECOND: u64 = 1_000_000;
const ADAPTING_TIME: Micros = Micros::from_secs(2);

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
    /// The cells of the scenery's grid, or 0 for no scenery.
    nodes: usize,
    /// Whether the cells that no player sees stay empty.
    omits_unseen: bool,
    /// Whether the first player's link drops. That player is then the only viewer.
    has_slow_link: bool,
    /// If set, all players listen, and one in this many talks.
    talker_step: Option<usize>,
}

/// The figures that are compared between scenarios.
struct Costs {
    received: f64,
    join_bytes: f64,
    join_time: f64,
}

const ROOM: Scenario = Scenario {
    name: "room",
    rooms: 1,
    players: 8,
    area_m2: 5.0 * 5.0,
    servers: 1,
    player_bandwidth: None,
    joining_max: 16,
    nodes: 0,
    omits_unseen: false,
    has_slow_link: false,
    talker_step: None,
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
const HALL: Scenario = Scenario {
    name: "hall",
    players: 100,
    area_m2: 0.5 * CROWD.area_m2,
    ..CROWD
};
const TALKING_CROWD: Scenario = Scenario {
    name: "talking crowd",
    talker_step: Some(10),
    ..CROWD
};
const CLUSTER: Scenario = Scenario {
    name: "cluster",
    players: 500,
    area_m2: 2.5 * CROWD.area_m2,
    servers: 5,
    ..CROWD
};
const WORLD: Scenario = Scenario {
    name: "world",
    players: 20,
    area_m2: 8.0 * 8.0,
    joining_max: 1,
    nodes: 10_000,
    ..ROOM
};
const SEEN_NODES: Scenario = Scenario {
    name: "seen nodes",
    omits_unseen: true,
    ..WORLD
};
const SLOW_LINK: Scenario = Scenario {
    name: "slow link",
    players: 40,
    area_m2: 5.0 * ROOM.area_m2,
    has_slow_link: true,
    ..ROOM
};

/// Runs the selected scenarios.
///
/// # Errors
/// Fails if a server exits, or if a player cannot join or is disconnected.
pub(crate) fn measure(options: &Options, run: &VrCrowdOptions) -> Outcome<FigureList> {
    if options.url.is_some() {
        return Err(Failure::new(
            "vr-crowd starts its own servers: remove --url",
        ));
    }
    let mut figures = FigureList::default();
    for scenario in &run.only {
        let mut play = |scenario: Scenario| {
            let played = scenario
                .reduced(run.percent)
                .play(options, run, &mut figures);
            played.map_err(|error| Failure::new(format_args!("{}: {error}", scenario.name)))
        };
        let costs = play(match scenario {
            VrScenario::Room => ROOM,
            VrScenario::Rooms => ROOMS,
            VrScenario::Hall => HALL,
            VrScenario::Crowd => CROWD,
            VrScenario::TalkingCrowd => TALKING_CROWD,
            VrScenario::Cluster => CLUSTER,
            VrScenario::World => WORLD,
            VrScenario::SlowLink => SLOW_LINK,
        })?;
        if matches!(scenario, VrScenario::World) {
            let (seen, subject) = (play(SEEN_NODES)?, "world / seen nodes");
            figures.add(
                subject,
                "received ratio",
                "",
                costs.received / seen.received,
            );
            figures.add(
                subject,
                "join bytes ratio",
                "",
                costs.join_bytes / seen.join_bytes,
            );
            figures.add(
                subject,
                "join time ratio",
                "",
                costs.join_time / seen.join_time,
            );
        }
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
            nodes: reduce(self.nodes),
            area_m2: self.area_m2 * players as f64 / self.players as f64,
            ..self
        }
    }

    fn play(
        self,
        options: &Options,
        run: &VrCrowdOptions,
        figures: &mut FigureList,
    ) -> Outcome<Costs> {
        let Self {
            name,
            servers,
            player_bandwidth,
            ..
        } = self;
        let (players, builders) = (self.rooms * self.players, usize::from(self.nodes > 0));
        let setup = ServerSetup {
            servers,
            players: players + builders,
            player_bandwidth,
        };
        let link = self.has_slow_link.then(|| NetworkConditioner::new(1));
        let conditions = NetworkConditions {
            round_trip: SLOW_ROUND_TRIP,
            ..NetworkConditions::default()
        };
        link.iter().for_each(|link| link.set(conditions));
        let mut stage: Box<dyn Stage> = if (run.virtual_time || servers > 1) && link.is_none() {
            Box::new(VirtualStage::start(options, setup)?)
        } else {
            Box::new(RealStage::start(options, setup, link.clone())?)
        };
        let board = Arc::<Board>::default();
        self.gather(options, &mut *stage, &board)?;
        board.begin(Phase::WarmUp);
        stage.run(WARM_UP);
        if let Some(link) = link {
            link.set(NetworkConditions {
                bits_per_second: SLOW_BITS_PER_SECOND,
                ..conditions
            });
            stage.run(ADAPTING_TIME);
        }
        board.begin(Phase::Measure);
        figures.add(name, "players", "", players as f64);
        let rates = stage.measure(Micros::from_secs(run.seconds.into()), name, figures)?;
        await_players(&mut *stage, &board, 0)?;
        let counted = if self.has_slow_link {
            0..1
        } else {
            builders..rates.len()
        };
        Ok(self.report(
            &rates[counted.clone()],
            &board.records()[counted],
            &board.errors(),
            figures,
        ))
    }

    fn report(
        self,
        rates: &[f64],
        records: &[PlayerRecord],
        errors: &PoseErrors,
        figures: &mut FigureList,
    ) -> Costs {
        let name = self.name;
        let median = |of: fn(Join) -> f64| {
            let mut values: Vec<_> = records.iter().filter_map(|it| it.join.map(of)).collect();
            values.sort_by(f64::total_cmp);
            values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
        };
        let costs = Costs {
            received: rates.iter().sum::<f64>() / rates.len() as f64,
            join_bytes: median(|join| join.bytes as f64),
            join_time: median(|join| join.time.as_secs_f64()),
        };
        figures.add(name, "received mean", "IP kB/s", costs.received / 1e3);
        figures.add(
            name,
            "received max",
            "IP kB/s",
            rates.iter().copied().fold(0.0, f64::max) / 1e3,
        );
        if self.nodes > 0 {
            figures.add(name, "join nodes", "", median(|join| join.nodes as f64));
            figures.add(name, "join bytes", "kB", costs.join_bytes / 1e3);
            figures.add(name, "join time", "ms", costs.join_time * 1e3);
        }
        let mut times = LatencyHistogram::default();
        records
            .iter()
            .flat_map(|it| &it.confirmations)
            .for_each(|time| times.record(*time));
        if times.count() > 0 {
            figures.add(name, "confirmations", "", times.count() as f64);
            for (figure, share) in [
                ("confirmation p50", 0.5),
                ("confirmation p95", 0.95),
                ("confirmation max", 1.0),
            ] {
                figures.add(name, figure, "ms", times.quantile_ms(share));
            }
        }
        errors.report(name, figures);
        costs
    }

    fn gather(self, options: &Options, stage: &mut dyn Stage, board: &Arc<Board>) -> Outcome {
        // An odd step spreads the viewers over the threads and over the places in a room.
        let viewer_step = (self.rooms * self.players / VIEWERS) | 1;
        let sample_interval =
            Micros::from_millis(if self.rooms * self.players > FULL_RATE_PLAYERS_MAX {
                4
            } else {
                1
            });
        for room in 0..self.rooms {
            let people: Arc<[_]> = Person::crowd(
                self.players,
                self.area_m2.sqrt(),
                stage.session_time(),
                room as u64,
            )
            .into();
            if self.nodes > 0 {
                // The builder joins first, so it is the host, who has every node in range.
                let scenery = Scenery::new(
                    self.nodes,
                    self.omits_unseen.then(|| self.area_m2.sqrt() as f32),
                );
                let config = SessionConfig::new(options.game(), "builder");
                stage.add(VrPlayer::new(
                    config,
                    board,
                    &people,
                    0,
                    Role::Builder(scenery),
                ))?;
                await_players(stage, board, 0)?;
            }
            for person in 0..self.players {
                let number = room * self.players + person;
                let mut config = SessionConfig::new(options.game(), format!("player {number}"));
                if self.rooms > 1 {
                    config.room = RoomRequest::JoinOrCreate(Box::new(RoomOptions {
                        name: format!("room {room}"),
                        ..RoomOptions::default()
                    }));
                }
                let role = match (self.has_slow_link, number) {
                    (true, 0) => Role::Prober,
                    (false, _) if number.is_multiple_of(viewer_step) => Role::Viewer,
                    _ => Role::Counter,
                };
                let mut player = VrPlayer::new(config, board, &people, person, role);
                if let Some(step) = self.talker_step {
                    player = player.with_voice(person.is_multiple_of(step));
                }
                stage.add(player.sampling_every(sample_interval))?;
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
fn await_players(stage: &mut dyn Stage, board: &Board, joining: usize) -> Outcome {
    for _ in 0..JOIN_TIME_MAX.0 / POLL.0 {
        let records = board.records();
        if let Some(failure) = records.iter().find_map(|it| it.failure.as_ref()) {
            return Err(Failure::new(failure));
        }
        if records.iter().filter(|it| !it.is_ready).count() <= joining {
            return Ok(());
        }
        drop(records);
        stage.run(POLL);
    }
    Err(Failure::new(format_args!(
        "a player was not ready within {} s",
        JOIN_TIME_MAX.as_secs_f64()
    )))
}
