//! Decides in which frames a humanoid is solved.

use std::cell::RefCell;

use godot::{classes::Engine, prelude::*};

use crate::engine::{hierarchy, viewpoint};

/// Within this many meters, a humanoid is solved in every frame. Each further such distance adds a
/// frame, so that the delay of a hand subtends about the same angle.
const NEAR: f32 = 5.0;
/// In a crowd, only this many are solved in every frame, and each further group adds a frame.
const NEAREST: usize = 8;
const GROUP: usize = 4;
/// A humanoid behind the viewer ranks as if it were this many times farther away.
const BEHIND_FACTOR: f32 = 3.0;
const PERIOD_MAX: usize = 6;
/// At a low frame rate, no pose is kept for longer than this, in seconds.
const AGE_MAX: f64 = 0.1;

thread_local! {
    static CROWD: RefCell<Crowd> = RefCell::default();
}

/// A weighted distance in centimeters, and a humanoid's number to break ties.
type Place = (u32, u64);

#[derive(Debug, Default)]
struct Crowd {
    frame: u64,
    created: u64,
    /// The player's head and the window's camera.
    viewers: [Option<Transform3D>; 2],
    places: Vec<Place>,
    /// The sorted places of the previous frame.
    ranking: Vec<Place>,
}

#[derive(Debug)]
pub(crate) struct Schedule {
    place: Place,
    age: f64,
}

impl Default for Schedule {
    fn default() -> Self {
        CROWD.with_borrow_mut(|crowd| {
            crowd.created += 1;
            Self {
                place: (0, crowd.created),
                age: 0.0,
            }
        })
    }
}

impl Schedule {
    /// Returns the seconds since the last turn, if a humanoid with this global head position and
    /// world scale is due.
    pub(crate) fn poll(&mut self, head: Vector3, scale: f32, delta: f64) -> Option<f64> {
        let frame = Engine::singleton().get_process_frames();
        let period = CROWD.with_borrow_mut(|crowd| {
            crowd.begin(frame);
            let (distance, is_behind) = crowd.sight(head)?;
            let rank = crowd.ranking.partition_point(|it| *it < self.place);
            self.place.0 = (100.0 * distance * if is_behind { BEHIND_FACTOR } else { 1.0 }) as u32;
            crowd.places.push(self.place);
            Some(period(distance / scale.max(1.0), rank))
        });
        self.age += delta;
        // The number spreads the humanoids over the frames.
        let is_due = period.is_none_or(|it| (frame + self.place.1).is_multiple_of(it as u64));
        (is_due || self.age >= AGE_MAX).then(|| std::mem::take(&mut self.age))
    }
}

impl Crowd {
    fn begin(&mut self, frame: u64) {
        if std::mem::replace(&mut self.frame, frame) == frame {
            return;
        }
        let head = viewpoint::head(None);
        let window = hierarchy::tree_root().and_then(|it| it.get_viewport()?.get_camera_3d());
        let window = window.filter(|it| Some(it) != head.as_ref());
        self.viewers = [head, window].map(|it| Some(it?.get_global_transform()));
        std::mem::swap(&mut self.places, &mut self.ranking);
        self.places.clear();
        self.ranking.sort_unstable();
    }

    /// The distance from the nearest viewer, and whether the point is behind all viewers.
    fn sight(&self, point: Vector3) -> Option<(f32, bool)> {
        let sights = self.viewers.iter().flatten().map(|viewer| {
            let offset = point - viewer.origin;
            (offset.length(), offset.dot(viewer.basis.col_c()) > 0.0)
        });
        sights.reduce(|a, b| (a.0.min(b.0), a.1 && b.1))
    }
}

/// The number of frames from one solution to the next.
fn period(distance: f32, rank: usize) -> usize {
    let by_rank = rank.checked_sub(NEAREST).map_or(1, |it| 2 + it / GROUP);
    by_rank
        .max((distance / NEAR).ceil() as usize)
        .min(PERIOD_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dense_crowd_costs_half_and_its_nearest_members_are_never_late() {
        let load: f32 = (0..30).map(|rank| 1.0 / period(1.0, rank) as f32).sum();
        assert!(load < 15.0, "{load}");
        assert_eq!([4.9, 5.1, f32::INFINITY].map(|it| period(it, 7)), [1, 2, 6]);
    }
}
