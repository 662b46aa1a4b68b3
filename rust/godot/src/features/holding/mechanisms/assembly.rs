//! The bodies that joints connect.

use godot::{classes::RigidBody3D, prelude::*};
use synced_physics::Arm;
use synced_protocol::id::{NodeId, PlayerId};

use crate::{
    engine::{
        hierarchy::self_and_ancestors,
        joints::{self, Anchor},
    },
    features::holding::state::HoldingState,
    state::SessionState,
};

/// The bodies that can move when a hand pulls one of them.
#[derive(Debug)]
pub(super) struct Assembly {
    /// The body at which the search has begun comes first.
    parts: Vec<Gd<RigidBody3D>>,
    /// `None` unless a joint leads to something that the hands cannot move.
    anchor: Option<Anchor>,
}

impl Assembly {
    pub(super) fn around(state: &SessionState, body: &Gd<RigidBody3D>) -> Self {
        let id = |part: &Gd<RigidBody3D>| state.directory.id_of(part.instance_id());
        let mounted = |part: &Gd<RigidBody3D>| state.features.attachments().mounted(id(part)?);
        let is_fixed = |part: &Gd<RigidBody3D>| {
            part.is_freeze_enabled()
                || mounted(part)
                    .is_some_and(|mounted| mounted.role.is_suspended() || mounted.role.is_placed())
        };
        let whole = Self::search(body, is_fixed);
        if whole.anchor.is_some() {
            return whole;
        }
        // A lever must not take a vehicle from its driver.
        Self::search(body, |part| {
            let node = id(part).and_then(|id| state.replicated.get(id));
            node.is_some_and(|node| node.owner() != PlayerId::SERVER && node.attachment().is_none())
                && mounted(part).is_none()
                && part.get_mass() > body.get_mass()
        })
    }

    fn search(body: &Gd<RigidBody3D>, is_fixed: impl Fn(&Gd<RigidBody3D>) -> bool) -> Self {
        let (parts, anchor) = joints::search(body, is_fixed);
        Self { parts, anchor }
    }

    /// Whether a hand pulls the first body. It carries the heaviest part of a loose assembly
    /// instead, such as the handle of a flail.
    pub(super) fn is_pulled(&self) -> bool {
        let (held, others) = (&self.parts[0], &self.parts[1..]);
        self.anchor.is_some() || others.iter().any(|part| part.get_mass() >= held.get_mass())
    }

    pub(super) fn anchor(&self) -> Anchor {
        self.anchor.clone().unwrap_or_default()
    }

    /// The player who moves the vehicle that the mechanism is jointed to.
    pub(super) fn driver(&self, state: &SessionState) -> Option<PlayerId> {
        let body = self.anchor.as_ref()?.body()?.clone().upcast();
        let id =
            self_and_ancestors(&body).find_map(|node| state.directory.id_of(node.instance_id()))?;
        let vehicle = state
            .scene
            .get(id)
            .filter(|node| node.config().has_live_position())?;
        let is_carried = state.features.attachments().shown(id).is_some();
        let sender = vehicle.sender();
        sender.filter(|player| *player != PlayerId::SERVER && !is_carried)
    }

    pub(super) fn stiffen(&self) {
        self.parts
            .iter()
            .for_each(|part| joints::stiffen(&part.clone().upcast()));
    }

    /// Moves all parts by a global transform, unless they are fixed to something.
    pub(super) fn jump(&self, by: Transform3D) {
        if self.anchor.is_none() {
            joints::jump(&self.parts, by);
        }
    }

    pub(super) fn contains(&self, body: &Gd<RigidBody3D>) -> bool {
        self.parts.contains(body)
    }

    /// The strength of a hand on one of the bodies.
    pub(super) fn arm(&self, held: &Gd<RigidBody3D>) -> Arm {
        let total_kg = self.parts.iter().map(|part| part.get_mass()).sum();
        Arm::new(held.get_mass(), total_kg, self.anchor.is_some())
    }

    pub(super) fn nested(&self) -> joints::NestedParts {
        joints::NestedParts::of(&self.parts)
    }

    /// The parts that are synced.
    pub(super) fn ids(&self, state: &SessionState) -> Vec<NodeId> {
        let parts = self.parts.iter();
        parts
            .filter_map(|part| state.directory.id_of(part.instance_id()))
            .collect()
    }
}

/// Whether a hand that takes this root pulls it, and does not carry it.
pub(crate) fn is_pulled(state: &SessionState, root: &Gd<Node3D>) -> bool {
    let body = root.clone().try_cast();
    body.is_ok_and(|body| Assembly::around(state, &body).is_pulled())
}
