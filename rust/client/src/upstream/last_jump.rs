//! Repeats a tracker's last jump for longer than its other samples.
//!
//! Without the jump, receivers would interpolate across it, and the server would refuse the
//! following samples as too fast.

use glam::Vec3;
use synced_protocol::{curve::SPEED_M_S_MAX, input::InputFrame, time::Micros};

/// Outlasts a burst of loss, and the playout delay.
const REPEAT_MIN: Micros = Micros::from_millis(500);
/// Outlasts any loss that a connection survives.
const REPEAT_MAX: Micros = Micros::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct LastJump {
    /// The position of the newest sample.
    position: Option<Vec3>,
    jump: Option<InputFrame>,
    repeated_until: Micros,
}

impl LastJump {
    /// Takes the next sample. A far jump is repeated until the speed limit allows its distance.
    pub(super) fn observe(&mut self, frame: &InputFrame) {
        if let Some(from) = self
            .position
            .replace(frame.position)
            .filter(|_| frame.is_jump)
        {
            let travel = Micros((from.distance(frame.position) / SPEED_M_S_MAX * 1e6) as u64);
            let until = frame.sampled_at + travel.clamp(REPEAT_MIN, REPEAT_MAX);
            self.repeated_until = self.repeated_until.max(until);
            self.jump = Some(*frame);
        } else if frame.sampled_at > self.repeated_until {
            self.jump = None;
        }
    }

    /// Adds the jump to a batch that has later samples, but not the jump itself.
    pub(super) fn add_to(&self, batch: &mut Vec<InputFrame>) {
        if let Some(jump) = self.jump
            && let Err(index) =
                batch.binary_search_by_key(&jump.sampled_at, |frame| frame.sampled_at)
            && index < batch.len()
        {
            batch.insert(index, jump);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_is_repeated_for_a_time_that_grows_with_its_distance() {
        for (meters, time) in [
            (0.0, REPEAT_MIN),
            (100.0, Micros::from_secs(2)),
            (9e3, REPEAT_MAX),
        ] {
            let mut last = LastJump::default();
            last.observe(&InputFrame::default());
            let repeats = (1..9_000).filter(|ms| {
                let mut batch = vec![InputFrame {
                    sampled_at: Micros::from_millis(*ms),
                    position: Vec3::X * meters,
                    is_jump: *ms == 1,
                    ..InputFrame::default()
                }];
                last.observe(&batch[0]);
                last.add_to(&mut batch);
                batch.len() == 2 && batch[0].is_jump
            });
            assert_eq!(Micros::from_millis(repeats.count() as u64), time);
        }
    }
}
