//! An `XRToolsPickable` in the scene, and this player's claim on it.

use godot::{
    builtin::math::ApproxEq,
    classes::{Engine, Node3D},
    prelude::*,
};

use super::{
    claim::{Claim, Holder, Step},
    script,
};
use crate::{features::grab::OwnershipStatus, state::NodeHandle};

/// A pickable in the scene.
#[derive(Debug, Clone)]
pub(super) struct Pickable {
    node: Gd<Node3D>,
    /// The `SyncedNode` whose ownership determines who may hold the pickable.
    synced: NodeHandle,
    claim: Claim,
    /// Whether the pickable had no holder in the last frame.
    was_loose: bool,
    /// A physics frame number, and the pickable's transform relative to its snap zone in that
    /// frame.
    zone_offset: Option<(u64, Transform3D)>,
    /// The game's value of `enabled`, saved while another player owns the pickable.
    enabled_before: Option<bool>,
}

impl Pickable {
    pub(super) const fn new(node: Gd<Node3D>, synced: NodeHandle) -> Self {
        Self {
            node,
            synced,
            claim: Claim::None,
            was_loose: false,
            zone_offset: None,
            enabled_before: None,
        }
    }

    pub(super) fn is_alive(&self) -> bool {
        self.node.is_instance_valid() && self.synced.is_instance_valid()
    }

    pub(super) const fn node(&self) -> &Gd<Node3D> {
        &self.node
    }

    pub(super) const fn synced(&self) -> &NodeHandle {
        &self.synced
    }

    /// Records whether nothing holds the pickable, and returns the previous value.
    pub(super) const fn replace_loose(&mut self, is_loose: bool) -> bool {
        std::mem::replace(&mut self.was_loose, is_loose)
    }

    /// Advances the ownership claim. Returns the new claim and the next action.
    pub(super) fn advance(
        &mut self,
        holder: Holder,
        status: OwnershipStatus,
        can_be_taken: bool,
    ) -> (Claim, Step) {
        let (claim, step) = self.claim.next(holder, status, can_be_taken);
        self.claim = claim;
        (claim, step)
    }

    /// Clears the transform relative to the snap zone, when no snap zone holds the pickable.
    pub(super) const fn unseat(&mut self) {
        self.zone_offset = None;
    }

    /// Whether the pickable has stopped moving relative to its snap zone.
    pub(super) fn is_seated(&mut self, zone: &Gd<Node3D>) -> bool {
        let frame = Engine::singleton().get_physics_frames();
        let zone_offset =
            zone.get_global_transform().affine_inverse() * self.node.get_global_transform();
        if self
            .zone_offset
            .is_some_and(|(seen_in, _)| seen_in == frame)
        {
            return false;
        }
        let before = self.zone_offset.replace((frame, zone_offset));
        before.is_some_and(|(_, before)| before.approx_eq(&zone_offset))
    }

    pub(super) fn is_claimed(&self) -> bool {
        self.claim != Claim::None
    }

    pub(super) const fn is_locked(&self) -> bool {
        self.enabled_before.is_some()
    }

    /// Disables the pickable while another player owns it, so that hands and snap zones neither
    /// take nor highlight it.
    pub(super) fn lock(&mut self, is_locked: bool) {
        match (is_locked, self.enabled_before) {
            (true, None) => {
                self.enabled_before = Some(script::get(&self.node, "enabled").booleanize());
                script::set(&self.node, "enabled", &false.to_variant());
            }
            (false, Some(before)) => {
                self.enabled_before = None;
                script::set(&self.node, "enabled", &before.to_variant());
            }
            _ => {}
        }
    }
}
