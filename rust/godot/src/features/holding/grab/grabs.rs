//! Tracks the `SyncedGrab`s in the scene and the active holds.

use godot::prelude::*;
use synced_protocol::{id::NodeId, time::Micros};

use super::{handle::GrabHandle, hold::Hold, holding_hand::HoldingHand};
use crate::{
    features::{
        holding::{state::HoldingState, travel::travelers::Resumer},
        jumps::Jumps,
    },
    state::{NodeHandle, SessionState},
};

/// Every `SyncedGrab` in the scene, and which of them are held.
#[derive(Debug, Default)]
pub(crate) struct Grabs {
    in_scene: Vec<GrabHandle>,
    /// The lowest and the highest grip threshold that any of them has had.
    thresholds: Option<(f32, f32)>,
    holds: Vec<Hold>,
    /// Reused while the holds are checked.
    checked: Vec<Hold>,
}

/// What a change of a hold's hands requires.
#[derive(Debug)]
pub(super) enum HoldUpdate {
    /// Other hands hold the node.
    Attach(GrabHandle),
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

    pub(crate) fn note_threshold(&mut self, threshold: f32) {
        let (lowest, highest) = self.thresholds.unwrap_or((threshold, threshold));
        self.thresholds = Some((lowest.min(threshold), highest.max(threshold)));
    }

    /// Whether a change of a hand's grip may cross a threshold. Only then are the nodes visited.
    pub(super) fn may_start(&self, before: f32, now: f32) -> bool {
        self.thresholds
            .is_some_and(|(lowest, highest)| before < now.min(highest) && lowest <= now)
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

    /// Returns the `SyncedGrab` of a root.
    pub(super) fn of_root(&self, root: &Gd<Node3D>) -> Option<GrabHandle> {
        self.in_scene
            .iter()
            .find(|grab| grab.is_instance_valid() && grab.class().root().as_ref() == Some(root))
            .cloned()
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
        self.holds.push(hold);
    }

    pub(super) fn remove(&mut self, grab: &GrabHandle) -> Option<Hold> {
        let mut holds = self.holds.iter();
        let index = holds.position(|hold| hold.grab().is_same(grab))?;
        Some(self.holds.swap_remove(index))
    }

    pub(super) fn remove_node(&mut self, id: NodeId) -> Option<Hold> {
        let index = self.holds.iter().position(|hold| hold.id() == id)?;
        Some(self.holds.swap_remove(index))
    }

    pub(super) fn in_scene(&self) -> &[GrabHandle] {
        &self.in_scene
    }

    /// The node that a hand holds, and the hand's part in that hold.
    pub(super) fn held_by(&mut self, hand: &NodeHandle) -> Option<(GrabHandle, &mut HoldingHand)> {
        let mut holds = self.holds.iter_mut().filter(|hold| hold.has_root());
        holds.find_map(|hold| {
            let grab = hold.grab().clone();
            Some((
                grab,
                hold.hands_mut()
                    .find(|holding| holding.node().is_same(hand))?,
            ))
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

    pub(super) fn record(&mut self, now: Micros) {
        self.holds.iter_mut().for_each(|hold| hold.record(now));
    }

    /// Checks whether each hold still has its node and its hands, and appends the required updates.
    pub(super) fn check_holds(&mut self, state: &mut SessionState, updates: &mut Vec<HoldUpdate>) {
        std::mem::swap(&mut self.checked, &mut self.holds);
        for mut hold in self.checked.drain(..) {
            let resumer = Resumer::Grab(hold.leading().trigger());
            if hold.has_root() && hold.check_hands(state) {
                updates.extend(
                    hold.is_outdated()
                        .then(|| HoldUpdate::Attach(hold.grab().clone())),
                );
                self.holds.push(hold);
            } else if !state
                .features
                .travelers_mut()
                .resume_with(hold.id(), resumer)
            {
                updates.push(HoldUpdate::Drop(Box::new(hold)));
            }
        }
    }
}
