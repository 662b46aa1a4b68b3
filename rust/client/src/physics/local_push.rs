//! Decides whether a script's push gives this player simulation authority over a body.
//!
//! An impulse from a character, a raycast or an explosion produces no contact. It only appears as a
//! velocity change between two physics steps. Some scripts, such as a jump pad, apply the push on
//! every machine. The simulator's stream then contains the same push, and authority does not
//! change.

use glam::Vec3;
use synced_protocol::{
    id::{LogIndex, PlayerId},
    simulation::Simulator,
    time::Micros,
    value::BodyState,
};

/// Smaller velocity changes, in meters per second, are rounding errors.
const CHANGE_MIN: f32 = 1e-3;
/// A push claims a body if the velocity changes by at least `CLAIM_MIN` plus a fraction of the
/// body's speed. Scripts that limit the speed on every machine cause smaller changes.
const CLAIM_MIN: f32 = 0.02;
const CLAIM_SPEED_FRACTION: f32 = 0.03;
/// A push is a stroke if it changes the velocity by `STROKE_MIN` plus a fraction of the speed, and
/// follows no other within `STROKE_PAUSE`. A script that steers the body pushes in every tick.
const STROKE_MIN: f32 = 0.5;
const STROKE_SPEED_FRACTION: f32 = 0.1;
const STROKE_PAUSE: Micros = Micros::from_millis(60);
/// The radius in meters that is used to convert an angular velocity to a speed.
const RADIUS: f32 = 0.1;
/// A push after a longer pause begins a new series.
const SERIES_PAUSE: Micros = Micros::from_millis(500);
/// The length of a trial: the time within which the simulator's stream must show the same push.
const TRIAL: Micros = Micros::from_millis(120);
/// A push is compared with the stream's earlier velocity, which was recorded one to two of these
/// intervals before the push.
const HISTORY_INTERVAL: Micros = Micros::from_millis(50);

/// The linear and angular velocity of a body, or a change in them.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Velocities {
    /// The linear velocity in meters per second.
    pub linear: Vec3,
    /// The angular velocity in radians per second.
    pub angular: Vec3,
}

impl Velocities {
    fn minus(self, other: Self) -> Self {
        Self {
            linear: self.linear - other.linear,
            angular: self.angular - other.angular,
        }
    }

    fn dot(self, other: Self) -> f32 {
        self.linear.dot(other.linear) + self.angular.dot(other.angular) * RADIUS * RADIUS
    }

    fn speed(self) -> f32 {
        self.dot(self).sqrt()
    }
}

impl From<&BodyState> for Velocities {
    fn from(state: &BodyState) -> Self {
        Self {
            linear: state.linear_velocity.into(),
            angular: state.angular_velocity.into(),
        }
    }
}

/// The state of the session at the time of a push.
#[derive(Debug, Clone, Copy)]
pub struct PushContext {
    /// Local time.
    pub now: Micros,
    /// The last log entry that this player has applied.
    pub log_index: LogIndex,
    /// The player whose game makes the push.
    pub me: PlayerId,
    /// The remote player who simulates the body, if it is unowned.
    pub rival: Option<Simulator>,
}

/// Tracks the pushes that local scripts apply to one body.
#[derive(Debug, Default)]
pub struct LocalPushes {
    series: Option<Series>,
    trial: Option<Trial>,
    /// The local time of the last push of the size of a stroke, or of the last own simulation.
    struck_at: Micros,
    has_stroke: bool,
    /// No trial begins before this local time.
    next_trial_at: Micros,
    /// Recently played velocities from the stream, oldest first.
    shown: [Velocities; 2],
    shown_at: Micros,
    /// The newest received velocities, which have not been played yet.
    received: Velocities,
}

/// A run of pushes without a long pause. If two players keep pushing, the player who started later
/// simulates the body.
#[derive(Debug, Clone, Copy)]
struct Series {
    since: LogIndex,
    began_at: Micros,
    last_at: Micros,
}

/// A push that is waiting to see whether the simulator's stream contains it too.
#[derive(Debug, Clone, Copy)]
struct Trial {
    ends_at: Micros,
    since: LogIndex,
    change: Velocities,
    stream_before: Velocities,
}

impl LocalPushes {
    /// Compares the velocities before and after the game's scripts have run.
    pub fn compare(&mut self, before: Velocities, after: Velocities, context: PushContext) {
        let change = after.minus(before);
        if change.speed() < CHANGE_MIN {
            return;
        }
        let PushContext { now, me, .. } = context;
        if change.speed() >= STROKE_MIN + STROKE_SPEED_FRACTION * before.speed()
            && now.since(std::mem::replace(&mut self.struck_at, now)) > STROKE_PAUSE
        {
            (self.series, self.next_trial_at, self.has_stroke) = (None, now, true);
        }
        let since = self.extend_series(now, context.log_index);
        let wins = |rival| Simulator { since, player: me } > rival;
        let is_large = change.speed() >= CLAIM_MIN + CLAIM_SPEED_FRACTION * before.speed();
        let is_due = self.trial.is_none() && now >= self.next_trial_at;
        if is_due && is_large && context.rival.is_some_and(wins) {
            self.trial = Some(Trial {
                ends_at: now + TRIAL,
                since,
                change,
                stream_before: self.shown[0],
            });
        }
    }

    /// Records that this player simulates the body in this tick. This extends the series, so that a
    /// script that pushes on every machine does not immediately reclaim the body.
    pub fn simulated(&mut self, now: Micros, log_index: LogIndex) {
        self.extend_series(now, log_index);
        self.struck_at = now;
        self.forget_stream();
    }

    /// Resets the stream state after the remote simulator has changed.
    pub fn forget_stream(&mut self) {
        *self = Self {
            series: self.series,
            struck_at: self.struck_at,
            ..Self::default()
        };
    }

    /// Records a state received from the simulator.
    pub fn received(&mut self, state: &BodyState) {
        self.received = state.into();
    }

    /// Records a state that was played from the simulator's stream.
    pub fn shown(&mut self, now: Micros, state: &BodyState) {
        if now.since(self.shown_at) >= HISTORY_INTERVAL {
            self.shown = [self.shown[1], state.into()];
            self.shown_at = now;
        }
    }

    /// Whether this player has recently pushed or simulated the body.
    #[must_use]
    pub fn is_recent(&self, now: Micros) -> bool {
        let series = self.series;
        series.is_some_and(|series| now.since(series.last_at) <= TRIAL)
    }

    /// Whether a single strong push has happened since the last [decision](Self::decide).
    #[must_use]
    pub const fn has_stroke(&self) -> bool {
        self.has_stroke
    }

    /// Whether a series of pushes began recently.
    #[must_use]
    pub fn is_new(&self, now: Micros) -> bool {
        let series = self.series;
        series.is_some_and(|series| now.since(series.began_at) <= TRIAL)
    }

    /// Whether the stream must not overwrite the body's velocities, because a push is undecided.
    #[must_use]
    pub const fn is_undecided(&self) -> bool {
        self.trial.is_some()
    }

    /// Decides a push whose trial has ended. If the simulator's stream did not contain the push,
    /// this player claims the body. In that case, returns the log index at which the series of
    /// pushes began.
    pub fn decide(&mut self, now: Micros) -> Option<LogIndex> {
        self.has_stroke = false;
        let trial = self.trial.take_if(|trial| now >= trial.ends_at)?;
        self.next_trial_at = now + SERIES_PAUSE;
        let streamed = self.received.minus(trial.stream_before);
        let is_shared = streamed.dot(trial.change) >= 0.5 * trial.change.dot(trial.change);
        (!is_shared).then_some(trial.since)
    }

    fn extend_series(&mut self, now: Micros, log_index: LogIndex) -> LogIndex {
        self.series
            .take_if(|series| now.since(series.last_at) > SERIES_PAUSE);
        let series = self.series.get_or_insert(Series {
            since: log_index,
            began_at: now,
            last_at: now,
        });
        series.last_at = now;
        series.since
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Micros {
        Micros::from_millis(10_000 + ms)
    }

    fn rising(speed: f32) -> BodyState {
        BodyState {
            linear_velocity: [2.0, speed, 0.0],
            ..BodyState::default()
        }
    }

    /// Pushes the body upward. Another player has been simulating it since log entry 5.
    fn push(pushes: &mut LocalPushes, now: Micros, log_index: u64, speed: f32) {
        let context = PushContext {
            now,
            log_index: LogIndex(log_index),
            me: PlayerId(2),
            rival: Some(Simulator {
                since: LogIndex(5),
                player: PlayerId(1),
            }),
        };
        pushes.compare((&rising(0.0)).into(), (&rising(speed)).into(), context);
    }

    #[test]
    fn a_local_push_claims_the_body_unless_the_stream_shows_the_same_push() {
        for (streamed, claim) in [(0.0, Some(LogIndex(9))), (4.0, None)] {
            let mut pushes = LocalPushes::default();
            push(&mut pushes, ms(0), 9, 5.0);
            pushes.received(&rising(streamed));
            assert_eq!(pushes.decide(ms(50)), None);
            assert!(pushes.is_undecided());
            assert_eq!(pushes.decide(ms(0) + TRIAL), claim);
            assert!(!pushes.is_undecided());
        }
    }

    #[test]
    fn a_script_that_pushes_on_every_machine_does_not_take_the_body_back() {
        let mut pushes = LocalPushes::default();
        pushes.simulated(ms(0), LogIndex(3));
        for time in (16..3_000).step_by(16) {
            push(&mut pushes, ms(time), 9, 0.2);
            assert!(!pushes.is_undecided());
        }
        push(&mut pushes, ms(4_000), 9, 0.2);
        assert!(
            pushes.is_undecided(),
            "a push after a pause starts a new series"
        );
    }

    #[test]
    fn a_stroke_counts_just_after_the_body_was_lost_but_steering_does_not() {
        for (interval, is_stroke) in [(11, false), (110, true)] {
            let mut pushes = LocalPushes::default();
            pushes.simulated(ms(0), LogIndex(3));
            for time in (interval..=110).step_by(interval as usize) {
                push(&mut pushes, ms(time), 9, 5.0);
            }
            assert_eq!(
                (pushes.has_stroke(), pushes.is_undecided()),
                (is_stroke, is_stroke)
            );
        }
    }

    #[test]
    fn a_small_velocity_change_does_not_claim_a_fast_body() {
        let mut pushes = LocalPushes::default();
        push(&mut pushes, ms(0), 9, 0.05);
        assert!(pushes.is_recent(ms(0)) && !pushes.is_undecided());
    }
}
