//! Puts a node that was held before a room change back into the same hand.
//!
//! The new room has new instances of the node and usually of the hand, which the game may spawn at
//! any time after joining.

use godot::prelude::*;
use synced_protocol::{id::NodeId, time::Micros};
use synced_transport::clock;

use super::{
    actions, grabs::Grabs, handle::GrabHandle, holding_hand::Trigger,
    ownership_status::OwnershipStatus,
};
use crate::{
    engine::math,
    send::propose,
    state::{NodeHandle, SceneNode, SessionHandle, SessionState, Shared},
    tracker::{Tracker, TrackerTarget},
};

/// How long a node waits for its hand. It is then released, so that other players can take it.
const HAND_TIME_MAX: Micros = Micros::from_secs(5);

/// A hold in a form that outlasts the session.
#[derive(Debug)]
struct CarriedHold {
    /// The position of the scene among the carried ones.
    scene: usize,
    /// The path of the `SyncedGrab` below the scene's root.
    grab: NodePath,
    hand: HandKey,
    offset: Transform3D,
    trigger: Trigger,
}

/// Recognizes a hand in another room.
#[derive(Debug, PartialEq, Eq)]
struct HandKey {
    tracker: Option<TrackerTarget>,
    /// The spawner, the scene index and the path in that scene, or else the id of a scene node.
    place: (NodeId, u16, String),
}

impl HandKey {
    fn of(state: &SessionState, id: NodeId, node: &SceneNode) -> Option<Self> {
        let place = match node.handle().class().assigned() {
            Some(part) => {
                let (spawner, scene) = state.replicated.get(part.scene)?.scene()?;
                (spawner.spawner, scene, part.path)
            }
            None => (id, 0, String::new()),
        };
        Some(Self {
            tracker: node.tracker().map(Tracker::target),
            place,
        })
    }

    /// This player's node in the same place, or else any other that follows the same controller.
    fn find(&self, state: &SessionState) -> Option<NodeHandle> {
        let own = state
            .scene
            .iter()
            .filter(|(_, node)| node.is_alive() && node.is_held_by(state.connection.me()));
        let keyed = own.filter_map(|(id, node)| Some((Self::of(state, id, node)?, node)));
        let alike = keyed.filter(|(key, _)| {
            key == self || (key.tracker.is_some() && key.tracker == self.tracker)
        });
        alike
            .max_by_key(|(key, _)| key == self)
            .map(|(_, node)| node.handle().clone())
    }
}

/// The holds that a room change carries over.
#[derive(Debug, Default)]
pub(crate) struct CarriedHolds {
    /// The holds at the start of the latest room change.
    leaving: Vec<CarriedHold>,
    /// The nodes that have arrived, and the time until which they wait for their hands.
    waiting: Vec<(GrabHandle, CarriedHold, Micros)>,
}

impl CarriedHolds {
    /// Remembers the holds in the scenes with these roots.
    pub(crate) fn leave(&mut self, state: &SessionState, grabs: &Grabs, roots: &[Gd<Node>]) {
        let holds = grabs.holds().iter().filter(|hold| hold.is_alive());
        self.leaving = holds
            .filter_map(|hold| {
                let scene = roots.iter().position(|root| {
                    root.is_instance_valid() && root.is_ancestor_of(hold.grab().node())
                })?;
                let hand = hold.hand().class().id()?;
                Some(CarriedHold {
                    scene,
                    grab: roots[scene].get_path_to(hold.grab().node()),
                    hand: HandKey::of(state, hand, state.scene.get(hand)?)?,
                    offset: hold.leading().offset(),
                    trigger: hold.leading().trigger(),
                })
            })
            .collect();
    }

    /// Lets the remembered holds wait in the scenes that have arrived with these ids.
    pub(crate) fn arrive(&mut self, state: &SessionState, grabs: &Grabs, arrived: &[NodeId]) {
        self.waiting
            .extend(self.leaving.drain(..).filter_map(|hold| {
                let root = state.directory.root(*arrived.get(hold.scene)?)?;
                let node = root.get_node_or_null(&hold.grab)?;
                let mut known = grabs.in_scene().iter();
                let grab = known.find(|grab| grab.instance_id_unchecked() == node.instance_id())?;
                Some((grab.clone(), hold, clock::now() + HAND_TIME_MAX))
            }));
    }

    /// Grabs the nodes whose hand exists. May run scripts.
    pub(crate) fn run(this: &Shared<Self>, session: &SessionHandle, grabs: &Shared<Grabs>) {
        let mut waiting = this.with(|this| std::mem::take(&mut this.waiting));
        waiting.retain(|(grab, hold, until)| {
            let is_loose =
                grab.is_instance_valid() && grabs.borrow().holder(grab.instance_id()).is_none();
            let Some(Ok((mut root, synced))) = is_loose.then(|| grab.class().parts()) else {
                return false;
            };
            if session.with(|state| OwnershipStatus::of(state, &synced)) != OwnershipStatus::Mine {
                return false;
            }
            let hand = session.with(|state| hold.hand.find(state));
            let hand = hand
                .and_then(|hand| Some((hand.class().get_root()?.try_cast::<Node3D>().ok()?, hand)));
            if let Some((hand_root, hand)) = hand {
                root.set_global_transform(
                    math::unscaled(hand_root.get_global_transform()) * hold.offset,
                );
                let begun = actions::begin(session, grabs, grab, &hand, hold.trigger);
                grabs.with(|grabs| grabs.await_grip(grab));
                if begun.is_ok() {
                    return false;
                }
            }
            let is_due = clock::now() >= *until;
            if is_due && !grab.class().keeps_ownership() {
                propose::release_ownership(session, &synced);
            }
            !is_due
        });
        this.with(|this| this.waiting = waiting);
    }
}
