//! Checks what the screens of all players show.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_physics::{Jurisdiction, Mode, Mover, Scene};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    courses::Courses,
    engine::RADIUS_M,
    game::{Game, Shown},
};
use crate::{
    checker::{Invariant, Violation, ensure},
    report::RunReport,
};

/// All players know of an event after this time, even if a packet is lost several times.
const NEWS_TIME: Micros = Micros::from_millis(1_500);
/// The most that a tick may move a ball beyond the range between standing still and its own step.
const STEP_MAX_M: f32 = 0.1;
/// The largest jump after a touch. Late news may add the way that the copies have come since.
pub(super) const JUMP_MAX_M: f32 = 0.3;
/// Two players who touch a ball within this time may not know of each other.
const CONFLICT_TIME: Micros = Micros::from_millis(400);
/// Copies that are still in one place this long after an event have taken it alike.
const PARTING_TIME: Micros = Micros::from_millis(400);

#[derive(Debug)]
pub(super) struct Referee {
    balls: BTreeMap<NodeId, Record>,
    /// Whether lost packets may still delay the news of one touch.
    may_lose_news: bool,
}

#[derive(Debug, Default)]
struct Record {
    /// The last time at which a conflict, a fault or another ball may have changed the course.
    disturbed_at: Micros,
    /// The last time at which a script has given the ball an invalid velocity.
    fumbled_at: Option<Micros>,
    /// The last player who may have touched the ball, and the time of that.
    touch: (PlayerId, Micros),
    /// The last time at which the ball had one mover, or needed none.
    agreed_at: Micros,
    /// For how long each running game has shown another holder than its copy of the log has.
    misplaced: BTreeMap<PlayerId, Micros>,
}

impl Referee {
    pub(super) const fn new(has_loss: bool) -> Self {
        Self {
            balls: BTreeMap::new(),
            may_lose_news: has_loss,
        }
    }

    /// Records that one screen has learned of something that the others cannot know yet.
    pub(super) fn disturb(&mut self, ball: NodeId, now: Micros) {
        let new = || Record {
            agreed_at: now,
            ..Record::default()
        };
        self.balls.entry(ball).or_insert_with(new).disturbed_at = now;
    }

    /// Records that a ball has to return to its confirmed pose.
    pub(super) fn fumble(&mut self, ball: NodeId, now: Micros) {
        self.disturb(ball, now);
        self.balls.entry(ball).or_default().fumbled_at = Some(now);
    }

    /// Records that a player may have changed a ball's course.
    pub(super) fn touch(&mut self, ball: NodeId, player: PlayerId, now: Micros) {
        let record = self.balls.entry(ball).or_default();
        let (former, at) = std::mem::replace(&mut record.touch, (player, now));
        if former != player && now.since(at) < CONFLICT_TIME {
            record.disturbed_at = now;
        }
    }

    /// Checks one tick on the screen of a game that has run without a pause `since` some time.
    pub(super) fn check_steps(
        &mut self,
        game: &Game,
        courses: &Courses,
        paddle: Vec3,
        since: Micros,
        now: Micros,
        report: &mut RunReport,
    ) -> Result<(), Violation> {
        for ball in game.balls() {
            self.check_holder(game, &ball)?;
            if ball.is_caught {
                report.count("ticks of a flight into a hand");
            }
            let is_near = |other: Vec3| other.distance(ball.position) < 3.0 * RADIUS_M;
            let meets_ball = game.balls().any(|other| {
                other.id != ball.id && other.velocity != ball.velocity && is_near(other.position)
            });
            if is_near(paddle) || game.held() == Some(ball.id) {
                self.touch(ball.id, game.me(), now);
            }
            // A copy jumps past what is in its way, because a glide would count as a touch.
            let is_in_way = |other: Vec3| {
                let share = (ball.position - other).dot(ball.jump) / ball.jump.length_squared();
                let nearest = ball.position - ball.jump * share.clamp(0.0, 1.0);
                nearest.distance(other) < 2.0 * RADIUS_M
            };
            let others = game.balls().filter(|other| other.id != ball.id);
            let mut obstacles = game
                .rivals()
                .chain([paddle])
                .chain(others.map(|other| other.position));
            if meets_ball || obstacles.any(is_in_way) {
                self.disturb(ball.id, now);
            }
            // In a rally, a ball gets this far only on a screen that learns of a stroke too late.
            if game
                .rivals()
                .any(|rival| rival.distance(ball.position) < 2.0 * RADIUS_M)
            {
                report.count("ticks at a rival's paddle");
            }
            let own_step = ball.velocity * game.length().as_secs_f64() as f32;
            let slowed =
                (-ball.shift.dot(own_step) / own_step.length_squared().max(1e-9)).clamp(0.0, 1.0);
            let shift_m = (ball.shift + own_step * slowed).length();
            let is_smooth = shift_m <= STEP_MAX_M;
            ensure!(is_smooth, SmoothMotion, "{} sees {ball:?}", game.me());
            if ball.jump.length() > STEP_MAX_M {
                report.count(self.check_jump(game.me(), &ball, courses, since, now)?);
            }
        }
        Ok(())
    }

    /// Returns the name of the jump's cause.
    fn check_jump(
        &mut self,
        player: PlayerId,
        ball: &Shown,
        courses: &Courses,
        resumed_at: Micros,
        now: Micros,
    ) -> Result<&'static str, Violation> {
        let record = self.balls.entry(ball.id).or_default();
        if ball.position == ball.confirmed
            && record
                .fumbled_at
                .take_if(|at| now.since(*at) < NEWS_TIME)
                .is_some()
        {
            return Ok("jumps back from an invalid velocity");
        }
        let (news, jump_m) = (courses.news(player, ball.id), ball.jump.length());
        let is_open = |at: Micros| now.since(at) < NEWS_TIME && news.shared_at < at + PARTING_TIME;
        let is_touched = now.since(record.touch.1) < NEWS_TIME;
        // An excuse ends with the correction that answers it.
        let is_answered = news.corrected_at.min(news.shared_at) > record.disturbed_at;
        let (name, cause) = if is_open(resumed_at) && news.corrected_at < resumed_at {
            ("jumps after a pause", "a pause")
        } else if (is_open(record.disturbed_at) && !is_answered)
            || (is_touched && jump_m <= JUMP_MAX_M)
        {
            ("jumps after late news", "late news")
        } else {
            ensure!(
                is_touched && std::mem::take(&mut self.may_lose_news),
                SmoothMotion,
                "{player} jumps {jump_m} m without a cause, with {news:?}: {ball:?}"
            );
            record.disturbed_at = now;
            ("jumps after late news", "lost news")
        };
        let jump_max_m = JUMP_MAX_M + courses.drift_max_m(player, ball);
        let is_bounded = jump_m <= jump_max_m;
        ensure!(
            is_bounded,
            SmoothMotion,
            "{player} jumps {} m too far after {cause}, with {news:?}: {ball:?}",
            jump_m - jump_max_m
        );
        Ok(name)
    }

    fn check_holder(&mut self, game: &Game, ball: &Shown) -> Result<(), Violation> {
        let time = self
            .balls
            .entry(ball.id)
            .or_default()
            .misplaced
            .entry(game.me())
            .or_default();
        let [shown, confirmed] = ball.holders;
        *time = if shown == confirmed {
            Micros::ZERO
        } else {
            *time + game.length()
        };
        ensure!(*time < NEWS_TIME, SameHolder, "{} sees {ball:?}", game.me());
        Ok(())
    }

    /// Checks that a ball soon has one mover among the running games.
    pub(super) fn check_movers<'a>(
        &mut self,
        games: impl Iterator<Item = &'a Game> + Clone,
        now: Micros,
    ) -> Result<(), Violation> {
        for (id, record) in &mut self.balls {
            let copies = || {
                games
                    .clone()
                    .flat_map(Game::balls)
                    .filter(|ball| ball.id == *id)
            };
            let movers = copies().filter(|ball| ball.mover == Mover::Me).count();
            // Nobody continues an owned body.
            let needs_mover = |ball: Shown| {
                ball.velocity.length() > 0.5 && !matches!(ball.mover, Mover::Owner(_))
            };
            if movers == 1 || (movers == 0 && !copies().any(needs_mover)) {
                record.agreed_at = now;
            }
            let is_timely = now.since(record.agreed_at) < NEWS_TIME;
            ensure!(
                is_timely,
                OneMover,
                "{movers} players move {:?}",
                copies().collect::<Vec<_>>()
            );
        }
        Ok(())
    }
}

/// Checks that every copy sleeps at the one confirmed position, which is not in mid-air, and that
/// no tick visits it.
pub(super) fn check_rest(game: &Game, reference: &Game, balls: usize) -> Result<(), Violation> {
    ensure!(
        game.balls().count() == balls,
        SameRest,
        "{} lacks a ball",
        game.me()
    );
    for (ball, other) in game.balls().zip(reference.balls()) {
        let is_resting = ball.mode == Mode::Asleep
            && ball.mover == Mover::Nobody
            && ball.position.y < 3.0 * RADIUS_M;
        ensure!(
            is_resting && ball.position == other.confirmed,
            SameRest,
            "{} is left with {ball:?}",
            game.me()
        );
    }
    ensure!(
        game.active_balls() == 0,
        SameRest,
        "{} still visits a ball that sleeps",
        game.me()
    );
    Ok(())
}

/// Checks that two games have emitted the same signals while both were in the session.
pub(super) fn check_contacts(one: &Game, other: &Game) -> Result<(), Violation> {
    let (from, to) = (
        one.joined_at().max(other.joined_at()),
        one.log_index().min(other.log_index()),
    );
    let [mut first, mut second] = [one, other].map(|game| {
        game.confirmed()
            .iter()
            .filter(move |signal| Some(signal.seen) >= from && signal.after < to)
    });
    loop {
        let (first, second) = (first.next(), second.next());
        ensure!(
            first == second,
            SameContacts,
            "{} gets {first:?}, and {} gets {second:?}",
            one.me(),
            other.me()
        );
        if first.is_none() {
            return Ok(());
        }
    }
}
