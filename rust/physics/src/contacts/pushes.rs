//! Decides whether a script's push gives this player simulation authority over a body.
//!
//! An impulse from a character, a raycast or an explosion produces no contact. It only appears as a
//! velocity change between two physics steps. Some scripts, such as a jump pad, apply the push on
//! every machine. The simulator's stream then contains the same push, and authority does not
//! change.

use synced_protocol::{
    id::{LogIndex, PlayerId},
    simulation::Simulator,
    time::Micros,
    value::BodyState,
};

use super::list::Action;
use crate::{
    engine::Velocities,
    thresholds::{
        PUSH_CLAIM_M_S, PUSH_CLAIM_SHARE, PUSH_HISTORY, PUSH_MIN_M_S, PUSH_TRIAL, RIVALRY,
        SPIN_RADIUS_M, STROKE_M_S, STROKE_PAUSE, STROKE_SHARE,
    },
};

impl Velocities {
    fn minus(self, other: Self) -> Self {
        Self {
            linear: self.linear - other.linear,
            angular: self.angular - other.angular,
        }
    }

    fn dot(self, other: Self) -> f32 {
        self.linear.dot(other.linear)
            + self.angular.dot(other.angular) * SPIN_RADIUS_M * SPIN_RADIUS_M
    }

    pub(crate) fn speed(self) -> f32 {
        self.dot(self).sqrt()
    }
}

/// The state of the session at the time of a push.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PushContext {
    /// Local time.
    pub(crate) now: Micros,
    /// The last log entry that this player has applied.
    pub(crate) log_index: LogIndex,
    /// The player whose game makes the push.
    pub(crate) me: PlayerId,
    /// The remote player who simulates the body, if it is unowned.
    pub(crate) rival: Option<Simulator>,
}

/// Tracks the pushes that local scripts apply to one body.
#[derive(Debug, Default)]
pub(crate) struct LocalPushes {
    series: Option<Series>,
    trial: Option<Trial>,
    /// The times of the last push, of the last one as large as a stroke, and of the last tick that
    /// this player simulated.
    pushed_at: Micros,
    struck_at: Micros,
    simulated_at: Micros,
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
    pub(crate) fn compare(
        &mut self,
        before: Velocities,
        after: Velocities,
        context: PushContext,
    ) -> Option<Action> {
        let change = after.minus(before);
        if change.speed() < PUSH_MIN_M_S {
            return None;
        }
        let PushContext { now, me, .. } = context;
        let begins = now.since(std::mem::replace(&mut self.pushed_at, now)) > RIVALRY;
        let is_stroke = change.speed() >= STROKE_M_S + STROKE_SHARE * before.speed()
            && now.since(std::mem::replace(&mut self.struck_at, now)) > STROKE_PAUSE;
        if is_stroke && !self.was_just_simulated(now) {
            (self.series, self.next_trial_at) = (None, now);
        }
        let since = self.extend_series(now, context.log_index);
        let wins = |rival| Simulator { since, player: me } > rival;
        let is_large = change.speed() >= PUSH_CLAIM_M_S + PUSH_CLAIM_SHARE * before.speed();
        let is_due = self.trial.is_none() && now >= self.next_trial_at;
        if is_due && is_large && context.rival.is_some_and(wins) {
            self.trial = Some(Trial {
                ends_at: now + PUSH_TRIAL,
                since,
                change,
                stream_before: self.shown[0],
            });
        }
        if is_stroke {
            Some(Action::Stroke)
        } else {
            begins.then_some(Action::Push)
        }
    }

    /// Records that this player simulates the body in this tick. This extends the series, so that a
    /// script that pushes on every machine does not immediately reclaim the body.
    pub(crate) fn simulated(&mut self, now: Micros, log_index: LogIndex) {
        self.extend_series(now, log_index);
        self.simulated_at = now;
        self.forget_stream();
    }

    /// Resets the stream state after the remote simulator has changed.
    pub(crate) fn forget_stream(&mut self) {
        *self = Self {
            series: self.series,
            pushed_at: self.pushed_at,
            struck_at: self.struck_at,
            simulated_at: self.simulated_at,
            ..Self::default()
        };
    }

    /// Records a state received from the simulator.
    pub(crate) fn received(&mut self, state: &BodyState) {
        self.received = state.into();
    }

    /// Records a state that was played from the simulator's stream.
    pub(crate) fn shown(&mut self, now: Micros, state: &BodyState) {
        if now.since(self.shown_at) >= PUSH_HISTORY {
            self.shown = [self.shown[1], state.into()];
            self.shown_at = now;
        }
    }

    /// Whether this player has recently pushed or simulated the body.
    pub(crate) fn is_recent(&self, now: Micros) -> bool {
        let series = self.series;
        series.is_some_and(|series| now.since(series.last_at) <= PUSH_TRIAL)
    }

    /// Whether a stroke may be the first noticed push of a script that steers the body everywhere.
    pub(crate) fn was_just_simulated(&self, now: Micros) -> bool {
        now.since(self.simulated_at) <= STROKE_PAUSE
    }

    /// Whether a series of pushes began recently.
    pub(crate) fn is_new(&self, now: Micros) -> bool {
        let series = self.series;
        series.is_some_and(|series| now.since(series.began_at) <= PUSH_TRIAL)
    }

    /// Whether the stream must not overwrite the body's velocities, because a push is undecided.
    pub(crate) const fn is_undecided(&self) -> bool {
        self.trial.is_some()
    }

    /// Decides a push whose trial has ended. If the simulator's stream did not contain the push,
    /// this player claims the body. In that case, returns the log index at which the series of
    /// pushes began.
    pub(crate) fn decide(&mut self, now: Micros) -> Option<LogIndex> {
        let trial = self.trial.take_if(|trial| now >= trial.ends_at)?;
        self.next_trial_at = now + RIVALRY;
        let streamed = self.received.minus(trial.stream_before);
        let is_shared = streamed.dot(trial.change) >= 0.5 * trial.change.dot(trial.change);
        (!is_shared).then_some(trial.since)
    }

    fn extend_series(&mut self, now: Micros, log_index: LogIndex) -> LogIndex {
        self.series
            .take_if(|series| now.since(series.last_at) > RIVALRY);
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
            assert_eq!(pushes.decide(ms(0) + PUSH_TRIAL), claim);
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
            assert_eq!(pushes.is_undecided(), is_stroke);
        }
    }

    #[test]
    fn a_small_velocity_change_does_not_claim_a_fast_body() {
        let mut pushes = LocalPushes::default();
        push(&mut pushes, ms(0), 9, 0.05);
        assert!(pushes.is_recent(ms(0)) && !pushes.is_undecided());
    }
}
