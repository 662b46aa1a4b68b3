//! Rounds at a drawer: one or two players pull it, and the first lets go, freezes or leaves. The
//! drawer must come to rest where the last running hand has left it.

use glam::Vec3;
use synced_physics::Jurisdiction;
use synced_protocol::time::Micros;
use synced_testbed::Random;

use super::{
    engine::RADIUS_M,
    exit::Exit,
    game::{Game, Shown},
    referee::check_rest,
};
use crate::{
    checker::{Invariant, Violation, ensure},
    report::RunReport,
};

/// Where a hand waits, out of the drawer's way.
const HOME: Vec3 = Vec3::new(0.0, RADIUS_M + 0.5, 0.0);
const HAND_M_S: f32 = 0.6;
/// The hands aim at places within this distance from the middle of the rail.
const TRAVEL_M: f32 = 0.2;
/// A hand that has arrived keeps still for this long, so that the drawer stands still too.
const STEADYING: Micros = Micros::from_millis(500);
/// The drawer must rest within this time after the last release or return.
const REST_TIME: Micros = Micros::from_millis(3_500);
/// A steady hand leaves the drawer this near to its aim.
const AIM_ERROR_M: f32 = 0.03;
/// A drawer slides less far from the speed of a hand that catches up after a long frame.
const SLIDE_MAX_M: f32 = 0.25;
/// When the hands begin to move, and when they have steadied the drawer, in the time of a round.
const PULL_AT: Micros = Micros::from_millis(1_200);
const STEADY_AT: Micros = Micros::from_millis(2_700);

pub(super) struct Drawer {
    round: Round,
    hands: Vec<Vec3>,
    /// No round begins after this time.
    ends_at: Micros,
}

#[derive(Debug)]
struct Round {
    starts_at: Micros,
    /// The first player, and the second one.
    parts: [Part; 2],
    /// How the first player leaves the drawer instead of letting go.
    exit: Option<Exit>,
    /// The places on the rail: at the start, after the common pull, and after the second player's.
    from_m: f32,
    aim_m: f32,
    last_aim_m: Option<f32>,
    /// The last time at which a player had something left to do.
    busy_at: Micros,
}

/// What one player does in a round. The times are those of the round.
#[derive(Debug)]
struct Part {
    seat: usize,
    grabs_at: Option<Micros>,
    ends_at: Micros,
    stage: Stage,
    /// The place of the drawer relative to the hand, along the rail.
    offset_m: f32,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Stage {
    Waiting,
    Pulling,
    /// The game is frozen. It lets go at this virtual time, or in its first tick after that.
    Returning(Micros),
    /// The second player waits until its screen shows no other hand, and then pulls.
    Relieving,
    PullingAlone {
        moved_at: Micros,
    },
    Done,
}

impl Drawer {
    pub(super) fn new(random: &mut Random, seats: usize, [from, to]: [Micros; 2]) -> Self {
        Self {
            round: Round::new(random, seats, from, 0.0),
            hands: vec![HOME; seats],
            ends_at: to,
        }
    }

    /// The time until which the present round lasts, as far as it is known.
    pub(super) fn busy_until(&self) -> Micros {
        self.round.busy_at + REST_TIME
    }

    /// Plays one tick of a seat.
    pub(super) fn play(
        &mut self,
        seat: usize,
        game: &mut Game,
        now: Micros,
        random: &mut Random,
    ) -> Option<Exit> {
        let (hand, round) = (&mut self.hands[seat], &mut self.round);
        if round.parts.iter().any(|part| part.stage != Stage::Done) {
            round.busy_at = round.busy_at.max(now);
        }
        let role = round.parts.iter().position(|part| part.seat == seat);
        let drawer = game.balls().next().filter(|_| now >= round.starts_at);
        let (aim_m, exit) = match role.zip(drawer) {
            Some((role, drawer)) => round.play(role, game, &drawer, hand.x, now, random),
            None => (0.0, None),
        };
        let step_m = HAND_M_S * game.length().as_secs_f64() as f32;
        *hand = hand.move_towards(HOME.with_x(aim_m), step_m);
        game.move_paddle(*hand);
        exit
    }

    /// Checks a round that is over, and begins the next one.
    pub(super) fn check<'a>(
        &mut self,
        games: impl Iterator<Item = &'a Game> + Clone,
        now: Micros,
        random: &mut Random,
        report: &mut RunReport,
    ) -> Result<(), Violation> {
        let round = &self.round;
        let is_over = round.parts.iter().all(|part| part.stage == Stage::Done);
        let Some(first) = games.clone().next() else {
            return Ok(());
        };
        if !is_over || now < self.busy_until() {
            return Ok(());
        }
        games
            .clone()
            .try_for_each(|game| check_rest(game, first, 1))?;
        let place_m = first
            .balls()
            .next()
            .map_or(f32::NAN, |ball| ball.position.x);
        let (name, [from_m, to_m]) = round.outcome();
        ensure!(
            (from_m..=to_m).contains(&place_m),
            KeptWork,
            "the drawer rests at {place_m} after {round:?}"
        );
        if round.starts_at < self.ends_at && now < self.ends_at {
            report.count(name);
            self.round = Round::new(random, self.hands.len(), now, place_m);
        }
        Ok(())
    }
}

impl Round {
    fn new(random: &mut Random, seats: usize, starts_at: Micros, from_m: f32) -> Self {
        let mut time = |range_ms| Micros::from_millis(random.between(range_ms));
        let (grabs_at, joins_at) = (time([0, 300]), time([700, 1_000]));
        let (ends_at, apart) = (time([1_300, 3_500]), time([0, 300]));
        // The log ends the hold of a sleeper at once, and that of a silent game after seconds.
        let exits = [
            None,
            None,
            Some(Exit::Stall(time([100, 1_000]))),
            Some(Exit::Stall(time([3_000, 8_000]))),
            Some(Exit::Sleep(time([100, 2_500]))),
            Some(Exit::Leave),
        ];
        let first = random.index(seats);
        let second = (first + 1 + random.index(seats - 1)) % seats;
        let part = |seat, grabs_at, ends_at| Part {
            seat,
            grabs_at,
            ends_at,
            stage: Stage::Waiting,
            offset_m: 0.0,
        };
        let joins_at = random.chance(0.6).then_some(joins_at);
        let [aim_m, last_aim_m] = [(); 2].map(|()| TRAVEL_M * (2.0 * random.unit() as f32 - 1.0));
        Self {
            starts_at,
            parts: [
                part(first, Some(grabs_at), ends_at + Micros::from_millis(150)),
                part(second, joins_at, ends_at + apart),
            ],
            exit: random.pick(&exits),
            from_m,
            aim_m,
            last_aim_m: random.chance(0.6).then_some(last_aim_m),
            busy_at: starts_at,
        }
    }

    /// Returns the place on the rail toward which the hand moves from `hand_m`.
    fn play(
        &mut self,
        role: usize,
        game: &mut Game,
        drawer: &Shown,
        hand_m: f32,
        now: Micros,
        random: &mut Random,
    ) -> (f32, Option<Exit>) {
        let (part, time) = (&mut self.parts[role], now - self.starts_at);
        let is_alone = game.pullers().all(|player| player == game.me());
        let mut grab = |game: &mut Game| {
            if game.held().is_none() {
                game.grab(drawer.id);
                part.offset_m = drawer.position.x - hand_m;
            }
        };
        let (mut aim_m, mut exit) = (None, None);
        part.stage = match part.stage {
            Stage::Waiting | Stage::Pulling if time >= part.ends_at => match (role, self.exit) {
                (0, Some(Exit::Stall(pause) | Exit::Sleep(pause))) => {
                    exit = self.exit;
                    Stage::Returning(now + pause + Micros::from_millis(random.pick(&[0, 15, 500])))
                }
                (0, Some(Exit::Leave)) => {
                    exit = self.exit;
                    Stage::Done
                }
                (1, _) if self.last_aim_m.is_some() => Stage::Relieving,
                _ => Stage::Returning(now),
            },
            Stage::Waiting if part.grabs_at.is_some_and(|at| time >= at) => {
                grab(game);
                Stage::Pulling
            }
            Stage::Pulling => {
                aim_m = (time >= PULL_AT).then_some(self.aim_m);
                Stage::Pulling
            }
            Stage::Relieving
                if is_alone && drawer.holders[1].is_none_or(|partner| partner == game.me()) =>
            {
                grab(game);
                Stage::PullingAlone { moved_at: now }
            }
            // The log has refused the grab.
            Stage::PullingAlone { .. } if game.held().is_none() => Stage::Relieving,
            Stage::PullingAlone { moved_at } if now < moved_at + STEADYING => {
                aim_m = self.last_aim_m;
                let is_there =
                    aim_m.is_some_and(|aim_m| (aim_m - part.offset_m - hand_m).abs() < 1e-4);
                Stage::PullingAlone {
                    moved_at: if is_there { moved_at } else { now },
                }
            }
            Stage::PullingAlone { .. } => Stage::Returning(now),
            Stage::Returning(at) if now >= at => {
                game.let_go();
                Stage::Done
            }
            stage => stage,
        };
        let idle_m = if part.stage == Stage::Done {
            0.0
        } else {
            hand_m
        };
        (aim_m.map_or(idle_m, |aim_m| aim_m - part.offset_m), exit)
    }

    /// Returns the name of the round, and the part of the rail on which the drawer must rest.
    fn outcome(&self) -> (&'static str, [f32; 2]) {
        let around = |aim_m: f32| [aim_m - AIM_ERROR_M, aim_m + AIM_ERROR_M];
        let is_frozen = matches!(self.exit, Some(Exit::Stall(_) | Exit::Sleep(_)));
        match self.last_aim_m {
            Some(aim_m) if is_frozen => ("pulls after a frozen hand", around(aim_m)),
            Some(aim_m) => ("pulls after another hand", around(aim_m)),
            None if self.parts.iter().all(|part| part.ends_at >= STEADY_AT) => {
                ("steady releases", around(self.aim_m))
            }
            None => (
                "releases in motion",
                [
                    self.from_m.min(self.aim_m) - SLIDE_MAX_M,
                    self.from_m.max(self.aim_m) + SLIDE_MAX_M,
                ],
            ),
        }
    }
}
