//! The playout buffer for a body's motion streamed by another player.

use std::collections::VecDeque;

use synced_client::teleport::TeleportMark;
use synced_protocol::{id::PlayerId, time::Micros, value::BodyState};

use crate::{
    correction::extrapolated,
    engine::speed,
    thresholds::{
        EXTRAPOLATION_MAX, JUMP_OVERLAP_MAX, RECEIVED_STATES_MAX, RECENT_MOTION, SLOW_M_S,
    },
};

/// How another player moves a body.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum BodyMotion {
    /// The body is moved by physics.
    Simulated(BodyState),
    /// The body is moved by physics, and was just teleported. The first state with a new
    /// [`TeleportMark`] is played as this variant.
    Teleported(BodyState),
    /// The body is moved by physics, and the state is in the frame of its moving anchor.
    Anchored(BodyState),
    /// The body is moved by a hand or a script, and its transform is streamed like any other
    /// property.
    Held,
}

/// Received motions that have not been played yet, oldest first.
#[derive(Debug, Default)]
pub(crate) struct ReceivedMotion {
    sender: PlayerId,
    motions: VecDeque<(Micros, BodyMotion)>,
    /// The timestamp of the newest physics state.
    simulated_at: Micros,
    /// The teleport mark of the state that was shown last.
    mark: TeleportMark,
    /// The timestamp of the newest state at the time the last teleport was confirmed.
    before_jump: Option<Micros>,
    /// The timestamp of the newest state, if the body was in motion then.
    moved_at: Option<Micros>,
}

impl ReceivedMotion {
    /// Forgets everything if the following motions come from another player.
    pub(crate) fn set_sender(&mut self, sender: PlayerId) {
        if sender != self.sender {
            *self = Self {
                sender,
                ..Self::default()
            };
        }
    }

    /// Drops the motions unless they are from this player.
    pub(crate) fn keep_only(&mut self, sender: PlayerId) {
        if sender != self.sender {
            self.clear();
        }
    }

    /// Whether the sender's copy cannot have come to rest by a session time.
    pub(crate) fn is_in_motion(&self, session_time: Micros) -> bool {
        self.moved_at
            .is_some_and(|at| session_time.since(at) < RECENT_MOTION)
    }

    /// Adds a motion with the session time at which it was sent. Motions normally arrive in order.
    /// However, a pose property may be refreshed long after physics has taken over, and is then
    /// ignored.
    pub(crate) fn push(&mut self, stamp: Micros, motion: BodyMotion) {
        self.moved_at = matches!(motion, BodyMotion::Simulated(state) if speed(&state) >= SLOW_M_S)
            .then_some(stamp);
        let is_stale = self.before_jump.is_some_and(|before| {
            stamp <= before + JUMP_OVERLAP_MAX
                && TeleportMark::of(stamp) == TeleportMark::of(before)
        });
        match motion {
            BodyMotion::Simulated(_) if is_stale => return,
            BodyMotion::Simulated(_) | BodyMotion::Teleported(_) | BodyMotion::Anchored(_) => {
                self.simulated_at = self.simulated_at.max(stamp)
            }
            BodyMotion::Held if stamp < self.simulated_at => return,
            BodyMotion::Held if matches!(self.motions.back(), Some((_, BodyMotion::Held))) => {
                return;
            }
            BodyMotion::Held => {}
        }
        if self.motions.len() == RECEIVED_STATES_MAX {
            self.motions.pop_front();
        }
        self.motions.push_back((stamp, motion));
    }

    /// Adds a hold of the log, which follows all states whatever their timestamps.
    pub(crate) fn push_hold(&mut self, stamp: Micros) {
        self.push(stamp.max(self.simulated_at), BodyMotion::Held);
    }

    /// Returns the first motion with its session time, and keeps it.
    pub(crate) fn oldest(&self) -> Option<(Micros, BodyMotion)> {
        self.motions.front().map(|motion| self.marked(*motion))
    }

    /// Returns the last motion up to a session time with its own, and keeps it.
    pub(crate) fn newest_until(&self, at: Micros) -> Option<(Micros, BodyMotion)> {
        let due = self.motions.iter().take_while(|(stamp, _)| *stamp <= at);
        due.last().map(|motion| self.marked(*motion))
    }

    fn marked(&self, (stamp, motion): (Micros, BodyMotion)) -> (Micros, BodyMotion) {
        match motion {
            BodyMotion::Simulated(state)
                if TeleportMark::of(stamp).is_teleport_after(self.mark) =>
            {
                (stamp, BodyMotion::Teleported(state))
            }
            _ => (stamp, motion),
        }
    }

    /// Removes all motions up to a session time, and returns the last motion extrapolated to that
    /// time. Physics advances by `time_scale` seconds per second of session time.
    pub(crate) fn take_until(&mut self, shown_at: Micros, time_scale: f64) -> Option<BodyMotion> {
        let due = self.motions.iter();
        let due = due.take_while(|(stamp, _)| *stamp <= shown_at).count();
        let (stamp, motion) = self.motions.drain(..due).next_back()?;
        let (BodyMotion::Simulated(state)
        | BodyMotion::Teleported(state)
        | BodyMotion::Anchored(state)) = motion
        else {
            return Some(motion);
        };
        let late = (shown_at - stamp).min(EXTRAPOLATION_MAX);
        let passed = Micros((late.0 as f64 * time_scale) as u64);
        let state = extrapolated(&state, passed);
        let mark = TeleportMark::of(stamp);
        let is_teleport = mark.is_teleport_after(std::mem::replace(&mut self.mark, mark));
        Some(match motion {
            // The anchor makes its own jumps, at another time.
            BodyMotion::Anchored(_) => BodyMotion::Anchored(state),
            _ if is_teleport => BodyMotion::Teleported(state),
            _ => BodyMotion::Simulated(state),
        })
    }

    /// Drops the physics states up to a session time, because this player is simulating the body.
    /// `Held` motions are kept, because no further updates are sent while a held body is
    /// motionless.
    pub(crate) fn skip_until(&mut self, shown_at: Micros) {
        self.motions
            .retain(|(stamp, motion)| *stamp > shown_at || *motion == BodyMotion::Held);
    }

    /// Whether all motions have been played.
    pub(crate) fn is_empty(&self) -> bool {
        self.motions.is_empty()
    }

    /// Handles a confirmed teleport of the body. The commit may overtake the last states from
    /// before it, which are then ignored.
    pub(crate) fn jump_confirmed(&mut self) {
        self.clear();
        self.before_jump = Some(self.simulated_at);
    }

    /// Drops the received motions, but remembers when physics took over.
    pub(crate) fn clear(&mut self) {
        self.motions.clear();
        self.mark = TeleportMark::default();
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const fn ms(ms: u64) -> Micros {
        Micros::from_millis(1_000 + ms)
    }

    fn moving(x: f32) -> BodyMotion {
        BodyMotion::Simulated(BodyState {
            position: [x, 0.0, 0.0],
            rotation: [0.0, 0.0, 0.0, 1.0],
            linear_velocity: [10.0, 0.0, 0.0],
            ..BodyState::default()
        })
    }

    #[test]
    fn a_state_from_before_a_confirmed_jump_is_ignored() {
        let (state, old) = (BodyState::default(), TeleportMark::default());
        let at = |mark: TeleportMark, msec| mark.stamp(Micros::from_millis(msec));
        let mut received = ReceivedMotion::default();
        received.push(at(old, 1_000), BodyMotion::Simulated(state));
        received.jump_confirmed();
        received.push(at(old, 1_016), BodyMotion::Simulated(state));
        assert!(received.is_empty());
        received.push(at(old.next(), 1_033), BodyMotion::Simulated(state));
        assert!(!received.is_empty());
    }

    #[test]
    fn the_newest_motion_up_to_a_time_is_shown_once() {
        let mut received = ReceivedMotion::default();
        for (at, x) in [(0, 0.0), (20, 0.2), (40, 0.4)] {
            received.push(ms(at), moving(x));
        }
        assert_eq!(received.take_until(ms(30), 1.0), Some(moving(0.3)));
        assert_eq!(received.take_until(ms(30), 1.0), None);
        assert_eq!(received.take_until(ms(40), 1.0), Some(moving(0.4)));
        assert!(received.is_empty());
    }

    #[test]
    fn a_teleport_is_shown_once_even_if_its_first_state_is_skipped() {
        let mut received = ReceivedMotion::default();
        for at in [0, 20, 40] {
            received.push(TeleportMark::default().next().stamp(ms(at)), moving(0.0));
        }
        let shown = [20, 40].map(|at| received.take_until(ms(at), 1.0));
        assert_matches!(
            shown,
            [
                Some(BodyMotion::Teleported(_)),
                Some(BodyMotion::Simulated(_))
            ]
        );
    }

    #[test]
    fn a_very_late_state_is_not_extrapolated_far() {
        let mut received = ReceivedMotion::default();
        received.push(ms(0), moving(0.0));
        assert_eq!(received.take_until(ms(900), 1.0), Some(moving(1.0)));
    }

    #[test]
    fn in_slow_motion_a_state_is_extrapolated_less() {
        let mut received = ReceivedMotion::default();
        received.push(ms(0), moving(0.0));
        assert_eq!(received.take_until(ms(100), 0.5), Some(moving(0.5)));
    }

    #[test]
    fn the_switch_from_held_to_simulated_is_played_at_its_timestamp() {
        let mut received = ReceivedMotion::default();
        received.push(ms(0), BodyMotion::Held);
        received.push(ms(10), BodyMotion::Held);
        received.push(ms(20), moving(1.0));
        assert_eq!(received.take_until(ms(19), 1.0), Some(BodyMotion::Held));
        assert_eq!(received.take_until(ms(20), 1.0), Some(moving(1.0)));
    }

    #[test]
    fn states_from_before_local_simulation_are_skipped() {
        let mut received = ReceivedMotion::default();
        for (at, x) in [(0, 0.0), (20, 0.2)] {
            received.push(ms(at), moving(x));
        }
        received.skip_until(ms(1_000));
        received.push(ms(1_040), moving(9.0));
        received.skip_until(ms(1_020));
        assert_eq!(received.take_until(ms(1_030), 1.0), None);
        assert_eq!(received.take_until(ms(1_040), 1.0), Some(moving(9.0)));
        received.push(ms(1_050), BodyMotion::Held);
        received.skip_until(ms(2_000));
        assert_eq!(received.take_until(ms(2_000), 1.0), Some(BodyMotion::Held));
    }

    #[test]
    fn a_hold_of_the_log_ends_a_stream_that_is_dated_later() {
        let mut received = ReceivedMotion::default();
        received.push(ms(40), moving(1.0));
        received.push_hold(ms(20));
        assert_eq!(received.take_until(ms(40), 1.0), Some(BodyMotion::Held));
    }

    #[test]
    fn held_motions_from_before_physics_took_over_are_ignored() {
        let mut received = ReceivedMotion::default();
        received.push(ms(0), BodyMotion::Held);
        received.push(ms(20), moving(1.0));
        received.clear();
        received.push(ms(0), BodyMotion::Held);
        assert!(received.is_empty());
        received.push(ms(40), BodyMotion::Held);
        assert_eq!(received.take_until(ms(40), 1.0), Some(BodyMotion::Held));
    }
}
