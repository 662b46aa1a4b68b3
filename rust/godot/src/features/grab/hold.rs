//! A node held by one or more of this player's hands.

use godot::{
    classes::{Node3D, RigidBody3D},
    prelude::*,
};
use synced_protocol::{attachment::Attachment, id::NodeId, time::Micros};

use super::{
    handle::GrabHandle,
    holding_hand::{HoldingHand, Trigger},
};
use crate::{
    engine::math,
    features::jumps::Jumps,
    scene::attachments::holders,
    state::{NodeHandle, SessionState},
};

/// The status of the ownership request for the held node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HoldState {
    /// The request is pending.
    Requested,
    /// This player owns the node.
    Confirmed,
}

#[derive(Debug)]
pub(crate) struct Hold {
    grab: GrabHandle,
    id: NodeId,
    /// Whether the attachment names another hand than the leading one.
    is_outdated: bool,
    /// The held node's `SyncedNode`.
    synced: NodeHandle,
    root: Gd<Node3D>,
    /// The hand that grabbed last, which the node follows.
    leading: HoldingHand,
    /// The other hands, in the order of their grabs.
    supporting: Vec<HoldingHand>,
    state: HoldState,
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
            state: HoldState::Requested,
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

    pub(super) const fn state(&self) -> HoldState {
        self.state
    }

    pub(super) const fn set_state(&mut self, state: HoldState) {
        self.state = state;
    }

    /// Lets the hand of `other` lead. Returns `false` if it already does.
    pub(super) fn join(&mut self, other: Self) -> bool {
        if self.hand().is_same(other.hand()) {
            return false;
        }
        self.remove_hands(|hand| hand.node().is_same(other.hand()));
        let before = std::mem::replace(&mut self.leading, other.leading);
        self.supporting.push(before);
        self.is_outdated = true;
        true
    }

    /// Removes the matching and the freed hands. Returns whether any hand still holds the node. If
    /// not, the leading hand is kept for the throw.
    pub(super) fn remove_hands(&mut self, is_removed: impl Fn(&HoldingHand) -> bool) -> bool {
        let stays = |hand: &HoldingHand| hand.is_alive() && !is_removed(hand);
        self.supporting.retain(stays);
        if stays(&self.leading) {
            return true;
        }
        let Some(mut next) = self.supporting.pop() else {
            return false;
        };
        if self.leading.is_alive() {
            // The root has not followed this frame's motion yet.
            next.take_back(self.target());
        } else if self.has_root() {
            next.take_back(self.root.get_global_transform());
        }
        (self.leading, self.is_outdated) = (next, true);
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

    /// Returns the attachment to the leading hand, once for each such hand.
    pub(super) fn take_attachment(&mut self, state: &SessionState) -> Option<Attachment> {
        let hand = (std::mem::take(&mut self.is_outdated) && self.is_alive())
            .then(|| self.hand().class().id())??;
        let mount = holders::in_hand(state, self.id, hand, math::pose(self.leading.offset()));
        Some(Attachment {
            is_shared: self.grab.class().is_shared(),
            travels: self.grab.class().travels(),
            ..Attachment::new(mount)
        })
    }

    fn target(&self) -> Transform3D {
        self.leading.transform() * self.leading.offset()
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
