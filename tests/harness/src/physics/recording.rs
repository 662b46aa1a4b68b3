//! Parses the output of `tick_recorder.gd`: the crates in each physics tick, touches, and the
//! replication time per frame.

use std::{fs, path::Path};

use glam::Vec3;

use crate::{Failure, Outcome};

/// Physics ticks per second.
pub const TICKS_HZ: f32 = 60.0;
/// A touch is stored as three numbers, and a frame as two.
const NUMBERS_PER_TOUCH: usize = 3;
const NUMBERS_PER_FRAME: usize = 2;

/// One player's recording. Times are Unix time in microseconds.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Recording {
    /// The physics ticks.
    pub ticks: Vec<Tick>,
    /// This player's touches, in order.
    pub touches: Vec<Touch>,
    /// The time of each frame and its main-thread time for replication, in microseconds.
    pub frames: Vec<(f64, f64)>,
}

/// A physics tick.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tick {
    /// The time of the tick.
    pub at_usec: f64,
    /// The crates' states before the physics step.
    pub crates: Vec<BodyMotion>,
}

/// A body's position and reported velocity. A frozen body reports zero velocity.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct BodyMotion {
    /// The position in meters.
    pub position: Vec3,
    /// The velocity in meters per second.
    pub velocity: Vec3,
    /// How far in the past the body is meant to be shown, in microseconds.
    pub delay_usec: f32,
}

/// A contact between a crate and the player's hand or ball.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Touch {
    /// The tick whose physics step has the contact.
    pub tick: usize,
    /// The index of the crate.
    pub body: usize,
    /// Whether the contact is with the hand rather than the ball.
    pub is_by_hand: bool,
}

impl Recording {
    /// Reads a file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is truncated.
    pub fn read(path: &Path) -> Outcome<Self> {
        let bytes =
            fs::read(path).map_err(Failure::of(format!("cannot read {}", path.display())))?;
        let recording = Self::parse(&mut Bytes(&bytes));
        recording.ok_or_else(|| Failure::new(format!("{} is truncated", path.display())))
    }

    fn parse(bytes: &mut Bytes<'_>) -> Option<Self> {
        let [bodies, ticks, touches, frames] = bytes.all(4, u32::from_le_bytes)?[..] else {
            return None;
        };
        let [bodies, ticks] = [bodies, ticks].map(|count| count as usize);
        let times = bytes.all(ticks, f64::from_le_bytes)?;
        let positions = bytes.points(ticks * bodies)?;
        let velocities = bytes.points(ticks * bodies)?;
        let delays = bytes.all(ticks * bodies, f32::from_le_bytes)?;
        let touches = bytes.all(touches as usize, i32::from_le_bytes)?;
        let frames = bytes.all(frames as usize, f64::from_le_bytes)?;
        let motions = positions.iter().zip(&velocities).zip(delays);
        let motions: Vec<_> = motions
            .map(|((&position, &velocity), delay_usec)| BodyMotion {
                position,
                velocity,
                delay_usec,
            })
            .collect();
        let ticks = times.iter().zip(motions.chunks(bodies.max(1)));
        let touch = |numbers: &[i32; NUMBERS_PER_TOUCH]| Touch {
            tick: numbers[0] as usize,
            body: numbers[1] as usize,
            is_by_hand: numbers[2] == 0,
        };
        Some(Self {
            ticks: ticks
                .map(|(&at_usec, crates)| Tick {
                    at_usec,
                    crates: crates.to_vec(),
                })
                .collect(),
            touches: touches.as_chunks().0.iter().map(touch).collect(),
            frames: (frames.as_chunks::<NUMBERS_PER_FRAME>().0.iter())
                .map(|&[at_usec, taken_usec]| (at_usec, taken_usec))
                .collect(),
        })
    }

    /// Returns the number of crates.
    #[must_use]
    pub fn bodies(&self) -> usize {
        self.ticks.first().map_or(0, |tick| tick.crates.len())
    }

    /// Returns a crate's position when it was first meant to show the time `at_usec`. Returns
    /// `None` outside the recording.
    #[must_use]
    pub fn position_meant_for(&self, at_usec: f64, body: usize) -> Option<Vec3> {
        let due_usec = |tick: &Tick| at_usec + f64::from(tick.crates[body].delay_usec);
        let first = self.ticks.partition_point(|tick| tick.at_usec < at_usec);
        let mut later = self.ticks[first..].iter();
        let tick = later.find(|tick| tick.at_usec >= due_usec(tick))?;
        self.position_at(due_usec(tick), body)
    }

    /// Interpolates a crate's position between two ticks. Returns `None` outside the recording.
    #[must_use]
    pub fn position_at(&self, at_usec: f64, body: usize) -> Option<Vec3> {
        let after = self.ticks.partition_point(|tick| tick.at_usec <= at_usec);
        let (before, after) = (
            self.ticks.get(after.checked_sub(1)?)?,
            self.ticks.get(after)?,
        );
        let share = (at_usec - before.at_usec) / (after.at_usec - before.at_usec);
        let [from, to] = [before, after].map(|tick| tick.crates[body].position);
        Some(from.lerp(to, share as f32))
    }
}

/// The unread part of a file.
struct Bytes<'a>(&'a [u8]);

impl Bytes<'_> {
    fn all<const N: usize, T>(&mut self, count: usize, read: fn([u8; N]) -> T) -> Option<Vec<T>> {
        let (these, rest) = self.0.split_at_checked(count * N)?;
        self.0 = rest;
        Some(these.as_chunks().0.iter().copied().map(read).collect())
    }

    fn points(&mut self, count: usize) -> Option<Vec<Vec3>> {
        let numbers = self.all(3 * count, f32::from_le_bytes)?;
        let points = numbers.as_chunks().0.iter().copied();
        Some(points.map(Vec3::from_array).collect())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Creates a recording of crates with these positions in each tick, and with matching
    /// velocities.
    pub(in crate::physics) fn recording(positions: &[&[f32]]) -> Recording {
        let ticks = (0..positions[0].len()).map(|tick| Tick {
            at_usec: tick as f64 * 1e6 / f64::from(TICKS_HZ),
            crates: positions
                .iter()
                .map(|heights| BodyMotion {
                    position: Vec3::Y * heights[tick],
                    velocity: Vec3::Y * (heights[tick] - heights[tick.max(1) - 1]) * TICKS_HZ,
                    delay_usec: 0.0,
                })
                .collect(),
        });
        Recording {
            ticks: ticks.collect(),
            ..Recording::default()
        }
    }

    #[test]
    fn a_file_has_counts_followed_by_the_records() {
        let mut file = Vec::new();
        for count in [1_u32, 2, 3, 2] {
            file.extend(count.to_le_bytes());
        }
        for time in [10.0_f64, 20.0] {
            file.extend(time.to_le_bytes());
        }
        for number in 0..14 {
            file.extend((number as f32).to_le_bytes());
        }
        for number in [1_i32, 0, 1] {
            file.extend(number.to_le_bytes());
        }
        for number in [30.0_f64, 4.0] {
            file.extend(number.to_le_bytes());
        }
        let found = Recording::parse(&mut Bytes(&file)).unwrap();
        assert_eq!((found.bodies(), found.ticks.len()), (1, 2));
        assert_eq!(found.ticks[1].crates[0].position, Vec3::new(3.0, 4.0, 5.0));
        assert_eq!(
            found.ticks[1].crates[0].velocity,
            Vec3::new(9.0, 10.0, 11.0)
        );
        assert_eq!(found.ticks[1].crates[0].delay_usec, 13.0);
        let touch = Touch {
            tick: 1,
            body: 0,
            is_by_hand: false,
        };
        assert_eq!(
            (&found.touches[..], &found.frames[..]),
            (&[touch][..], &[(30.0, 4.0)][..])
        );
        assert_eq!(found.position_at(15.0, 0), Some(Vec3::new(1.5, 2.5, 3.5)));
        assert_eq!(found.position_at(5.0, 0), None);
        assert_eq!(Recording::parse(&mut Bytes(&file[1..])), None);
    }
}
