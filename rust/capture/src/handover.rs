//! Blends the first samples of a source into the last sample of the previous one.
//!
//! The engine's tracker is predicted for the display, and a sampling thread is not. A switch
//! between them would otherwise move a fast hand by several centimeters at once.

use glam::Vec3;
use synced_protocol::{
    curve::{extrapolate, rotation},
    input::InputFrame,
    time::Micros,
};

const DURATION: Micros = Micros::from_millis(100);
/// A larger offset is not blended, but marked as a jump.
const OFFSET_MAX: f32 = 2.0;

/// A blend in progress.
#[derive(Debug)]
pub(crate) struct Handover {
    last: InputFrame,
    began_at: Micros,
    /// The translation and the rotation vector from the new source's first pose to the old one's.
    offset: Option<(Vec3, Vec3)>,
}

impl Handover {
    pub(crate) const fn new(last: InputFrame, began_at: Micros) -> Self {
        Self {
            last,
            began_at,
            offset: None,
        }
    }

    /// Moves a sample toward the previous source. Returns false once the blend has ended.
    pub(crate) fn blend(&mut self, frame: &mut InputFrame) -> bool {
        let seconds = DURATION.as_secs_f64() as f32;
        let weight = 1.0 - frame.sampled_at.since(self.began_at).as_secs_f64() as f32 / seconds;
        let (shift, turn) = *self.offset.get_or_insert_with(|| {
            let old = extrapolate(&self.last, frame.sampled_at);
            let turn = rotation::rotation_vector_between(frame.orientation, old.orientation);
            (old.position - frame.position, turn)
        });
        frame.is_jump |= shift.length() > OFFSET_MAX;
        if frame.is_jump || weight <= 0.0 {
            return false;
        }
        frame.position += shift * weight;
        frame.orientation = rotation::exp(turn * weight) * frame.orientation;
        frame.linear_velocity -= shift / seconds;
        frame.angular_velocity -= turn / seconds;
        true
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use crate::{rings::sample_rings, test_motion::swing};

    use super::*;

    #[test]
    fn a_switch_to_a_source_without_prediction_makes_no_step_and_ends_on_that_source() {
        let (mut writer, _, mut reader) = sample_rings();
        let mut last = InputFrame {
            sampled_at: Micros::from_secs(1),
            ..swing(1_050)
        };
        writer.continue_from(last, last.sampled_at);
        for ms in 1_001..1_200 {
            writer.sample(swing(ms));
            let frame = reader.drain().last().unwrap();
            assert!(!frame.is_jump && frame.position.distance(last.position) < 2.5e-3);
            assert!(frame.orientation.angle_between(last.orientation) < 0.02);
            last = frame;
        }
        assert_eq!(last, swing(1_199));
    }

    #[test]
    fn a_jump_is_not_blended() {
        let mut handover = Handover::new(swing(0), Micros::ZERO);
        let jump = InputFrame {
            is_jump: true,
            ..swing(20)
        };
        let mut frame = jump;
        assert!(!handover.blend(&mut frame));
        assert_eq!(frame, jump);
    }
}
