//! Recognizes that a script moves an object rigidly with a hand. Poses are in shared space.

use synced_physics::separation_m;
use synced_protocol::{id::NodeId, input::Pose, time::Micros};

use crate::tick_stamp::FrameTime;

/// An avatar and XR Tools can each have a pair of hands.
pub const HANDS_MAX: usize = 4;
/// The largest distance between a hand and the origin of its object, in meters.
const REACH_M: f32 = 3.0;
/// An object is held if it keeps its offset within `RIGID_M`, while the hand moves by `TRAVEL_M`
/// over at least `FRAMES_MIN` frames.
const RIGID_M: f32 = 0.001;
const TRAVEL_M: f32 = 0.01;
const FRAMES_MIN: u8 = 3;
/// A grip ends when the object is this far from it, in meters.
const SLIP_M: f32 = 0.005;
/// The minimum time between two grips of an object, because each is an entry of the log.
const GRIP_INTERVAL: Micros = Micros::from_millis(250);

/// One of this player's hands.
#[derive(Debug, Clone, Copy)]
pub struct Hand {
    id: NodeId,
    /// The poses of this frame and the last. Hands move after the scripts, so a script may follow
    /// either.
    poses: [HandPose; 2],
}

/// A hand's pose in one frame.
#[derive(Debug, Default, Clone, Copy)]
pub struct HandPose {
    /// The pose in shared space.
    pub shared: Pose,
    /// The pose relative to the hand's parent.
    pub local: Pose,
}

/// An object that is held, or that moves near a hand.
#[derive(Debug, Default)]
pub struct Candidate {
    pose: Pose,
    /// The hand and the offset.
    grip: Option<(NodeId, Pose)>,
    /// The local times of its last streamed value and its last new grip.
    streamed_at: Micros,
    gripped_at: Micros,
    streaks: [[Streak; 2]; HANDS_MAX],
}

/// Consecutive frames in which an object has kept its offset from a hand.
#[derive(Debug, Default)]
struct Streak {
    offset: Pose,
    /// The hand's pose at the start.
    hand: HandPose,
    frames: u8,
}

impl Hand {
    /// The hand's node.
    #[must_use]
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Whether the hand could hold an object with this pose.
    #[must_use]
    pub fn reaches(&self, object: Pose) -> bool {
        self.poses[0].shared.position.distance(object.position) < REACH_M
    }

    /// The hand with this frame's pose. `before` is the last frame's hand in the same slot.
    #[must_use]
    pub fn after(before: Option<Self>, id: NodeId, pose: HandPose) -> Self {
        let before = before.filter(|before| before.id == id);
        Self {
            id,
            poses: [pose, before.map_or(pose, |before| before.poses[0])],
        }
    }
}

impl HandPose {
    /// How far the hand has moved both in the world and relative to its parent, in meters. One
    /// motion alone proves no grip: worn objects keep their offset while the player walks, and
    /// resting objects keep theirs while only the hand's parent moves.
    fn travel_m(self, start: Self) -> f32 {
        separation_m(start.shared, self.shared).min(separation_m(start.local, self.local))
    }
}

impl Candidate {
    /// Records that the object's live values have changed at the local time `now`.
    pub const fn streamed(&mut self, now: Micros) {
        self.streamed_at = now;
    }

    /// The hand that holds the object, with the offset.
    #[must_use]
    pub const fn grip(&self) -> Option<(NodeId, Pose)> {
        self.grip
    }

    /// Ends the grip, because something else moves the object.
    pub const fn release(&mut self) {
        self.grip = None;
    }

    /// Whether the object is held, or has moved shortly before the local time `now`.
    #[must_use]
    pub fn is_watched(&self, now: Micros) -> bool {
        self.grip.is_some() || now.since(self.streamed_at) < GRIP_INTERVAL
    }

    /// Takes the object's pose in a frame, and updates its grip.
    pub fn follow(&mut self, pose: Pose, hands: &[Option<Hand>], frame: FrameTime) {
        // An object that follows its hand in physics ticks stands still between them.
        if std::mem::replace(&mut self.pose, pose) == pose && frame.tick.is_none() {
            return;
        }
        let (mut found, mut is_kept) = (None, false);
        for (hand, streaks) in hands.iter().flatten().zip(&mut self.streaks) {
            for (from, streak) in hand.poses.iter().zip(streaks) {
                let offset = from.shared.inverse() * pose;
                if streak.extend(offset, *from) {
                    found.get_or_insert((hand.id, offset));
                }
                is_kept |= self
                    .grip
                    .is_some_and(|(id, grip)| id == hand.id && separation_m(grip, offset) < SLIP_M);
            }
        }
        if !is_kept {
            self.grip = found.filter(|_| frame.now.since(self.gripped_at) >= GRIP_INTERVAL);
            self.gripped_at = self.grip.map_or(self.gripped_at, |_| frame.now);
        }
    }
}

impl Streak {
    /// Adds a frame, or starts over with it. Returns whether the object is held.
    fn extend(&mut self, offset: Pose, hand: HandPose) -> bool {
        let is_rigid = separation_m(self.offset, offset) < RIGID_M;
        if !is_rigid || self.frames == 0 {
            *self = Self {
                offset,
                hand,
                frames: 0,
            };
        }
        self.frames = self.frames.saturating_add(1);
        self.frames >= FRAMES_MIN
            && hand.travel_m(self.hand) >= TRAVEL_M
            && offset.position.length() < REACH_M
    }
}

#[cfg(test)]
mod tests {
    use glam::Vec3;

    use super::*;

    /// Returns whether an object is held in any frame. A frame has the positions of the hand, its
    /// parent and the object along one axis, in meters.
    fn is_ever_held(frames: &[(f32, f32, f32)]) -> bool {
        let at = |x| Pose {
            position: Vec3::X * x,
            ..Pose::default()
        };
        let (mut candidate, mut hand) = (Candidate::default(), None);
        let now = Micros::from_secs(1);
        let tick = Some(now);
        frames.iter().any(|&(hand_x, parent_x, object_x)| {
            let (shared, local) = (at(hand_x), at(hand_x - parent_x));
            hand = Some(Hand::after(hand, NodeId::ROOT, HandPose { shared, local }));
            candidate.follow(at(object_x), &[hand], FrameTime { now, tick });
            candidate.grip.is_some()
        })
    }

    #[test]
    fn an_object_is_held_if_it_follows_a_hand_at_once_or_one_frame_later() {
        for lag in [0, 1] {
            let x = |frame: i32| 0.02 * frame.max(0).pow(2) as f32;
            let frames = Vec::from_iter((0..5).map(|frame| (x(frame), 0.0, x(frame - lag) + 0.1)));
            assert!(is_ever_held(&frames), "{lag} frames later");
        }
    }

    #[test]
    fn a_resting_object_is_not_held_by_a_hand_that_starts_to_move() {
        let frames = [0.0, 0.0, 0.0, 0.0, 0.05, 0.1, 0.15].map(|hand_x| (hand_x, 0.0, 0.3));
        assert!(!is_ever_held(&frames));
    }

    #[test]
    fn a_resting_hand_does_not_hold_its_parent_after_that_has_jumped() {
        let frames = [0.0, 0.0, 0.5, 0.5, 0.5, 0.5].map(|parent_x| (0.3, parent_x, parent_x));
        assert!(!is_ever_held(&frames));
    }

    #[test]
    fn a_walking_player_does_not_hold_what_it_wears() {
        let frames = [0.0, 0.05, 0.1, 0.15, 0.2, 0.25].map(|x| (x + 0.3, x, x + 0.1));
        assert!(!is_ever_held(&frames));
    }
}
