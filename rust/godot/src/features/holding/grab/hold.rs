//! A node held by one or more of this player's hands.

use godot::{
    classes::{Engine, Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::{
    attachment::{Attachment, Coupling, MAX_REACH_M, SecondHand},
    id::NodeId,
    time::Micros,
};

use super::{handle::GrabHandle, holding_hand::HoldingHand};
use crate::{
    engine::{joints, math},
    features::{
        holding::{attachments::holders, mechanisms, travel::travelers::Trigger},
        jumps::Jumps,
    },
    state::{NodeHandle, SessionState},
};

/// A script can add or free a joint during a hold, for which there is no signal.
const JOINT_CHECK_FRAMES: u64 = 8;

#[derive(Debug)]
pub(crate) struct Hold {
    grab: GrabHandle,
    id: NodeId,
    /// Whether the attachment differs from the hands.
    is_outdated: bool,
    /// The held node's `SyncedNode`.
    synced: NodeHandle,
    root: Gd<Node3D>,
    /// The hand that the node follows.
    leading: HoldingHand,
    /// The other hands, in the order of their grabs.
    supporting: Vec<HoldingHand>,
    /// Whether the node is on a joint, and is pulled instead of carried.
    is_pulled: bool,
}

impl Hold {
    /// # Errors
    /// Returns a message if the hand or the node is freed, misconfigured or outside the tree.
    pub(super) fn new(
        grab: &GrabHandle,
        hand: &NodeHandle,
        trigger: Trigger,
    ) -> Result<Self, String> {
        let (root, synced) = grab.class().parts()?;
        Ok(Self {
            leading: HoldingHand::new(hand, &root, trigger)?,
            supporting: Vec::new(),
            grab: grab.clone(),
            id: synced.class().id().ok_or("the node is not synced")?,
            is_outdated: true,
            synced,
            root,
            is_pulled: false,
        })
    }

    pub(super) const fn grab(&self) -> &GrabHandle {
        &self.grab
    }

    pub(super) const fn synced(&self) -> &NodeHandle {
        &self.synced
    }

    pub(super) const fn root(&self) -> &Gd<Node3D> {
        &self.root
    }

    /// The `SyncedNode` of the leading hand.
    pub(super) const fn hand(&self) -> &NodeHandle {
        self.leading.node()
    }

    pub(super) const fn leading(&self) -> &HoldingHand {
        &self.leading
    }

    /// The living hands, starting with the leading one.
    pub(super) fn hands_mut(&mut self) -> impl Iterator<Item = &mut HoldingHand> {
        let hands = std::iter::once(&mut self.leading).chain(&mut self.supporting);
        hands.filter(|hand| hand.is_alive())
    }

    pub(super) const fn await_grip(&mut self) {
        self.leading.await_grip();
    }

    pub(super) const fn is_pulled(&self) -> bool {
        self.is_pulled
    }

    /// Decides how the first hand holds the node.
    pub(super) fn begin(&mut self, state: &SessionState) {
        self.is_pulled = mechanisms::is_pulled(state, &self.root);
        if !self.is_pulled {
            self.leading.snap(state, &self.grab, &self.root, None);
        }
    }

    /// Adds the hand of `other`. Returns `false` if that holds the node already.
    pub(super) fn join(&mut self, state: &SessionState, other: Self) -> bool {
        let mut hand = other.leading;
        if self
            .hands_mut()
            .any(|known| known.node().is_same(hand.node()))
        {
            return false;
        }
        self.remove_hands(state, |_| false);
        if !self.is_pulled {
            hand.snap(state, &self.grab, &self.root, self.leading.marker());
        }
        // Two hands at one place pass the node from one to the other, which a grip point delays
        // until the first hand has left it.
        let takes_over = !self.leading.is_alive()
            || !(self.is_pulled
                || self.leading.marker().is_some()
                || self.leading.grip().is_apart_from(hand.grip()));
        if takes_over {
            std::mem::swap(&mut self.leading, &mut hand);
        }
        self.supporting.push(hand);
        self.is_outdated = true;
        true
    }

    /// The hand that steers or pulls the node together with the leading one.
    fn second(&self) -> Option<&HoldingHand> {
        self.supporting.last().filter(|second| {
            second.is_alive()
                && (self.is_pulled || self.leading.grip().is_apart_from(second.grip()))
        })
    }

    /// Keeps the node where a script has moved it since it had the transform `before`.
    pub(super) fn follow_script(&mut self, before: Transform3D) {
        let now = self.is_alive().then(|| self.root.get_global_transform());
        let is_in_reach = |now: &Transform3D| {
            now.origin.distance_to(self.leading.transform().origin) < MAX_REACH_M
        };
        if let Some(now) = now.filter(|now| *now != before && !self.is_pulled && is_in_reach(now)) {
            self.hands_mut().for_each(|hand| hand.hold_at(now));
            self.is_outdated = true;
        }
    }

    /// Takes the hands off a pulled body that they have left. Returns whether any hand remains.
    pub(super) fn check_hands(&mut self, state: &SessionState) -> bool {
        if Engine::singleton()
            .get_process_frames()
            .is_multiple_of(JOINT_CHECK_FRAMES)
            && self.is_pulled != mechanisms::is_pulled(state, &self.root)
        {
            (self.is_pulled, self.is_outdated) = (!self.is_pulled, true);
        }
        let body = self.is_pulled.then(|| self.body()).flatten();
        let pose = body.map(|body| math::pose(joints::simulated_transform(&body)));
        self.hands_mut().for_each(|hand| hand.measure_strain(pose));
        self.remove_hands(state, HoldingHand::is_torn_off)
    }

    /// Removes the matching and the freed hands. Returns whether any hand still holds the node. If
    /// not, the leading hand is kept for the throw.
    pub(super) fn remove_hands(
        &mut self,
        state: &SessionState,
        is_removed: impl Fn(&HoldingHand) -> bool,
    ) -> bool {
        let stays = |hand: &HoldingHand| hand.is_alive() && !is_removed(hand);
        if stays(&self.leading) && self.supporting.iter().all(stays) {
            return true;
        }
        // The root has not followed this frame's motion yet.
        let held = if self.leading.is_alive() {
            Some(self.target())
        } else {
            self.has_root().then(|| self.root.get_global_transform())
        };
        self.supporting.retain(stays);
        if !stays(&self.leading) {
            let Some(next) = self.supporting.pop() else {
                return false;
            };
            self.leading = next;
        }
        if let Some(held) = held.filter(|_| !self.is_pulled && self.has_root()) {
            self.leading.take_back(held);
            if self.leading.marker().is_none() {
                self.leading.snap(state, &self.grab, &self.root, None);
            }
        }
        self.is_outdated = true;
        true
    }

    /// Returns whether one of this frame's jumps has moved the leading hand.
    pub(super) fn follow_jumps(&mut self, state: &SessionState, jumps: &Jumps) -> bool {
        for hand in self.supporting.iter_mut().filter(|hand| hand.is_alive()) {
            hand.follow_jumps(state, jumps);
        }
        self.leading.follow_jumps(state, jumps)
    }

    /// Records the motion of every hand, because any of them may throw.
    pub(super) fn record(&mut self, now: Micros) {
        self.hands_mut().for_each(|hand| hand.record(now));
    }

    pub(super) const fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    pub(super) const fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the attachment to the hands, once after each change of them.
    pub(super) fn take_attachment(&mut self, state: &SessionState) -> Option<Attachment> {
        let hand = (std::mem::take(&mut self.is_outdated) && self.is_alive())
            .then(|| self.hand().class().id())??;
        let mut mount = holders::in_hand(state, self.id, hand, self.leading.grip().offset);
        mount.second_hand = self.second().and_then(|second| {
            let (hand, offset) = (second.node().class().id()?, second.grip().offset);
            mount.is_streamed |= holders::in_hand(state, self.id, hand, offset).is_streamed;
            Some(Box::new(SecondHand {
                hand,
                offset: offset.into(),
            }))
        });
        if self.is_pulled {
            mount.coupling = Coupling::Pulled;
        }
        Some(Attachment {
            is_shared: self.grab.class().is_shared(),
            travels: self.grab.class().travels() && !self.is_pulled,
            ..Attachment::new(mount)
        })
    }

    fn target(&self) -> Transform3D {
        let Some(second) = self.second() else {
            return self.leading.transform() * self.leading.offset();
        };
        let pose = self.leading.grip().steer(second.grip());
        math::transform(pose.position, pose.orientation)
            .scaled_local(self.leading.offset().basis.get_scale())
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.leading.is_alive() && self.has_root()
    }

    /// Whether the held node still exists, even if its hand does not.
    pub(crate) fn has_root(&self) -> bool {
        let is_valid = self.grab.is_instance_valid()
            && self.synced.is_instance_valid()
            && self.root.is_instance_valid();
        is_valid && self.root.is_inside_tree()
    }

    pub(crate) fn body(&self) -> Option<Gd<RigidBody3D>> {
        self.root.clone().try_cast().ok()
    }
}
