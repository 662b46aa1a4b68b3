//! Decides in which frames a humanoid is solved.

use std::{cell::RefCell, cmp::Reverse, mem};

use godot::{classes::Engine, prelude::*};

use crate::engine::{hierarchy, viewpoint};

/// Within this many meters, a humanoid is solved in every frame. Each further such distance adds a
/// frame, so that the delay of a hand subtends about the same angle.
const NEAR: f32 = 5.0;
/// In a crowd, this many are chosen in each frame: those whose delay would be the most visible.
const TURNS: usize = 10;
/// Besides, every humanoid is solved once in this many frames.
const PERIOD_MAX: u64 = 8;
/// At a low frame rate, no pose is kept for longer than this, in seconds.
const AGE_MAX: f64 = 0.15;
/// The range of the movement that counts in one frame, in meters. Fingers and lips also move while
/// the trackers rest, and a teleport is no reason to be first.
const STEPS: [f32; 2] = [0.002, 0.1];
/// The cosine of half a field of view, with a margin for the arms.
const VIEW_COSINE: f32 = 0.3;
/// Within this many meters, an arm reaches into view from any direction.
const REACH: f32 = 1.0;
/// The weight of a delay outside the view, where only mirrors and shadows show it.
const UNSEEN_WEIGHT: f32 = 0.1;

thread_local! {
    static CROWD: RefCell<Crowd> = RefCell::default();
}

/// The angle by which a humanoid would lag, in microradians, and its number to break ties.
type Claim = (Reverse<u32>, u64);

#[derive(Debug, Default)]
struct Crowd {
    frame: u64,
    created: u64,
    /// The player's head and the window's camera.
    viewers: [Option<Transform3D>; 2],
    /// The claims for the next frame.
    claims: Vec<Claim>,
    /// The sorted claims for this frame.
    ranking: Vec<Claim>,
}

#[derive(Debug)]
pub(crate) struct Schedule {
    number: u64,
    claim: Option<Claim>,
    points: [Vector3; 3],
    /// The frame of the last turn, and the seconds and the meters of movement since then.
    solved: Option<u64>,
    age: f64,
    lag: f32,
}

impl Default for Schedule {
    fn default() -> Self {
        Self {
            number: CROWD.with_borrow_mut(|crowd| {
                crowd.created += 1;
                crowd.created
            }),
            claim: None,
            points: Default::default(),
            solved: None,
            age: 0.0,
            lag: 0.0,
        }
    }
}

impl Schedule {
    /// Returns the seconds since the last turn, if a humanoid is due. `points` are the global
    /// positions of its head and hands, and `scale` is its world scale.
    pub(crate) fn poll(&mut self, points: [Vector3; 3], scale: f32, delta: f64) -> Option<f64> {
        let frame = Engine::singleton().get_process_frames();
        self.age += delta;
        let is_due = CROWD.with_borrow_mut(|crowd| {
            if crowd.frame != frame {
                crowd.begin(frame, viewers());
            }
            self.take_turn(crowd, points, scale.max(1.0))
        });
        is_due.then(|| mem::take(&mut self.age))
    }

    fn take_turn(&mut self, crowd: &mut Crowd, points: [Vector3; 3], scale: f32) -> bool {
        let before = mem::replace(&mut self.points, points);
        let steps = (0..3).map(|point| (points[point] - before[point]).length() / scale);
        let step = steps.fold(STEPS[0], f32::max).min(STEPS[1]);
        let waited = self.solved.map_or(u64::MAX, |solved| crowd.frame - solved);
        // The number spreads the humanoids over the frames.
        let is_due = (crowd.frame + self.number).is_multiple_of(PERIOD_MAX)
            || waited > PERIOD_MAX
            || self.age >= AGE_MAX
            || self.claim.is_some_and(|claim| crowd.grants(claim));
        if is_due {
            (self.solved, self.lag) = (Some(crowd.frame), 0.0);
        } else {
            self.lag += step;
        }

        let (distance, weight) = crowd.sight(points[0], scale);
        let period = if is_due { 1 } else { waited + 1 };
        let angle = weight * (self.lag + step) / distance;
        self.claim = (distance <= NEAR * period as f32)
            .then_some((Reverse((angle * 1e6) as u32), self.number));
        crowd.claims.extend(self.claim);
        is_due
    }
}

impl Crowd {
    fn begin(&mut self, frame: u64, viewers: [Option<Transform3D>; 2]) {
        (self.frame, self.viewers) = (frame, viewers);
        mem::swap(&mut self.claims, &mut self.ranking);
        self.claims.clear();
        self.ranking.sort_unstable();
    }

    fn grants(&self, claim: Claim) -> bool {
        self.ranking.get(TURNS).is_none_or(|rival| claim < *rival)
    }

    /// The distance from the nearest viewer in units of `scale`, and the weight of a delay there.
    fn sight(&self, point: Vector3, scale: f32) -> (f32, f32) {
        let sights = self.viewers.iter().flatten().map(|viewer| {
            let offset = (point - viewer.origin) / scale;
            let (distance, back) = (offset.length(), viewer.basis.col_c());
            let is_seen =
                distance < REACH || -offset.dot(back) > VIEW_COSINE * distance * back.length();
            (distance, if is_seen { 1.0 } else { UNSEEN_WEIGHT })
        });
        let nearest = sights.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        nearest.unwrap_or((REACH, 1.0))
    }
}

fn viewers() -> [Option<Transform3D>; 2] {
    let head = viewpoint::head(None);
    let window = hierarchy::scene_tree().and_then(|tree| tree.get_root()?.get_camera_3d());
    let window = window.filter(|camera| Some(camera) != head.as_ref());
    [head, window].map(|camera| Some(camera?.get_global_transform()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dense_crowd_costs_half_and_neither_the_player_nor_a_moving_hand_is_late() {
        let mut crowd = Crowd::default();
        let mut members: [(Schedule, u32); 30] = Default::default();
        for frame in 0..100 {
            crowd.begin(frame, [Some(Transform3D::IDENTITY), None]);
            for (index, (schedule, turns)) in members.iter_mut().enumerate() {
                let head = Vector3::FORWARD * (index as f32).sqrt() * 0.9;
                let swing = if index < 26 { 0.0 } else { 0.02 * frame as f32 };
                let points = [head, head, head + Vector3::UP * swing];
                *turns += u32::from(schedule.take_turn(&mut crowd, points, 1.0) && frame >= 20);
            }
        }
        let turns = members.map(|member| member.1);
        assert_eq!([turns[0], turns[26], turns[29]], [80; 3], "{turns:?}");
        assert!(turns.iter().all(|count| *count >= 10), "{turns:?}");
        assert!(turns.iter().sum::<u32>() < 14 * 80, "{turns:?}");
    }
}
