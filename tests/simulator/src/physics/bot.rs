//! A player who plays by what its own screen shows.

use std::f32::consts::TAU;

use glam::Vec3;
use synced_physics::{Mode, Mover};
use synced_protocol::{id::NodeId, time::Micros};
use synced_testbed::Random;

use super::{
    engine::{GRAVITY, RADIUS_M},
    game::{GRIP, Game, Shown},
};
use crate::plan::PhysicsGame;

/// The name of the action that gives a ball an invalid velocity.
pub(super) const FUMBLE: &str = "invalid velocities";
const HAND_M_S: f32 = 4.0;
/// A script strikes or grabs a ball at this distance from the paddle, just before they collide.
const REACH_M: f32 = 0.45;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Intent {
    /// Return to the own place, and leave the balls alone.
    Watch,
    Strike,
    /// Run the paddle into a ball.
    Push,
    Grab,
    /// Carry the held ball. Its pose is confirmed afterward, as that of a resting hand is.
    Carry,
    Throw,
}

pub(super) struct Bot {
    game: PhysicsGame,
    seat: usize,
    seats: usize,
    paddle: Vec3,
    intent: Intent,
    /// The virtual time at which the intent ends.
    until: Micros,
    /// Whether the next ball that this player simulates gets a velocity that is not a number.
    fumbles: bool,
}

impl Bot {
    pub(super) fn new(game: PhysicsGame, seat: usize, seats: usize, starts_at: Micros) -> Self {
        Self {
            game,
            seat,
            seats,
            paddle: place(seat, seats),
            intent: Intent::Watch,
            until: starts_at,
            fumbles: false,
        }
    }

    pub(super) const fn paddle(&self) -> Vec3 {
        self.paddle
    }

    pub(super) const fn fumble(&mut self) {
        self.fumbles = true;
    }

    /// Drops what the player holds, and steps back.
    pub(super) fn retire(&mut self, game: &mut Game) {
        game.throw(Vec3::ZERO);
        self.move_toward(place(self.seat, self.seats), game);
    }

    /// Plays one tick. Returns the ball that a script has acted on, and the name of the action.
    pub(super) fn play(
        &mut self,
        game: &mut Game,
        now: Micros,
        random: &mut Random,
    ) -> Option<(NodeId, &'static str)> {
        let own = game
            .balls()
            .find(|ball| ball.mover == Mover::Me && ball.mode == Mode::Awake);
        if let Some(ball) = own
            && std::mem::take(&mut self.fumbles)
        {
            game.strike(ball.id, Vec3::NAN);
            return Some((ball.id, FUMBLE));
        }
        let home = place(self.seat, self.seats);
        let loose = game
            .balls()
            .filter(|ball| ball.mode != Mode::Frozen && self.wants(ball));
        let ball = loose.min_by_key(|ball| ball.position.distance(self.paddle).to_bits());
        let is_on_floor = ball.is_some_and(|ball| ball.position.y < 3.0 * RADIUS_M);
        let chased = ball.filter(|_| is_on_floor || self.game == PhysicsGame::Scramble);
        self.move_toward(chased.map_or(home, |ball| ball.position), game);
        if now >= self.until {
            return self.move_on(game, now, random);
        }
        let ball = ball.filter(|ball| ball.position.distance(self.paddle) < REACH_M)?;
        match self.intent {
            Intent::Strike => {
                game.strike(ball.id, self.aim(ball.position, random));
                self.intend(Intent::Watch, now, 300);
                Some((ball.id, if is_on_floor { "serves" } else { "returns" }))
            }
            Intent::Grab => {
                game.grab(ball.id);
                self.intend(
                    random.pick(&[Intent::Carry, Intent::Throw]),
                    now,
                    random.between([50, 800]),
                );
                Some((ball.id, "grabs"))
            }
            _ => None,
        }
    }

    fn wants(&self, ball: &Shown) -> bool {
        let is_my_turn = self.game == PhysicsGame::Scramble
            || ball.position.y >= 3.0 * RADIUS_M
            || (self.seat == 0 && ball.mover == Mover::Nobody);
        is_my_turn && matches!(self.intent, Intent::Strike | Intent::Push | Intent::Grab)
    }

    fn move_on(
        &mut self,
        game: &mut Game,
        now: Micros,
        random: &mut Random,
    ) -> Option<(NodeId, &'static str)> {
        use Intent::{Carry, Grab, Push, Strike, Throw, Watch};
        match (game.held(), self.game) {
            (Some(id), _) if self.intent == Carry => {
                game.confirm_pose(id);
                self.intend(Throw, now, random.between([0, 500]));
            }
            (Some(id), _) => {
                game.throw(self.aim(self.paddle + GRIP, random));
                self.intend(Watch, now, 400);
                return Some((id, "throws"));
            }
            (None, PhysicsGame::Scramble) => self.intend(
                random.pick(&[Watch, Watch, Strike, Push, Grab]),
                now,
                random.between([500, 2_500]),
            ),
            (None, _) => self.intend(Strike, now, 3_600_000),
        }
        None
    }

    fn intend(&mut self, intent: Intent, now: Micros, ms: u64) {
        (self.intent, self.until) = (intent, now + Micros::from_millis(ms));
    }

    fn move_toward(&mut self, target: Vec3, game: &mut Game) {
        self.paddle = self
            .paddle
            .move_towards(target, HAND_M_S * game.length().as_secs_f64() as f32);
        game.move_paddle(self.paddle);
    }

    /// The velocity with which a ball reaches the place of another player.
    fn aim(&self, from: Vec3, random: &mut Random) -> Vec3 {
        let target = place(self.seat + 1 + random.index(self.seats - 1), self.seats);
        let seconds = 0.5 + 0.4 * random.unit() as f32;
        (target - from) / seconds - GRAVITY * seconds / 2.0
    }
}

/// The players stand on a circle.
fn place(seat: usize, seats: usize) -> Vec3 {
    let (sin, cos) = (TAU * seat as f32 / seats as f32).sin_cos();
    Vec3::new(2.5 * cos, 1.2, 2.5 * sin)
}
