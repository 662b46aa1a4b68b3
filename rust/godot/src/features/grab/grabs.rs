//! The `SyncedGrab`s in the scene, and those that are held.

use godot::prelude::*;

use super::{
    hold::{Hold, HoldState},
    motion_history::MotionHistory,
};
use crate::classes::{grab::SyncedGrab, node::SyncedNode};

/// Every `SyncedGrab` in the scene, and which of them are held.
#[derive(Debug, Default)]
pub(crate) struct Grabs {
    pub(super) in_scene: Vec<Gd<SyncedGrab>>,
    pub(super) holds: Vec<Hold>,
    /// Released before the session has answered the request for ownership.
    pub(super) unanswered: Vec<(Gd<SyncedGrab>, Gd<SyncedNode>)>,
}

impl Grabs {
    /// Whether there is something to grab, which others may hold.
    pub(crate) const fn are_used(&self) -> bool {
        !self.in_scene.is_empty()
    }

    /// A `SyncedGrab` entered the tree.
    pub(crate) fn entered(&mut self, grab: Gd<SyncedGrab>) {
        self.in_scene.push(grab);
    }

    pub(crate) fn left(&mut self, grab: &Gd<SyncedGrab>) {
        self.in_scene.retain(|other| !is_same(other, grab));
    }

    /// The hand that holds a node, which may be freed.
    pub(crate) fn holder(&self, grab: &Gd<SyncedGrab>) -> Option<&Gd<SyncedNode>> {
        let hold = self.holds.iter().find(|hold| is_same(&hold.grab, grab));
        hold.map(|hold| &hold.hand)
    }

    /// Passes a held node to another hand. Returns whether it is another one; `None` if the node is not held.
    pub(super) fn change_hand(&mut self, to: &Hold) -> Option<bool> {
        let mut holds = self.holds.iter_mut();
        let hold = holds.find(|hold| is_same(&hold.grab, &to.grab))?;
        if is_same(&hold.hand, &to.hand) {
            return Some(false);
        }
        hold.hand = to.hand.clone();
        hold.hand_root = to.hand_root.clone();
        hold.offset = to.offset;
        hold.is_automatic = to.is_automatic;
        hold.hand_history = MotionHistory::default();
        hold.parent_history = MotionHistory::default();
        Some(true)
    }

    pub(super) fn add(&mut self, hold: Hold) {
        self.unanswered
            .retain(|(grab, _)| !is_same(grab, &hold.grab));
        self.holds.push(hold);
    }

    pub(super) fn remove(&mut self, grab: &Gd<SyncedGrab>) -> Option<Hold> {
        let mut holds = self.holds.iter();
        let index = holds.position(|hold| is_same(&hold.grab, grab))?;
        let hold = self.holds.swap_remove(index);
        if hold.state == HoldState::Requested && hold.synced.is_instance_valid() {
            self.unanswered
                .push((hold.grab.clone(), hold.synced.clone()));
        }
        Some(hold)
    }
}

/// Whether two are the same node, freed or not.
pub(super) fn is_same<T: GodotClass>(one: &Gd<T>, other: &Gd<T>) -> bool {
    one.instance_id_unchecked() == other.instance_id_unchecked()
}
