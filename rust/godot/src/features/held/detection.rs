//! Finds the objects that move rigidly with one of this player's hands, whatever moves them.

use std::collections::HashMap;

use godot::prelude::*;
use synced_protocol::{
    id::NodeId,
    mutation::Mutation,
    time::Micros,
    view::{Grip, Location},
};
use synced_transport::clock;

use super::geometry::{self, difference};
use crate::{
    engine::{
        math,
        space::{self, Isometry},
        tick_stamp::FrameTime,
    },
    state::{OptimisticChange, Proposal, SessionState},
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

/// Reports when this player's objects enter and leave its hands.
#[derive(Debug, Default)]
pub(crate) struct GripDetector {
    hands: [Option<Hand>; HANDS_MAX],
    candidates: HashMap<NodeId, Candidate>,
    /// The world root in the last frame.
    root: Isometry,
}

#[derive(Debug, Clone, Copy)]
struct Hand {
    id: NodeId,
    local: Transform3D,
    /// The global transforms of this frame and the last. Hands move after the scripts, so a script
    /// may follow either.
    global: [Transform3D; 2],
}

/// An object that is held, or that moves near a hand.
#[derive(Debug, Default)]
struct Candidate {
    global: Transform3D,
    /// The local times of its last streamed value and its last new grip.
    streamed_at: Micros,
    gripped_at: Micros,
    streaks: [[Streak; 2]; HANDS_MAX],
}

/// Consecutive frames in which an object has kept its offset from a hand.
#[derive(Debug, Default)]
struct Streak {
    offset: Transform3D,
    /// The hand's local transform at the start. A walking player does not hold all that it wears.
    hand: Transform3D,
    frames: u8,
}

impl GripDetector {
    /// Runs once per frame, after everything has moved. `streamed` lists the nodes whose live
    /// values have changed.
    pub(crate) fn run(&mut self, state: &mut SessionState, streamed: &[NodeId]) {
        self.follow_hands(state);
        let (me, frame) = (state.connection.me(), state.clock.frame_time(clock::now()));
        let is_own = |id: &NodeId| state.replicated.is_owned_by(*id, me);
        let streamed = streamed
            .iter()
            .copied()
            .filter(|id| self.hands[0].is_some() && is_near(state, &self.hands, *id));
        for id in streamed.chain(state.replicated.in_hands()).filter(is_own) {
            self.candidates.entry(id).or_default().streamed_at = frame.now;
        }
        let mut nodes = Vec::new();
        self.candidates.retain(|id, candidate| {
            let Some(root) = geometry::object(state, *id).filter(|_| is_own(id)) else {
                return false;
            };
            let reported = state.replicated.get(*id).and_then(|node| node.location());
            let changed = candidate.follow(geometry::global(&root), &self.hands, reported, frame);
            nodes.extend(changed.map(|location| (*id, reported, location)));
            frame.now.since(candidate.streamed_at) < GRIP_INTERVAL
        });
        if !state.connection.is_joined() {
            return;
        }
        for (id, before, location) in nodes {
            let change = match before {
                Some(Location::InHand(hand, grip)) => OptimisticChange::LeaveHand(id, hand, grip),
                _ => OptimisticChange::Locate,
            };
            state.replicated.set_location(id, Some(location));
            let nodes = vec![(id, location)];
            state.propose(Proposal::new(Mutation::Locate { nodes }, change));
        }
    }

    fn follow_hands(&mut self, state: &SessionState) {
        let present = space::root::pose().spatial;
        let shift = present.since(std::mem::replace(&mut self.root, present));
        let trackers = state.scene.trackers();
        let mut roots = trackers
            .filter(|(.., tracker)| tracker.is_hand() && tracker.mode() == CaptureMode::Streamed)
            .filter_map(|(id, ..)| Some((id, geometry::root(state, id)?)));
        self.hands = self.hands.map(|before| {
            let (id, root) = roots.next()?;
            let global = geometry::global(&root);
            let before = before.filter(|before| before.id == id);
            Some(Hand {
                id,
                local: math::unscaled(root.get_transform()),
                global: [
                    global,
                    before.map_or(global, |before| shift.transform(before.global[0])),
                ],
            })
        });
    }
}

fn is_near(state: &SessionState, hands: &[Option<Hand>], id: NodeId) -> bool {
    geometry::object(state, id).is_some_and(|root| {
        let position = root.get_global_position();
        let mut hands = hands.iter().flatten();
        hands.any(|hand| hand.global[0].origin.distance_to(position) < REACH_M)
    })
}

impl Candidate {
    /// Takes the object's global transform in a frame. Returns its location if that has changed.
    fn follow(
        &mut self,
        global: Transform3D,
        hands: &[Option<Hand>],
        reported: Option<Location>,
        frame: FrameTime,
    ) -> Option<Location> {
        // An object that follows its hand in physics ticks stands still between them.
        if std::mem::replace(&mut self.global, global) == global && frame.tick.is_none() {
            return None;
        }
        let (mut found, mut is_kept) = (None, false);
        for (hand, streaks) in hands.iter().flatten().zip(&mut self.streaks) {
            for (from, streak) in hand.global.iter().zip(streaks) {
                let offset = from.affine_inverse() * global;
                if streak.extend(offset, hand.local) {
                    found.get_or_insert((hand.id, math::pose(offset)));
                }
                is_kept |= matches!(reported, Some(Location::InHand(id, grip))
                    if id == hand.id && difference(geometry::offset(grip), offset) < SLIP_M);
            }
        }
        match (found, reported) {
            _ if is_kept => None,
            (Some((hand, pose)), _) if frame.now.since(self.gripped_at) >= GRIP_INTERVAL => {
                self.gripped_at = frame.now;
                Some(Location::InHand(
                    hand,
                    Grip::new(pose.position, pose.orientation),
                ))
            }
            (_, Some(Location::InHand(..))) => {
                let to_shared = space::root::pose().spatial.inverse();
                Some(Location::At(
                    to_shared.point(math::vec3(global.origin)).into(),
                ))
            }
            _ => None,
        }
    }
}

impl Streak {
    /// Adds a frame, or starts over with it. Returns whether the object is held.
    fn extend(&mut self, offset: Transform3D, hand: Transform3D) -> bool {
        let is_rigid = difference(self.offset, offset) < RIGID_M;
        if !is_rigid || self.frames == 0 {
            *self = Self {
                offset,
                hand,
                frames: 0,
            };
        }
        self.frames = self.frames.saturating_add(1);
        self.frames >= FRAMES_MIN
            && difference(self.hand, hand) >= TRAVEL_M
            && offset.origin.length() < REACH_M
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hand's x in a frame of 10 ms.
    fn swing(frame: u64) -> f32 {
        0.3 * (frame as f32 * 0.3).sin()
    }

    /// Returns the reports of one second, given the object's x in each frame: the x of each grip,
    /// or `None` for a release. Even frames have a physics tick.
    fn reports(object: impl Fn(u64) -> f32) -> Vec<Option<i16>> {
        let at = |x| Transform3D::IDENTITY.translated(Vector3::RIGHT * x);
        let (mut candidate, mut reported) = (Candidate::default(), None);
        let frames = (100..200_u64).filter_map(|frame| {
            let global = [frame, frame - 1].map(swing).map(at);
            let hands = [Some(Hand {
                id: NodeId(1),
                local: global[0],
                global,
            })];
            let now = Micros::from_millis(10 * frame);
            let time = FrameTime {
                now,
                tick: frame.is_multiple_of(2).then_some(now),
            };
            reported = Some(candidate.follow(at(object(frame)), &hands, reported, time)?);
            Some(match reported {
                Some(Location::InHand(_, grip)) => Some(grip.position[0]),
                _ => None,
            })
        });
        frames.collect()
    }

    #[test]
    fn a_grip_is_reported_once_wherever_in_the_frame_the_object_follows() {
        assert_eq!(reports(|frame| swing(frame) + 0.1), [Some(1_000)]);
        assert_eq!(reports(|frame| swing(frame - 1) + 0.1), [Some(1_000)]);
        assert_eq!(
            reports(|frame| swing(frame / 2 * 2 - 1) + 0.1),
            [Some(1_000)]
        );
        assert_eq!(reports(|frame| swing(frame.min(150))), [Some(0), None]);
    }

    #[test]
    fn an_object_that_rests_drifts_or_is_out_of_reach_is_not_held() {
        assert_eq!(reports(|_| 0.1), []);
        assert_eq!(reports(|frame| 0.8 * swing(frame)), []);
        assert_eq!(reports(|frame| swing(frame) + 1.1 * REACH_M), []);
    }

    #[test]
    fn a_slipping_object_is_gripped_four_times_per_second() {
        let reports = reports(|frame| swing(frame) + 0.5 * (frame / 5 % 2) as f32);
        assert_eq!(reports.iter().flatten().count(), 4);
    }
}
