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
    engine::{GRAVITY, RADIUS_M},
    game::{Game, HAND, HEAD, Shown},
};
use crate::checker::{Invariant, Violation, ensure};

/// The players return to their places in the first part of a round.
pub(super) const ROUND: Micros = Micros::from_millis(2_600);
const PAUSE_S: f32 = 1.2;
const THRUST_M_S: f32 = 2.4;
const REACTION_M_S: f32 = 5.0;
const FLIGHT_S: f32 = 0.6;
const JUMP_MAX_M: f32 = 0.3;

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
}

/// One player's progress in the present round.
#[derive(Debug, Default, Clone)]
struct Fighter {
    round: Option<usize>,
    /// The time in the round at which the attack has come near on this screen, in seconds.
    alarm_s: Option<f32>,
    has_thrown: bool,
    /// Whether this screen has shown the flying target leave its course.
    is_deflected: bool,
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
            Block, DelayedDodge, Dodge, ForgedBlock, ForgedDodge, ForgedHit, Skeet, Stand,
        };
        let is_ranged = random.below(2) == 0;
        let exchanges: &[_] = match (is_ranged, seats.contains(&0)) {
            (true, _) => &[Stand, Block, Dodge, Skeet],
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
        let rounds = (0..rounds)
            .map(|_| Round {
                exchange: random.pick(exchanges),
                owns_balls: random.below(2) == 0,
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

    /// Plays one tick of a seat, and checks each round at its end.
    pub(super) fn play(
        &mut self,
        seat: usize,
        game: &mut Game,
        now: Micros,
        count: impl FnOnce(&'static str),
    ) -> Result<(), Violation> {
        let Some(role) = self
            .seats
            .iter()
            .position(|other| *other == seat)
            .filter(|_| now >= self.starts_at)
        else {
            return Ok(());
        };
        let elapsed = (now - self.starts_at).0;
        let (number, seconds) = (
            (elapsed / ROUND.0) as usize,
            (elapsed % ROUND.0) as f32 / 1e6 - PAUSE_S,
        );
        if self.fighters[role].round != Some(number) {
            if let Some(round) = self.fighters[role]
                .round
                .and_then(|last| self.rounds.get(last))
            {
                count(self.check(role, *round, game)?);
            }
            self.prepare(role, number, game);
        }
        let Some(round) = self.rounds.get(number).copied() else {
            return Ok(());
        };
        if seconds < 0.0 {
            self.fighters[role].confirmed = game.confirmed().len();
        }
        game.hold_back_notices(
            round.exchange == Exchange::DelayedDodge && number % 2 != role && seconds < 1.0,
        );
        if number % 2 == role {
            self.attack(role, round.exchange, seconds, game)
        } else {
            self.defend(role, round.exchange, seconds, game)
        }
        for ball in game.balls().filter(|_| seconds > 0.0) {
            let is_target = (ball.id.spawner() == Some(game.me())) != (number % 2 == role);
            self.fighters[role].is_deflected |= is_target && ball.velocity.x.abs() > 0.2;
            let is_smooth = ball.jump.length() < JUMP_MAX_M;
            ensure!(
                is_smooth,
                SmoothMotion,
                "{} sees {ball:?} in {round:?}",
                game.me()
            );
        }
        Ok(())
    }

    /// Returns the name of the round's outcome.
    fn check(&self, role: usize, round: Round, game: &Game) -> Result<&'static str, Violation> {
        let (fighter, mut found) = (&self.fighters[role], Outcome::default());
        let is = |id: NodeId, counter| {
            id.spawner().is_some_and(|player| {
                player != PlayerId::SERVER && id == NodeId::spawned(player, counter)
            })
        };
        // A ball is out of play once it has hit the floor or a wall.
        for signal in &game.confirmed()[fighter.confirmed..] {
            match &signal.contact {
                ReportedContact::Hit(target) if is(target.anchor, HEAD) => found.hits += 1,
                ReportedContact::Hit(target) if is(target.anchor, HAND) => found.blocks += 1,
                ReportedContact::Hit(target) if game.ownership(target.anchor).is_some() => {
                    found.meetings += 1
                }
                ReportedContact::Hit(_)
                    if found != Outcome::default() || round.exchange == Exchange::Dodge =>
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
        };
        ensure!(
            found
                == Outcome {
                    hits,
                    blocks,
                    meetings
                }
                && fighter.is_deflected == (meetings > 0),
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
