//! Attaches the nodes that another toolkit or a script moves rigidly with this player's hands.

use std::collections::BTreeMap;

use synced_physics::separation_m;
use synced_protocol::{
    attachment::{Attachment, Coupling, Mount},
    id::NodeId,
    input::Pose,
    time::Micros,
};
use synced_transport::clock;

use crate::{
    engine::{math, space, tick_stamp::FrameTime},
    scene::attachments::holders,
    send::attach,
    state::{SessionHandle, SessionState},
    tracker::CaptureMode,
};

/// An avatar and XR Tools can each have a pair of hands.
const HANDS_MAX: usize = 4;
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

/// Finds out when this player's objects enter and leave its hands. Poses are in shared space.
#[derive(Debug, Default)]
pub(crate) struct GripDetector {
    hands: [Option<Hand>; HANDS_MAX],
    candidates: BTreeMap<NodeId, Candidate>,
}

#[derive(Debug, Clone, Copy)]
struct Hand {
    id: NodeId,
    /// The poses of this frame and the last. Hands move after the scripts, so a script may follow
    /// either.
    poses: [HandPose; 2],
}

/// A hand's pose in one frame.
#[derive(Debug, Default, Clone, Copy)]
struct HandPose {
    shared: Pose,
    /// The pose relative to the hand's parent.
    local: Pose,
}

/// An object that is held, or that moves near a hand.
#[derive(Debug, Default)]
struct Candidate {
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

impl GripDetector {
    /// Runs once per frame, after everything has moved. `streamed` lists the nodes whose live
    /// values have changed.
    pub(crate) fn run(&mut self, session: &SessionHandle, streamed: &[NodeId]) {
        for (id, attachment) in session.with(|state| self.detect(state, streamed)) {
            match attachment {
                Some(attachment) => attach::to_hand(session, id, attachment, false),
                None => attach::let_go(session, id, false),
            }
        }
    }

    fn detect(
        &mut self,
        state: &SessionState,
        streamed: &[NodeId],
    ) -> Vec<(NodeId, Option<Attachment>)> {
        self.follow_hands(state);
        let frame = state.clock.frame_time(clock::now());
        for &id in streamed
            .iter()
            .filter(|id| self.hands[0].is_some() && can_be_held(state, &self.hands, **id))
        {
            self.candidates.entry(id).or_default().streamed_at = frame.now;
        }
        let mut changes = Vec::new();
        self.candidates.retain(|&id, candidate| {
            // A grab or a script may have taken the node over.
            let is_detected = state
                .attachments
                .shown(id)
                .is_some_and(|held| held.mount.is_loose() && !held.travels)
                && state.attachments.is_in_hand(id);
            let before = candidate.grip.filter(|_| is_detected);
            let Some(pose) =
                shared_pose(state, id).filter(|_| before.is_some() || is_free(state, id))
            else {
                return false;
            };
            candidate.grip = before;
            candidate.follow(pose, &self.hands, frame);
            let is_thrown = state
                .scene
                .get(id)
                .and_then(|node| node.body())
                .is_some_and(|body| !body.is_held_still());
            candidate.grip.take_if(|_| is_thrown);
            if candidate.grip != before {
                let attached = |(hand, offset)| {
                    Attachment::new(Mount {
                        coupling: Coupling::Loose,
                        ..holders::in_hand(state, id, hand, offset)
                    })
                };
                changes.push((id, candidate.grip.map(attached)));
                candidate.streamed_at = frame.now;
            }
            candidate.grip.is_some() || frame.now.since(candidate.streamed_at) < GRIP_INTERVAL
        });
        changes
    }

    fn follow_hands(&mut self, state: &SessionState) {
        let mut hands = state
            .scene
            .trackers()
            .filter(|(.., tracker)| tracker.is_hand() && tracker.mode() == CaptureMode::Streamed)
            .filter_map(|(id, ..)| Some((id, holders::root(state, id)?, shared_pose(state, id)?)));
        self.hands = self.hands.map(|before| {
            let (id, root, shared) = hands.next()?;
            let local = math::pose(root.get_transform());
            Some(Hand::after(before, id, HandPose { shared, local }))
        });
    }
}

impl Hand {
    /// The hand with this frame's pose. `before` is the last frame's hand in the same slot.
    fn after(before: Option<Self>, id: NodeId, pose: HandPose) -> Self {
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

fn shared_pose(state: &SessionState, id: NodeId) -> Option<Pose> {
    Some(space::root::shared_pose(&holders::root(state, id)?))
}

/// Whether this player's node follows no hand yet, not even through an ancestor.
fn is_free(state: &SessionState, id: NodeId) -> bool {
    let is_hand = |id| {
        state
            .scene
            .get(id)
            .and_then(|node| node.tracker())
            .is_some_and(|tracker| tracker.is_hand())
    };
    state.replicated.is_owned_by(id, state.connection.me())
        && !state.proposals.may_transfer(id)
        && state.scene.get(id).is_some_and(|node| node.is_attachable())
        && state
            .attachments
            .chain(id, &state.replicated)
            .next()
            .is_none()
        && !state
            .replicated
            .ancestry(id)
            .any(|above| is_hand(above.spawn().node))
}

/// Whether a node is free and near a hand. A node that contains a hand, such as an avatar's root,
/// cannot be held.
fn can_be_held(state: &SessionState, hands: &[Option<Hand>], id: NodeId) -> bool {
    let hands = || hands.iter().flatten();
    shared_pose(state, id).is_some_and(|pose| {
        hands().any(|hand| hand.poses[0].shared.position.distance(pose.position) < REACH_M)
    }) && is_free(state, id)
        && hands()
            .flat_map(|hand| state.replicated.ancestry(hand.id))
            .all(|above| above.spawn().node != id)
}

impl Candidate {
    /// Takes the object's pose in a frame, and updates its grip.
    fn follow(&mut self, pose: Pose, hands: &[Option<Hand>], frame: FrameTime) {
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
