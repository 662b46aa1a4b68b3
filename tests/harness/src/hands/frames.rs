//! The hands that a player displayed in each frame.

use glam::{DQuat, DVec3};

use crate::{Failure, Outcome};

use super::HANDS;

/// The number of values that precede the hands in a row from `frame_recorder.gd`.
const NUMBERS_BEFORE: usize = 2;
const NUMBERS_PER_HAND: usize = 8;

/// A longer pause between frames is caused by machine load, not by the game.
pub const PAUSE_MSEC_MAX: f64 = 60.0;

/// One frame. Times are Unix time in microseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HandsFrame {
    /// The display time on this machine's clock.
    pub unix_usec: f64,
    /// The display time in the player's estimate of session time, or 0 without a session.
    pub session_usec: f64,
    /// The left and the right hand.
    pub hands: [ShownHand; 2],
}

/// A hand in one frame.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ShownHand {
    /// The session time of the pose before prediction, or 0 if unknown.
    pub at_usec: f64,
    /// The position in meters.
    pub position: DVec3,
    /// A unit quaternion, within single precision.
    pub orientation: DQuat,
}

impl HandsFrame {
    /// Parses a row of `frame_recorder.gd`.
    ///
    /// # Errors
    /// Fails if the row has the wrong length.
    pub fn from_row(row: &[f64]) -> Outcome<Self> {
        if row.len() != NUMBERS_BEFORE + HANDS.len() * NUMBERS_PER_HAND {
            return Err(Failure::new(format!("unexpected row length {}", row.len())));
        }
        let hand = |index: usize| {
            let n = &row[NUMBERS_BEFORE + index * NUMBERS_PER_HAND..][..NUMBERS_PER_HAND];
            ShownHand {
                at_usec: n[0],
                position: DVec3::new(n[1], n[2], n[3]),
                orientation: DQuat::from_xyzw(n[4], n[5], n[6], n[7]).normalize(),
            }
        };
        Ok(Self {
            unix_usec: row[0],
            session_usec: row[1],
            hands: [hand(0), hand(1)],
        })
    }
}

/// The longest time between two frames, in milliseconds.
#[must_use]
pub fn longest_pause_msec(frames: &[HandsFrame]) -> f64 {
    let pauses = frames
        .windows(2)
        .map(|pair| (pair[1].unix_usec - pair[0].unix_usec) / 1e3);
    pauses.fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_has_two_times_and_eight_numbers_per_hand() {
        let row: Vec<f64> = (0..18).map(f64::from).collect();
        let frame = HandsFrame::from_row(&row).unwrap();
        assert_eq!((frame.unix_usec, frame.session_usec), (0.0, 1.0));
        let [left, right] = frame.hands;
        assert_eq!(
            (left.at_usec, left.position),
            (2.0, DVec3::new(3.0, 4.0, 5.0))
        );
        assert_eq!(
            (right.at_usec, right.position),
            (10.0, DVec3::new(11.0, 12.0, 13.0))
        );
        let turned = DQuat::from_xyzw(14.0, 15.0, 16.0, 17.0).normalize();
        assert!(right.orientation.abs_diff_eq(turned, 1e-12));
        assert!(HandsFrame::from_row(&row[1..]).is_err());
    }
}
