//! `synced-bench vr-crowd`: measures rooms of VR players, each with a head and two hands.
//!
//! Every player has a real session and connection. A few viewers show the others as the addon does,
//! and each pose is compared with the present one. The rest only generate load and count bytes.

mod board;
mod errors;
mod generator;
mod motion_sender;
mod objects;
mod options;
mod people;
mod player;
mod scenario;
mod scenery;
mod screen;
mod section;
mod stage;
mod virtual_link;
mod voice;

use std::{mem, sync::Arc};

use synced_client::SessionConfig;
use synced_harness::{Failure, Outcome, distribution::Distribution};
use synced_protocol::{
    room::{RoomOptions, RoomRequest},
    time::Micros,
};
use synced_testbed::motion::Clip;
use synced_transport::{NetworkConditioner, NetworkConditions};

use self::{
    board::{Board, Join, Phase, PlayerRecord},
    options::VrScenario,
    people::Person,
    player::{Role, VrPlayer},
    scenario::Scenario,
    scenery::Scenery,
    stage::{RealStage, ServerSetup, Stage, VirtualStage},
};
use crate::{
    report::samples::{LatencyHistogram, Sample},
    setup::Setup,
};

pub(crate) use self::{
    options::VrCrowdOptions,
    section::{SECTION, TARGETS},
};

/// The time in which rates, levels of detail and playout delays settle.
const WARM_UP: Micros = Micros::from_secs(6);
const POLL: Micros = Micros::from_millis(2);
/// The timeout for each player's join.
const JOIN_TIME_MAX: Micros = Micros::from_secs(60);

/// The slow link's round trip and its bandwidth after the drop, and the time that the server has to
/// adapt.
const SLOW_ROUND_TRIP: Micros = Micros::from_millis(50);
const SLOW_BITS_PER_SECOND: u64 = 1_000_000;
const ADAPTING_TIME: Micros = Micros::from_secs(2);

/// The ratios of the world to its seen nodes, each with the figure and the unit that it compares.
const COMPARED: [[&str; 3]; 3] = [
    ["received ratio", "received mean", "IP kB/s"],
    ["join bytes ratio", "join bytes", "kB"],
    ["join time ratio", "join time", "ms"],
];

/// Runs the selected scenarios.
///
/// # Errors
/// Fails if a server exits, or if a player cannot join or is disconnected.
pub(crate) fn measure(setup: &Setup, options: &VrCrowdOptions) -> Outcome<Vec<Sample>> {
    let hands = options.motion.clip()?;
    let play = |scenario: Scenario| {
        let played = scenario
            .reduced(options.percent)
            .play(setup, options, &hands);
        played.map_err(|error| Failure::new(format_args!("{}: {error}", scenario.name)))
    };
    let mut samples = Vec::new();
    for name in &options.only {
        let mut played = play((*name).into())?;
        if matches!(name, VrScenario::World) {
            let seen = play(scenario::SEEN_NODES)?;
            let ratios = ratios(&played, &seen);
            played.extend(seen.into_iter().chain(ratios));
        }
        samples.extend(played);
    }
    Ok(samples)
}

fn ratios(world: &[Sample], seen: &[Sample]) -> [Sample; 3] {
    COMPARED.map(|[name, figure, unit]| {
        let value = |samples: &[Sample]| {
            let found = samples
                .iter()
                .find(|sample| sample.figure == figure && sample.unit == unit);
            found.map_or(f64::NAN, |sample| sample.value)
        };
        Sample::new("world / seen nodes", name, "", value(world) / value(seen))
    })
}

impl Scenario {
    fn play(self, setup: &Setup, options: &VrCrowdOptions, hands: &Clip) -> Outcome<Vec<Sample>> {
        let Self {
            name,
            servers,
            player_bandwidth,
            ..
        } = self;
        let (players, builders) = (self.rooms * self.players, usize::from(self.nodes > 0));
        let size = ServerSetup {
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
        let mut stage: Box<dyn Stage> = if (options.virtual_time || servers > 1) && link.is_none() {
            Box::new(VirtualStage::start(setup, size, options.link)?)
        } else {
            Box::new(RealStage::start(setup, size, link.clone())?)
        };
        let board = Arc::<Board>::default();
        self.gather(setup, &mut *stage, &board, hands, options)?;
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
        let measured = stage.measure(Micros::from_secs(options.seconds.into()), name)?;
        let mut frames = mem::take(&mut *board.frames());
        if options.objects.is_some() {
            for frame in &mut frames {
                frame.poses.retain(|pose| pose.person == 0);
            }
        }
        await_players(&mut *stage, &board, 0)?;
        let records = board.records().clone();
        drop(stage);
        let counted = if self.has_slow_link {
            0..1
        } else {
            builders..measured.received.len()
        };
        let records = &records[counted.clone()];
        let samples = [
            vec![Sample::new(name, "players", "", players as f64)],
            measured.samples,
            self.received(&measured.received[counted]),
            self.joins(records),
            self.confirmations(records),
            errors::samples(name, &frames),
        ];
        Ok(samples.concat())
    }

    fn received(self, rates: &[f64]) -> Vec<Sample> {
        let rates: Distribution = rates.iter().map(|bytes| bytes / 1e3).collect();
        let figures = [
            ("received mean", "IP kB/s", rates.mean()),
            ("received max", "IP kB/s", rates.quantile(1.0)),
        ];
        Sample::list(self.name, &figures)
    }

    fn joins(self, records: &[PlayerRecord]) -> Vec<Sample> {
        if self.nodes == 0 {
            return Vec::new();
        }
        let median = |of: fn(Join) -> f64| {
            Distribution::from_iter(records.iter().filter_map(|record| record.join.map(of)))
                .median()
        };
        let figures = [
            ("join nodes", "", median(|join| join.nodes as f64)),
            ("join bytes", "kB", median(|join| join.bytes as f64 / 1e3)),
            (
                "join time",
                "ms",
                median(|join| join.time.as_secs_f64() * 1e3),
            ),
        ];
        Sample::list(self.name, &figures)
    }

    fn confirmations(self, records: &[PlayerRecord]) -> Vec<Sample> {
        let mut times = LatencyHistogram::default();
        for time in records.iter().flat_map(|record| &record.confirmations) {
            times.record(*time);
        }
        if times.count() == 0 {
            return Vec::new();
        }
        let figures = [
            ("confirmations", "", times.count() as f64),
            ("confirmation p50", "ms", times.quantile_ms(0.5)),
            ("confirmation p95", "ms", times.quantile_ms(0.95)),
            ("confirmation max", "ms", times.quantile_ms(1.0)),
        ];
        Sample::list(self.name, &figures)
    }

    fn gather(
        self,
        setup: &Setup,
        stage: &mut dyn Stage,
        board: &Arc<Board>,
        hands: &Clip,
        options: &VrCrowdOptions,
    ) -> Outcome {
        // An odd step spreads the viewers over the places in a room.
        let viewer_step = (self.rooms * self.players / usize::from(options.viewers)) | 1;
        for room in 0..self.rooms {
            let people: Arc<[_]> = Person::crowd(
                self.players,
                self.area_m2.sqrt(),
                stage.session_time(),
                hands,
                room as u64,
            )
            .into();
            if self.nodes > 0 {
                // The builder joins first, so it is the host, who has every node in range.
                let scenery = Scenery::new(
                    self.nodes,
                    self.omits_unseen.then(|| self.area_m2.sqrt() as f32),
                );
                let config = SessionConfig::new(setup.game(), "builder");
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
                let mut config = SessionConfig::new(setup.game(), format!("player {number}"));
                if self.rooms > 1 {
                    config.room = RoomRequest::JoinOrCreate(Box::new(RoomOptions {
                        name: format!("room {room}"),
                        ..RoomOptions::default()
                    }));
                }
                let role = match (self.has_slow_link, number, options.objects) {
                    (true, 0, _) => Role::Prober,
                    (false, 0, Some(objects)) => Role::Mover(objects.into()),
                    (false, ..) if number.is_multiple_of(viewer_step) => Role::Viewer,
                    _ => Role::Counter,
                };
                let mut player = VrPlayer::new(config, board, &people, person, role);
                if let Some(step) = self.talker_step {
                    player = player.with_voice(person.is_multiple_of(step));
                }
                stage.add(player)?;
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
        if let Some(failure) = records.iter().find_map(|record| record.failure.as_ref()) {
            return Err(Failure::new(failure));
        }
        if records.iter().filter(|record| !record.is_ready).count() <= joining {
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
