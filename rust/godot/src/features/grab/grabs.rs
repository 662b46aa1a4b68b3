//! Tracks the `SyncedGrab`s in the scene and the active holds.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    handle::GrabHandle,
    hold::{Hold, HoldState},
    holding_hand::HoldingHand,
    ownership_status::OwnershipStatus,
};
use crate::{
    features::jumps::Jumps,
    state::{NodeHandle, SessionState},
};

/// Every `SyncedGrab` in the scene, and which of them are held.
#[derive(Debug, Default)]
pub(crate) struct Grabs {
    in_scene: Vec<GrabHandle>,
    holds: Vec<Hold>,
    /// Reused while the holds are checked.
    checked: Vec<Hold>,
    /// Nodes that were released while their ownership request was still pending.
    unanswered: Vec<(GrabHandle, NodeHandle)>,
}

/// The action that a hold's current ownership status requires.
#[derive(Debug)]
pub(super) enum HoldUpdate {
    /// The node became unowned, so request it again.
    Request(NodeHandle),
    Confirm(GrabHandle),
    /// Another player owns the node.
    Lose(Box<Hold>, PlayerId),
    /// Like [`Lose`](Self::Lose), but the node has already been released.
    Deny(GrabHandle, PlayerId),
    /// The last hand or the held node is gone.
    Drop(Box<Hold>),
}

impl Grabs {
    /// Whether the scene has any `SyncedGrab`.
    pub(crate) const fn are_used(&self) -> bool {
        !self.in_scene.is_empty()
    }

    /// Registers a `SyncedGrab` that entered the tree.
    pub(crate) fn entered(&mut self, grab: GrabHandle) {
        self.in_scene.push(grab);
    }

    pub(crate) fn left(&mut self, grab: InstanceId) {
        self.in_scene
            .retain(|other| other.instance_id_unchecked() != grab);
    }

    /// The hand that a node follows. The hand may have been freed.
    pub(crate) fn holder(&self, grab: InstanceId) -> Option<&NodeHandle> {
        let mut holds = self.holds.iter();
        let hold = holds.find(|hold| hold.grab().instance_id_unchecked() == grab);
        hold.map(Hold::hand)
    }

    /// Whether a node follows the hand with this `SyncedNode`.
    pub(crate) fn is_holding(&self, hand: InstanceId) -> bool {
        let mut holds = self.holds.iter();
        holds.any(|hold| hold.hand().instance_id_unchecked() == hand)
    }

    /// The id of the hand that holds the root of `synced`.
    pub(crate) fn hand_holding(&self, synced: &NodeHandle) -> Option<NodeId> {
        let hold = self
            .holds
            .iter()
            .find(|hold| hold.synced().is_same(synced) && hold.is_alive());
        hold?.hand().class().id()
    }

    pub(super) fn hold_mut(&mut self, grab: &GrabHandle) -> Option<&mut Hold> {
        self.holds.iter_mut().find(|hold| hold.grab().is_same(grab))
    }

    /// Keeps a node in its hand until the hand's grip has closed and opened again.
    pub(super) fn await_grip(&mut self, grab: &GrabHandle) {
        let holds = self.holds.iter_mut();
        holds
            .filter(|hold| hold.grab().is_same(grab))
            .for_each(Hold::await_grip);
    }

    pub(super) fn add(&mut self, hold: Hold) {
        self.unanswered
            .retain(|(grab, _)| !grab.is_same(hold.grab()));
        self.holds.push(hold);
    }

    pub(super) fn remove(&mut self, grab: &GrabHandle) -> Option<Hold> {
        let mut holds = self.holds.iter();
        let index = holds.position(|hold| hold.grab().is_same(grab))?;
        let hold = self.holds.swap_remove(index);
        if hold.state() == HoldState::Requested && hold.synced().is_instance_valid() {
            self.unanswered
                .push((hold.grab().clone(), hold.synced().clone()));
        }
        Some(hold)
    }

    /// Removes the hold of a node whose round has ended, if there is one.
    pub(super) fn take_ended(&mut self, state: &SessionState) -> Option<Hold> {
        let is_ended = |hold: &Hold| {
            hold.has_root()
                && hold
                    .synced()
                    .class()
                    .id()
                    .is_some_and(|id| state.waiting.is_ended(id))
        };
        let index = self.holds.iter().position(is_ended)?;
        Some(self.holds.swap_remove(index))
    }

    /// The nodes that are not held, and that a player owns only while holding them.
    pub(crate) fn loose(&self) -> impl Iterator<Item = NodeHandle> {
        let loose = self.in_scene.iter().filter(|grab| {
            grab.is_instance_valid()
                && !grab.class().keeps_ownership()
                && self.holder(grab.instance_id_unchecked()).is_none()
        });
        loose.filter_map(|grab| Some(grab.class().parts().ok()?.1))
    }

    pub(super) fn in_scene(&self) -> &[GrabHandle] {
        &self.in_scene
    }

    pub(super) fn holds(&self) -> &[Hold] {
        &self.holds
    }

    /// The node that a hand holds, and the hand's part in that hold.
    pub(super) fn held_by(&mut self, hand: &NodeHandle) -> Option<(GrabHandle, &mut HoldingHand)> {
        let mut holds = self.holds.iter_mut().filter(|hold| hold.has_root());
        holds.find_map(|hold| {
            let grab = hold.grab().clone();
            Some((grab, hold.hands_mut().find(|it| it.node().is_same(hand))?))
        })
    }

    /// Makes the held nodes jump with their hands.
    pub(super) fn follow_jumps(&mut self, state: &mut SessionState, jumps: &Jumps) {
        for hold in self.holds.iter_mut().filter(|hold| hold.is_alive()) {
            if hold.follow_jumps(state, jumps)
                && let Some(id) = hold.synced().class().id()
                && let Some(node) = state.scene.get_mut(id)
            {
                node.jumped_with(state.connection.me());
            }
        }
    }

    /// Appends each held node and the global transform at which it follows its hand.
    pub(super) fn follow_hands(&mut self, now: Micros, moved: &mut Vec<(Gd<Node3D>, Transform3D)>) {
        let holds = self.holds.iter_mut().filter(|hold| hold.is_alive());
        moved.extend(holds.map(|hold| hold.follow_hand(now)));
    }

    /// Compares each hold with the ownership of its node, and appends the required updates.
    pub(super) fn check_holds(&mut self, state: &SessionState, updates: &mut Vec<HoldUpdate>) {
        std::mem::swap(&mut self.checked, &mut self.holds);
        for mut hold in self.checked.drain(..) {
            if !hold.has_root() || !hold.remove_hands(|_| false) {
                updates.push(HoldUpdate::Drop(Box::new(hold)));
                continue;
            }
            match (hold.state(), OwnershipStatus::of(state, hold.synced())) {
                (HoldState::Requested, OwnershipStatus::Mine) => {
                    hold.set_state(HoldState::Confirmed);
                    updates.push(HoldUpdate::Confirm(hold.grab().clone()));
                }
                (HoldState::Confirmed, OwnershipStatus::Free) => {
                    hold.set_state(HoldState::Requested);
                    updates.push(HoldUpdate::Request(hold.synced().clone()));
                }
                (HoldState::Requested, OwnershipStatus::Free) => {
                    updates.push(HoldUpdate::Lose(Box::new(hold), PlayerId::SERVER));
                    continue;
                }
                (_, OwnershipStatus::Theirs(owner)) => {
                    updates.push(HoldUpdate::Lose(Box::new(hold), owner));
                    continue;
                }
                _ => {}
            }
            self.holds.push(hold);
        }
        self.check_unanswered(state, updates);
    }

    fn check_unanswered(&mut self, state: &SessionState, updates: &mut Vec<HoldUpdate>) {
        let mut unanswered = std::mem::take(&mut self.unanswered);
        for (grab, synced) in unanswered.drain(..) {
            if !grab.is_instance_valid() || !synced.is_instance_valid() {
                continue;
            }
            let update = match OwnershipStatus::of(state, &synced) {
                OwnershipStatus::Requested => {
                    self.unanswered.push((grab, synced));
                    continue;
                }
                OwnershipStatus::Theirs(owner) => HoldUpdate::Deny(grab, owner),
                OwnershipStatus::Free => HoldUpdate::Deny(grab, PlayerId::SERVER),
                OwnershipStatus::Mine | OwnershipStatus::GivenAway => HoldUpdate::Confirm(grab),
                OwnershipStatus::Unknown => continue,
            };
            updates.push(update);
        }
    }
}
