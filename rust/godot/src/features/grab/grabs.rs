//! Tracks the `SyncedGrab`s in the scene and the active holds.

use godot::prelude::*;
use synced_physics::{AttachmentState, GripStatus};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    handle::GrabHandle,
    hold::{Hold, HoldState},
    holding_hand::HoldingHand,
    holding_hand::Trigger,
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
    /// The lowest and the highest grip threshold that any of them has had.
    thresholds: Option<(f32, f32)>,
    holds: Vec<Hold>,
    /// Reused while the holds are checked.
    checked: Vec<Hold>,
    /// Nodes that were released while their ownership request was still pending.
    unanswered: Vec<(GrabHandle, NodeHandle)>,
    /// The held nodes that are on their way to another level or room.
    traveling: Vec<(NodeId, Trigger)>,
}

/// The action that a hold's current ownership status requires.
#[derive(Debug)]
pub(super) enum HoldUpdate {
    /// Another hand leads.
    Attach(GrabHandle),
    Confirm(GrabHandle),
    /// Another player has the node.
    Deny(GrabHandle, PlayerId),
    /// The last hand or the held node is gone, or a script or a socket has ended the attachment.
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
            .find(|grab| grab.is_instance_valid() && grab.class().is_for(root))
            .cloned()
    }

    /// Returns the nodes whose journey goes on.
    pub(super) fn traveling(&mut self, state: &SessionState) -> Vec<(NodeId, Trigger)> {
        self.traveling
            .retain(|(id, _)| state.travelers.journey(*id).is_some());
        self.traveling.clone()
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

    /// Compares each hold with its attachment, and appends the required updates.
    pub(super) fn check_holds(&mut self, state: &SessionState, updates: &mut Vec<HoldUpdate>) {
        std::mem::swap(&mut self.checked, &mut self.holds);
        for mut hold in self.checked.drain(..) {
            let status = state.attachments.status(hold.id(), state.connection.me());
            let is_whole = hold.has_root() && hold.remove_hands(|_| false);
            if is_whole && (status != GripStatus::Lost || hold.is_outdated()) {
                if hold.is_outdated() {
                    updates.push(HoldUpdate::Attach(hold.grab().clone()));
                }
                if (hold.state(), status) == (HoldState::Requested, GripStatus::Confirmed) {
                    hold.set_state(HoldState::Confirmed);
                    updates.push(HoldUpdate::Confirm(hold.grab().clone()));
                }
                self.holds.push(hold);
            } else if state.travelers.journey(hold.id()).is_some() {
                self.traveling.push((hold.id(), hold.leading().trigger()));
            } else {
                updates.push(ending(state, hold));
            }
        }
        self.check_unanswered(state, updates);
    }

    fn check_unanswered(&mut self, state: &SessionState, updates: &mut Vec<HoldUpdate>) {
        let mut unanswered = std::mem::take(&mut self.unanswered);
        for (grab, synced) in unanswered.drain(..) {
            if !grab.is_instance_valid() || !synced.is_instance_valid() {
                continue;
            }
            let id = synced.class().id().unwrap_or(NodeId::ROOT);
            let is_refused = state.attachments.is_refused(id);
            let update = match OwnershipStatus::of(state, &synced) {
                OwnershipStatus::Unknown => continue,
                OwnershipStatus::Theirs(owner) if is_refused => HoldUpdate::Deny(grab, owner),
                OwnershipStatus::Free if is_refused => HoldUpdate::Deny(grab, PlayerId::SERVER),
                OwnershipStatus::Requested | OwnershipStatus::Theirs(_)
                    if state.proposals.has_node(id) =>
                {
                    self.unanswered.push((grab, synced));
                    continue;
                }
                _ => HoldUpdate::Confirm(grab),
            };
            updates.push(update);
        }
    }
}

fn ending(state: &SessionState, hold: Hold) -> HoldUpdate {
    let is_passed_on = state
        .attachments
        .get(hold.id())
        .is_some_and(AttachmentState::is_pending);
    match (hold.is_alive() && !is_passed_on).then(|| OwnershipStatus::of(state, hold.synced())) {
        Some(OwnershipStatus::Theirs(owner)) => HoldUpdate::Deny(hold.grab().clone(), owner),
        Some(OwnershipStatus::Free) if hold.state() == HoldState::Requested => {
            HoldUpdate::Deny(hold.grab().clone(), PlayerId::SERVER)
        }
        _ => HoldUpdate::Drop(Box::new(hold)),
    }
}
