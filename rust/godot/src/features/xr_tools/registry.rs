//! Tracks the XR Tools nodes in the scene.

use std::collections::{HashMap, HashSet};

use godot::{classes::Node3D, prelude::*};

use super::{
    carrier::Carrier,
    handles::{SnapZoneHandle, XrToolsHandle},
    hands::VisibleHands,
    pickable::Pickable,
};
use crate::state::NodeHandle;

/// The XR Tools nodes that are synchronized.
#[derive(Debug, Default)]
pub(crate) struct XrTools {
    /// The `SyncedXRTools` nodes in the tree.
    nodes: Vec<XrToolsHandle>,
    hands: VisibleHands,
    pickables: HashMap<InstanceId, Pickable>,
    snap_zones: Vec<SnapZone>,
    /// The hands, snap zones and player bodies whose signals are connected.
    connected: HashSet<InstanceId>,
    carriers: Vec<Carrier>,
    /// The `XROrigin3D` that XR Tools has teleported in this frame.
    teleported: Option<InstanceId>,
    /// Pickables that the next pass must check.
    marked: Vec<InstanceId>,
    /// Whether this player was in a session when the last pass ran.
    was_joined: bool,
}

/// A snap zone that exists in every player's scene.
#[derive(Debug)]
struct SnapZone {
    zone: InstanceId,
    /// Synchronizes the zone's content.
    synced: SnapZoneHandle,
}

impl XrTools {
    /// Marks a pickable for the next pass.
    pub(super) fn mark(&mut self, pickable: InstanceId) {
        if !self.marked.contains(&pickable) {
            self.marked.push(pickable);
        }
    }

    /// The `SyncedSnapZone` of `holder`, if `holder` is a shared snap zone.
    pub(super) fn snap_zone(&self, holder: InstanceId) -> Option<SnapZoneHandle> {
        let mut zones = self.snap_zones.iter();
        let zone = zones.find(|zone| zone.zone == holder)?;
        zone.synced.is_instance_valid().then(|| zone.synced.clone())
    }

    /// Clears the synced content of the snap zone that a pickable was taken from.
    pub(super) fn left_snap_zone(&self, pickable: &Gd<Node3D>) {
        let zones = self.snap_zones.iter().map(|zone| &zone.synced);
        for zone in zones.filter(|zone| zone.is_instance_valid()) {
            if zone.class().holds(pickable) {
                zone.class().announce(None);
            }
        }
    }

    /// Removes the entries of freed nodes.
    pub(super) fn forget_freed(&mut self) {
        self.pickables.retain(|_, pickable| pickable.is_alive());
        self.snap_zones
            .retain(|zone| zone.synced.is_instance_valid());
        self.connected.retain(|node| node.lookup_validity());
    }

    pub(crate) fn entered(&mut self, node: XrToolsHandle) {
        self.nodes.push(node);
    }

    pub(crate) fn left(&mut self, node: InstanceId) {
        self.nodes
            .retain(|other| other.instance_id_unchecked() != node);
    }

    pub(super) fn nodes(&self) -> &[XrToolsHandle] {
        &self.nodes
    }

    pub(crate) const fn hands(&self) -> &VisibleHands {
        &self.hands
    }

    pub(super) fn add_hand(&mut self, hand: &Gd<Node3D>) {
        self.hands.add(hand);
    }

    pub(super) fn pickable(&self, id: InstanceId) -> Option<&Pickable> {
        self.pickables.get(&id)
    }

    pub(super) const fn pickables(&self) -> &HashMap<InstanceId, Pickable> {
        &self.pickables
    }

    pub(crate) fn count_pickables(&self) -> usize {
        self.pickables.len()
    }

    /// The pickables that this player has not picked up.
    pub(crate) fn loose(&self) -> impl Iterator<Item = NodeHandle> {
        let loose = self
            .pickables
            .values()
            .filter(|pickable| pickable.is_alive() && !pickable.is_claimed());
        loose.map(|pickable| pickable.synced().clone())
    }

    pub(super) fn add_pickable(&mut self, id: InstanceId, pickable: Pickable) {
        self.pickables.insert(id, pickable);
    }

    /// Stores a changed pickable, unless it was removed in the meantime.
    pub(super) fn replace_pickable(&mut self, id: InstanceId, pickable: Pickable) {
        if let Some(kept) = self.pickables.get_mut(&id) {
            *kept = pickable;
        }
    }

    pub(super) fn add_snap_zone(&mut self, zone: InstanceId, synced: SnapZoneHandle) {
        self.snap_zones.push(SnapZone { zone, synced });
    }

    /// Returns `false` if the node's signals were already connected.
    pub(super) fn add_connected(&mut self, node: InstanceId) -> bool {
        self.connected.insert(node)
    }

    pub(super) fn add_carrier(&mut self, carrier: Carrier) {
        self.carriers.push(carrier);
    }

    /// The carriers that have not been freed.
    pub(super) fn carriers(&mut self) -> impl Iterator<Item = &mut Carrier> {
        self.carriers.retain(Carrier::is_alive);
        self.carriers.iter_mut()
    }

    pub(super) const fn set_teleported(&mut self, origin: InstanceId) {
        self.teleported = Some(origin);
    }

    /// The `XROrigin3D` that XR Tools has teleported since the last call.
    pub(crate) const fn take_teleported(&mut self) -> Option<InstanceId> {
        self.teleported.take()
    }

    /// Exchanges the marked pickables for an empty list, whose memory is reused.
    pub(super) const fn swap_marked(&mut self, empty: &mut Vec<InstanceId>) {
        std::mem::swap(&mut self.marked, empty);
    }

    pub(super) const fn was_joined(&self) -> bool {
        self.was_joined
    }

    pub(super) const fn set_joined(&mut self, is_joined: bool) {
        self.was_joined = is_joined;
    }
}
