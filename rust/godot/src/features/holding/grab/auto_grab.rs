//! Implements `SyncedGrab.auto_grab`: grabs and releases nodes according to a hand's grip.

use godot::{classes::Node3D, prelude::*};
use synced_protocol::id::NodeId;

use super::{actions, grabs::Grabs, grip_points, handle::GrabHandle};
use crate::{
    features::holding::{sockets::Sockets, travel::travelers::Trigger},
    scene::{report, tree},
    state::{NodeHandle, SessionHandle, SessionState, Shared},
    tracker::TrackerTarget,
};

/// The release threshold as a fraction of the grab threshold. The hysteresis prevents flickering.
const RELEASE_SHARE: f32 = 0.75;

/// The auto-grab pass and its reusable buffers.
#[derive(Debug, Default)]
pub(super) struct AutoGrab {
    /// The grip of each of this player's hands, from 0 to 1.
    grips: Vec<(NodeId, f32)>,
    grips_before: Vec<(NodeId, f32)>,
    hands: Vec<GrippingHand>,
    grabbed: Vec<(GrabHandle, NodeHandle)>,
    released: Vec<(GrabHandle, InstanceId)>,
}

/// One of this player's hands.
#[derive(Debug)]
struct GrippingHand {
    id: NodeId,
    node: NodeHandle,
    position: Vector3,
    is_left: bool,
    grip_before: f32,
    grip: f32,
}

impl AutoGrab {
    pub(super) fn run(
        &mut self,
        session: &SessionHandle,
        grabs: &Shared<Grabs>,
        sockets: &Shared<Sockets>,
    ) {
        if grabs.borrow().are_used() {
            session.with(|state| self.read_grips(state));
            session.with(|state| grabs.with(|grabs| self.decide(state, grabs, &sockets.borrow())));
        }
        // Each call may run a script, which may free the remaining nodes. Grabs come first, so that
        // a node that changes hands within a frame is not thrown.
        for (grab, hand) in self.grabbed.drain(..) {
            if grab.is_instance_valid()
                && hand.is_instance_valid()
                && let Err(fault) = actions::begin(session, grabs, &grab, &hand, Trigger::AutoGrab)
            {
                report::error(&grab, &fault);
            }
        }
        for (grab, hand) in self.released.drain(..) {
            if grab.is_instance_valid() {
                actions::let_go(session, grabs, sockets, &grab, hand);
            }
        }
    }

    fn read_grips(&mut self, state: &SessionState) {
        std::mem::swap(&mut self.grips, &mut self.grips_before);
        self.grips.clear();
        self.hands.clear();
        for (id, node, tracker) in state.scene.trackers() {
            if !(tracker.is_capturing() && tracker.is_hand() && node.is_alive()) {
                continue;
            }
            let Ok(root) = node.root().clone().try_cast::<Node3D>() else {
                continue;
            };
            let grip = tracker.grip();
            // A hand that appears with its grip already closed does not grab.
            let grip_before = self
                .grips_before
                .iter()
                .find(|(known, _)| *known == id)
                .map_or(grip, |(_, grip)| *grip);
            self.grips.push((id, grip));
            self.hands.push(GrippingHand {
                id,
                node: node.handle().clone(),
                position: root.get_global_position(),
                is_left: tracker.target() == TrackerTarget::LeftHand,
                grip_before,
                grip,
            });
        }
        self.hands.sort_unstable_by_key(|hand| hand.id);
    }

    fn decide(&mut self, state: &SessionState, grabs: &mut Grabs, sockets: &Sockets) {
        for hand in &self.hands {
            match grabs.held_by(&hand.node) {
                Some((grab, holding)) => {
                    let threshold = grab.class().grip_threshold();
                    if holding.follow_grip(hand.grip < RELEASE_SHARE * threshold) {
                        self.released
                            .push((grab, hand.node.instance_id_unchecked()));
                    }
                }
                None => {
                    let nearest = hand.nearest(state, grabs, sockets);
                    self.grabbed
                        .extend(nearest.map(|grab| (grab, hand.node.clone())));
                }
            }
        }
    }
}

impl GrippingHand {
    /// The nearest node in reach, if the hand has just closed its grip.
    fn nearest(
        &self,
        state: &SessionState,
        grabs: &Grabs,
        sockets: &Sockets,
    ) -> Option<GrabHandle> {
        if !grabs.may_start(self.grip_before, self.grip) {
            return None;
        }
        let in_reach = grabs.in_scene().iter().filter_map(|grab| {
            let bound = grab.is_instance_valid().then(|| grab.class())?;
            let reach = bound.reach_of_grip(self.grip_before, self.grip)?;
            let distance = grip_points::distances_m(grab, self.position, self.is_left)?;
            let (root, synced) = (distance[0] <= reach).then(|| bound.parts().ok())??;
            (!sockets.locks(state, synced.class().id()?)
                && !tree::is_hidden(state, &root.upcast::<Node>().into()))
            .then_some((grab, distance))
        });
        // A hand that is inside both a door and its knob takes the knob.
        let nearest =
            in_reach.min_by(|(_, a), (_, b)| a[0].total_cmp(&b[0]).then(a[1].total_cmp(&b[1])));
        nearest.map(|(grab, _)| grab.clone())
    }
}
