//! Updates everything that is held, once a frame.

use godot::{classes::Node3D, prelude::*};
use synced_protocol::{id::PlayerId, time::Micros};
use synced_transport::clock;

use super::{
    auto_grab::AutoGrab,
    hold::{Hold, HoldState},
    ownership_status::OwnershipStatus,
    throw::Throw,
};
use crate::{
    classes::{grab::SyncedGrab, node::SyncedNode, session::with_state},
    engine::physics_interpolation,
    send::propose,
    state::SessionState,
};

/// The pass, with the lists that it reuses.
#[derive(Debug, Default)]
pub(crate) struct GrabPass {
    auto_grab: AutoGrab,
    checked: Vec<Hold>,
    updates: Vec<HoldUpdate>,
    moved: Vec<(Gd<Node3D>, Transform3D)>,
}

/// What a hold's present ownership leads to.
#[derive(Debug)]
enum HoldUpdate {
    /// The ownership was lost to nobody: request it again.
    Request(Gd<SyncedNode>),
    Confirm(Gd<SyncedGrab>),
    /// Another player owns the node.
    Lose(Box<Hold>, PlayerId),
    /// As [`Lose`](Self::Lose), after the release.
    Deny(Gd<SyncedGrab>, PlayerId),
    /// The hand or the held node is gone.
    Drop(Box<Hold>),
}

impl GrabPass {
    /// Begins and ends holds by grip, follows the session's answers, and moves held nodes to their hands.
    pub(crate) fn run(&mut self) {
        self.auto_grab.run();
        with_state(|state| self.check_holds(state));
        self.updates.drain(..).for_each(HoldUpdate::apply);
        with_state(|state| self.follow_hands(state, clock::now()));
        for (mut root, transform) in self.moved.drain(..) {
            if root.is_instance_valid() {
                root.set_global_transform(transform);
                physics_interpolation::skip(&root);
            }
        }
    }

    fn check_holds(&mut self, state: &mut SessionState) {
        std::mem::swap(&mut self.checked, &mut state.grabs.holds);
        for mut hold in self.checked.drain(..) {
            if !hold.is_alive() {
                self.updates.push(HoldUpdate::Drop(Box::new(hold)));
                continue;
            }
            match (hold.state, OwnershipStatus::of(state, &hold.synced)) {
                (HoldState::Requested, OwnershipStatus::Mine) => {
                    hold.state = HoldState::Confirmed;
                    self.updates.push(HoldUpdate::Confirm(hold.grab.clone()));
                }
                (HoldState::Confirmed, OwnershipStatus::Free) => {
                    hold.state = HoldState::Requested;
                    self.updates.push(HoldUpdate::Request(hold.synced.clone()));
                }
                (HoldState::Requested, OwnershipStatus::Free) => {
                    self.updates
                        .push(HoldUpdate::Lose(Box::new(hold), PlayerId::SERVER));
                    continue;
                }
                (_, OwnershipStatus::Theirs(owner)) => {
                    self.updates.push(HoldUpdate::Lose(Box::new(hold), owner));
                    continue;
                }
                _ => {}
            }
            state.grabs.holds.push(hold);
        }
        self.check_unanswered(state);
    }

    fn check_unanswered(&mut self, state: &mut SessionState) {
        let mut unanswered = std::mem::take(&mut state.grabs.unanswered);
        for (grab, synced) in unanswered.drain(..) {
            if !grab.is_instance_valid() || !synced.is_instance_valid() {
                continue;
            }
            let update = match OwnershipStatus::of(state, &synced) {
                OwnershipStatus::Requested => {
                    state.grabs.unanswered.push((grab, synced));
                    continue;
                }
                OwnershipStatus::Theirs(owner) => HoldUpdate::Deny(grab, owner),
                OwnershipStatus::Free => HoldUpdate::Deny(grab, PlayerId::SERVER),
                OwnershipStatus::Mine | OwnershipStatus::GivenAway => HoldUpdate::Confirm(grab),
                OwnershipStatus::Unknown => continue,
            };
            self.updates.push(update);
        }
    }

    fn follow_hands(&mut self, state: &mut SessionState, now: Micros) {
        for hold in state.grabs.holds.iter_mut().filter(|hold| hold.is_alive()) {
            hold.record(now);
            hold.adopt_scale();
            self.moved
                .push((hold.root.clone(), hold.hand_transform() * hold.offset));
        }
    }
}

impl HoldUpdate {
    /// May run scripts, and so may have the update before.
    fn apply(self) {
        match self {
            Self::Request(synced) if synced.is_instance_valid() => {
                propose::request_ownership(&synced);
            }
            Self::Confirm(grab) if grab.is_instance_valid() => {
                grab.signals().grab_confirmed().emit();
            }
            Self::Lose(hold, owner) if hold.has_root() => {
                hold.revert();
                hold.grab.signals().grab_denied().emit(i64::from(owner.0));
            }
            Self::Deny(grab, owner) if grab.is_instance_valid() => {
                grab.signals().grab_denied().emit(i64::from(owner.0));
            }
            Self::Drop(hold) => hold.release(Throw::default()),
            _ => {}
        }
    }
}
