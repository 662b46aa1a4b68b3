//! Duels: two players take turns to attack, and each acts on what its own screen shows.

use glam::Vec3;
use synced_physics::{Jurisdiction, ReportedContact, Scene};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Lane,
    time::Micros,
};
use synced_testbed::Random;

use super::{
    courses::Courses,
    engine::{GRAVITY, RADIUS_M},
    exit::Exit,
    game::{Game, HAND, HEAD, Shown},
    referee::JUMP_MAX_M,
};
use crate::checker::{Invariant, Violation, ensure};

/// The players return to their places in the first part of a round.
pub(super) const ROUND: Micros = Micros::from_millis(2_600);
const PAUSE_S: f32 = 1.2;
/// A long frame before this time in a round must not change its outcome.
const READY_AT: Micros = Micros::from_millis(800);
const THRUST_M_S: f32 = 2.4;
const REACTION_M_S: f32 = 5.0;
const FLIGHT_S: f32 = 0.6;
const RUN_M_S: f32 = 3.0;
/// A bat makes a step of more than its diameter.
const BAT_M_S: f32 = 24.0;
const SLEEP: Micros = Micros::from_millis(600);

/// What happens in a round. In a forged move, the cheater's stream shows it standing still.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Exchange {
    Stand,
    Block,
    Dodge,
    ForgedHit,
    ForgedBlock,
    ForgedDodge,
    /// A forged dodge, whose reports are also held back until after the deadline.
    DelayedDodge,
    Skeet,
    /// The attacker leads a runner by what its screen shows.
    Run,
    /// That runner stops on seeing the ball.
    Stop,
    Bat,
    /// The attacker despawns its ball before the hit is confirmed.
    Despawn,
    /// The attacker sleeps while its ball flies.
    Sleep,
    /// The attacker leaves while its ball flies, which ends the duel.
    Leave,
}

/// The confirmed contacts of a round.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Outcome {
    hits: usize,
    blocks: usize,
    meetings: usize,
}

#[derive(Debug, Clone, Copy)]
struct Round {
    exchange: Exchange,
    owns_balls: bool,
    /// The time after the throw at which a sleep or a departure begins, in seconds.
    exit_s: f32,
    /// Whether a fighter has had a long frame while it had to act.
    is_hitched: bool,
}

/// One player's progress in the present round.
#[derive(Debug, Default, Clone)]
struct Fighter {
    round: Option<usize>,
    /// The time in the round at which the attack has come near on this screen, in seconds.
    alarm_s: Option<f32>,
    has_thrown: bool,
    has_exited: bool,
    /// Whether this screen has shown the flying target leave its course, or the ball leave the bat.
    is_deflected: bool,
    is_out: bool,
    /// The number of confirmed contacts before the round.
    confirmed: usize,
}

pub(super) struct Duel {
    starts_at: Micros,
    /// Whether the players throw balls. Otherwise they thrust their paddles.
    is_ranged: bool,
    rounds: Vec<Round>,
    /// The seat of each of the two roles.
    seats: [usize; 2],
    fighters: [Fighter; 2],
}

impl Duel {
    pub(super) fn new(
        random: &mut Random,
        starts_at: Micros,
        rounds: u64,
        seats: [usize; 2],
    ) -> Self {
        use Exchange::{
            Bat, Block, DelayedDodge, Despawn, Dodge, ForgedBlock, ForgedDodge, ForgedHit, Leave,
            Run, Skeet, Sleep, Stand, Stop,
        };
        let is_ranged = random.below(3) != 0;
        let exchanges: &[_] = match (is_ranged, seats.contains(&0)) {
            (true, _) => &[Stand, Block, Dodge, Skeet, Run, Stop, Bat, Despawn, Sleep],
            // Nobody checks the referee.
            (false, true) => &[Stand, Block, Dodge],
            (false, false) => &[
                Stand,
                Block,
                Dodge,
                ForgedHit,
                ForgedBlock,
                ForgedDodge,
                DelayedDodge,
            ],
        };
        let leaves_in = (is_ranged && random.below(3) == 0).then_some(rounds);
        let rounds = (1..=rounds)
            .map(|number| Round {
                exchange: if leaves_in == Some(number) {
                    Leave
                } else {
                    random.pick(exchanges)
                },
                owns_balls: random.below(2) == 0,
                exit_s: 0.1 + 0.5 * random.unit() as f32,
                is_hitched: false,
            })
            .collect();
        Self {
            starts_at,
            is_ranged,
            rounds,
            seats,
            fighters: Default::default(),
        }
    }

    /// Makes the next player in a seat a spectator.
    pub(super) fn vacate(&mut self, seat: usize) {
        self.seats = self
            .seats
            .map(|own| if own == seat { usize::MAX } else { own });
    }

    /// Records a long frame of a seat, which lasts `from` one time `to` another.
    pub(super) fn hitch(&mut self, seat: usize, from: Micros, to: Micros) {
        for (number, round) in (0..).zip(&mut self.rounds) {
            let starts_at = self.starts_at + Micros(number * ROUND.0);
            round.is_hitched |=
                self.seats.contains(&seat) && to > starts_at + READY_AT && from < starts_at + ROUND;
        }
    }

    /// Plays one tick of a seat, and checks each round at its end.
    pub(super) fn play(
        &mut self,
        seat: usize,
        game: &mut Game,
        courses: &Courses,
        now: Micros,
        count: impl FnOnce(&'static str),
    ) -> Result<Option<Exit>, Violation> {
        let Some(role) = self
            .seats
            .iter()
            .position(|other| *other == seat)
            .filter(|_| now >= self.starts_at)
        else {
            return Ok(None);
        };
        let elapsed = (now - self.starts_at).0;
        let (number, seconds) = (
            (elapsed / ROUND.0) as usize,
            (elapsed % ROUND.0) as f32 / 1e6 - PAUSE_S,
        );
        if self.fighters[role].round != Some(number) {
            // A sleeper may still be returning. Its contacts are compared at the end of the run.
            if let Some(round) = self.fighters[role]
                .round
                .filter(|_| !self.fighters[role].has_exited)
                .and_then(|last| self.rounds.get(last))
            {
                count(self.check(role, *round, game)?);
            }
            self.prepare(role, number, game);
        }
        let Some(round) = self.rounds.get(number).copied() else {
            return Ok(None);
        };
        if seconds < 0.0 {
            self.fighters[role].confirmed = game.confirmed().len();
        }
        game.hold_back_notices(
            round.exchange == Exchange::DelayedDodge && number % 2 != role && seconds < 1.0,
        );
        if number % 2 == role {
            self.attack(role, round.exchange, seconds, game)
        } else if matches!(round.exchange, Exchange::Run | Exchange::Stop) {
            self.run(role, round.exchange, seconds, game)
        } else if round.exchange == Exchange::Bat {
            self.bat(role, seconds, game)
        } else {
            self.defend(role, round.exchange, seconds, game)
        }
        let (fighter, attacks) = (&mut self.fighters[role], number % 2 == role);
        for ball in game.balls().filter(|_| seconds > 0.0) {
            let is_target = (ball.id.spawner() == Some(game.me())) != attacks;
            fighter.is_deflected |= is_target && ball.velocity.x.abs() > 0.2
                || round.exchange == Exchange::Bat && ball.velocity.z.abs() > 0.2;
            // A batted ball reaches the wall within a round trip, and is then out of play.
            fighter.is_out |=
                round.exchange == Exchange::Bat && ball.position.abs().max_element() > 3.0;
            // A sleeper learns late of its ball, the copies of an owned ball return to its owner,
            // and those of a deserted one go to the player who resumes it.
            let is_late = fighter.has_exited
                || round.exchange == Exchange::Sleep && round.owns_balls
                || round.exchange == Exchange::Leave
                || round.is_hitched
                || fighter.is_out;
            let drift_m = is_late.then(|| courses.drift_max_m(game.me(), &ball));
            let is_bounded = ball.jump.length() < JUMP_MAX_M + drift_m.unwrap_or(0.0);
            ensure!(
                is_bounded,
                SmoothMotion,
                "{} sees {ball:?} in {round:?}, after a drift of {drift_m:?} m",
                game.me()
            );
        }
        let exit = match round.exchange {
            Exchange::Sleep => Exit::Sleep(SLEEP),
            Exchange::Leave => Exit::Leave,
            _ => return Ok(None),
        };
        let is_due =
            attacks && seconds > round.exit_s && !std::mem::replace(&mut fighter.has_exited, true);
        Ok(is_due.then_some(exit))
    }

    /// Returns the name of the round's outcome.
    fn check(&self, role: usize, round: Round, game: &Game) -> Result<&'static str, Violation> {
        let (fighter, mut found) = (&self.fighters[role], Outcome::default());
        let is = |id: NodeId, counter| {
            id.spawner().is_some_and(|player| {
                player != PlayerId::SERVER && id == NodeId::spawned(player, counter)
            })
        };
        let mut is_block_ignored = false;
        // A ball is out of play once it has hit the floor or a wall.
        for signal in &game.confirmed()[fighter.confirmed..] {
            match &signal.contact {
                ReportedContact::Hit(target) if is(target.anchor, HEAD) => {
                    ensure!(
                        signal.ball.spawner() == Some(signal.cause),
                        FairContacts,
                        "{signal:?} in {round:?}"
                    );
                    found.hits += 1;
                    is_block_ignored |= found.blocks > 0;
                }
                ReportedContact::Hit(target) if is(target.anchor, HAND) => found.blocks += 1,
                ReportedContact::Hit(target) if game.ownership(target.anchor).is_some() => {
                    found.meetings += 1
                }
                ReportedContact::Hit(_)
                    if found != Outcome::default()
                        || matches!(round.exchange, Exchange::Dodge | Exchange::Stop) =>
                {
                    break;
                }
                _ => {}
            }
        }
        let (name, [hits, blocks, meetings]) = match round.exchange {
            Exchange::Stand => ("hits", [1, 0, 0]),
            Exchange::Block => ("blocks", [0, 1, 0]),
            Exchange::Dodge => ("dodges", [0, 0, 0]),
            Exchange::ForgedHit => ("refused hits", [0, 0, 0]),
            Exchange::ForgedBlock | Exchange::ForgedDodge => ("refused defenses", [1, 0, 0]),
            Exchange::DelayedDodge => ("unanswered hits", [1, 0, 0]),
            Exchange::Skeet => ("flying targets", [0, 0, 1]),
            Exchange::Run => ("hits on a runner", [1, 0, 0]),
            Exchange::Stop => ("runners who stop", [0, 0, 0]),
            Exchange::Bat => ("batted balls", [0, 1, 0]),
            Exchange::Despawn => ("hits by a despawned ball", [1, 0, 0]),
            Exchange::Sleep => ("hits by a sleeping thrower", [1, 0, 0]),
            Exchange::Leave => ("hits by a thrower who has left", [1, 0, 0]),
        };
        // A fighter who misses its moment changes the outcome, and a late guard may still touch the
        // weapon. But no attack hits twice, or after it was blocked.
        let is_timed = !matches!(round.exchange, Exchange::Stand | Exchange::ForgedHit);
        if round.is_hitched && is_timed && found.hits <= 1 && !is_block_ignored {
            return Ok("rounds with a long frame");
        }
        ensure!(
            found
                == Outcome {
                    hits,
                    blocks,
                    meetings
                }
                && fighter.is_deflected == (meetings > 0 || round.exchange == Exchange::Bat),
            FairContacts,
            "{} gets {found:?} in {round:?}, ranged: {}, seats: {:?}, {fighter:?}",
            game.me(),
            self.is_ranged,
            self.seats
        );
        Ok(name)
    }

    fn prepare(&mut self, role: usize, number: usize, game: &mut Game) {
        if self.fighters[role].round.is_none() {
            for counter in [HAND, HEAD] {
                game.spawn(counter, game.me(), Lane::Live, self.head(role));
            }
        }
        self.fighters[role] = Fighter {
            round: Some(number),
            ..Fighter::default()
        };
        if let Some(ball) = ball_of(game, true) {
            game.despawn(ball.id);
        }
        if let Some(round) = self.rounds.get(number).filter(|round| {
            self.is_ranged && (number % 2 == role || round.exchange == Exchange::Skeet)
        }) {
            let owner = if round.owns_balls {
                game.me()
            } else {
                PlayerId::SERVER
            };
            let aside_m = if number % 2 == role { 0.0 } else { -1.0 };
            game.spawn(
                HEAD + 1 + number as u32,
                owner,
                Lane::Body,
                Vec3::new(self.head(role).x * 0.85, RADIUS_M, aside_m),
            );
        }
    }

    fn attack(&mut self, role: usize, exchange: Exchange, seconds: f32, game: &mut Game) {
        let (head, target) = (self.head(role), self.head(1 - role));
        let ready =
            head.move_towards(target, 0.2) + if self.is_ranged { Vec3::Z } else { Vec3::ZERO };
        let hand = if self.is_ranged {
            ready
        } else {
            ready.move_towards(target, THRUST_M_S * seconds.max(0.0))
        };
        game.move_node(HEAD, head, head);
        game.move_node(
            HAND,
            hand,
            if exchange == Exchange::ForgedHit {
                ready
            } else {
                hand
            },
        );
        let target = match (exchange, game.rival(HEAD)) {
            (Exchange::Run | Exchange::Stop, Some(shown)) => shown + Vec3::Z * RUN_M_S * FLIGHT_S,
            _ => target,
        };
        if let Some(ball) = ball_of(game, true)
            && exchange == Exchange::Despawn
            && ball.position.distance(target) < 3.0 * RADIUS_M
        {
            game.despawn(ball.id);
        }
        match ball_of(game, false) {
            Some(clay) if clay.position.y > 1.2 && seconds > 0.0 => {
                self.throw(role, game, |from| {
                    (clay.position - from) / FLIGHT_S + clay.velocity
                })
            }
            None if seconds > 0.0 => self.throw(role, game, |from| {
                (target - from) / FLIGHT_S - GRAVITY * FLIGHT_S / 2.0
            }),
            _ => {}
        }
    }

    fn defend(&mut self, role: usize, exchange: Exchange, seconds: f32, game: &mut Game) {
        let head = self.head(role);
        let guard = head.move_towards(self.head(1 - role), 0.45);
        let is_block = matches!(exchange, Exchange::Block | Exchange::ForgedBlock);
        // Each defense is complete only some 40 ms before the attack arrives on this screen.
        let (weapon, speed) = ball_of(game, false).map_or((game.rival(HAND), THRUST_M_S), |ball| {
            (Some(ball.position), 1.4 * ball.velocity.length())
        });
        let (place, lead_s) = if is_block { (guard, 0.14) } else { (head, 0.1) };
        let alarm_s = &mut self.fighters[role].alarm_s;
        if seconds > 0.0
            && weapon.is_some_and(|weapon| weapon.distance(place) < 2.0 * RADIUS_M + speed * lead_s)
        {
            alarm_s.get_or_insert(seconds);
        }
        let way =
            Vec3::NEG_Z * alarm_s.map_or(0.0, |since| (REACTION_M_S * (seconds - since)).min(0.5));
        for (counter, rest, honest, forged) in [
            (
                HAND,
                guard + Vec3::Z * 0.5,
                Exchange::Block,
                Exchange::ForgedBlock,
            ),
            (HEAD, head, Exchange::Dodge, Exchange::ForgedDodge),
        ] {
            let sent = if exchange == honest { rest + way } else { rest };
            game.move_node(
                counter,
                if exchange == forged || (exchange, counter) == (Exchange::DelayedDodge, HEAD) {
                    rest + way
                } else {
                    sent
                },
                sent,
            );
        }
        if seconds > -0.3 {
            self.throw(role, game, |_| Vec3::new(0.0, 7.0, -2.0));
        }
    }

    fn run(&mut self, role: usize, exchange: Exchange, seconds: f32, game: &mut Game) {
        let alarm_s = &mut self.fighters[role].alarm_s;
        if exchange == Exchange::Stop
            && seconds > 0.0
            && ball_of(game, false).is_some_and(|ball| ball.position.y > 0.5)
        {
            alarm_s.get_or_insert(seconds);
        }
        let stops_s = alarm_s.map_or(1.0, |since| since + 0.2);
        let z = RUN_M_S * (seconds.min(stops_s) + 0.6).abs() - RUN_M_S * 0.6;
        let head = self.head(role).with_z(z.min(3.5));
        game.move_node(HEAD, head, head);
        game.move_node(HAND, head + Vec3::Y, head + Vec3::Y);
    }

    /// Swings across the ball's course, timed by the ball on this screen.
    fn bat(&mut self, role: usize, seconds: f32, game: &mut Game) {
        let head = self.head(role);
        let place = head.move_towards(self.head(1 - role), 0.9).with_y(1.22);
        let due_s = &mut self.fighters[role].alarm_s;
        if let Some(ball) = ball_of(game, false).filter(|ball| ball.position.y > 0.5)
            && seconds > 0.0
            && due_s.is_none_or(|due_s| due_s > seconds + 0.04)
        {
            *due_s = Some(seconds + (place.x - ball.position.x) / ball.velocity.x);
        }
        let z = due_s.map_or(1.0, |due_s| {
            BAT_M_S * (due_s - seconds - game.length().as_secs_f64() as f32) + RADIUS_M
        });
        let hand = place.with_z(z.clamp(-0.5, 1.0));
        game.move_node(HEAD, head, head);
        game.move_node(HAND, hand, hand);
    }

    fn throw(&mut self, role: usize, game: &mut Game, velocity: impl FnOnce(Vec3) -> Vec3) {
        if let Some(ball) = ball_of(game, true)
            && !std::mem::replace(&mut self.fighters[role].has_thrown, true)
        {
            game.strike(ball.id, velocity(ball.position));
        }
    }

    fn head(&self, role: usize) -> Vec3 {
        Vec3::new(
            [-1.0, 1.0][role] * if self.is_ranged { 2.8 } else { 0.7 },
            1.2,
            0.0,
        )
    }
}

fn ball_of(game: &Game, is_own: bool) -> Option<Shown> {
    game.balls()
        .find(|ball| (ball.id.spawner() == Some(game.me())) == is_own)
}
