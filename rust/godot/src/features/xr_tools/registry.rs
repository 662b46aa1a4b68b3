//! The nodes of XR Tools in the scene.

use std::collections::{HashMap, HashSet};

use godot::{classes::Node3D, prelude::*};

use super::{hands::VisibleHands, pickable::Pickable};
use crate::classes::{snap_zone::SyncedSnapZone, xr_tools::SyncedXrTools};

/// What of XR Tools is shared.
#[derive(Debug, Default)]
pub(crate) struct XrTools {
    /// The `SyncedXRTools` in the tree.
    pub nodes: Vec<Gd<SyncedXrTools>>,
    pub hands: VisibleHands,
    pub(super) pickables: HashMap<InstanceId, Pickable>,
    pub(super) snap_zones: Vec<SnapZone>,
    /// The hands and snap zones that are listened to.
    pub(super) holders: HashSet<InstanceId>,
    /// Pickables that the next pass has to look at.
    pub(super) marked: Vec<InstanceId>,
    /// Whether this player was in a session when the last pass ran.
    pub(super) was_joined: bool,
}

/// A snap zone that every player has.
#[derive(Debug)]
pub(super) struct SnapZone {
    pub zone: InstanceId,
    /// Tells the session what is in it.
    pub synced: Gd<SyncedSnapZone>,
}

impl XrTools {
    /// XR Tools has done something with a pickable.
    pub(super) fn mark(&mut self, pickable: InstanceId) {
        if !self.marked.contains(&pickable) {
            self.marked.push(pickable);
        }
    }

    /// The shared snap zone that `holder` is.
    pub(super) fn snap_zone(&self, holder: InstanceId) -> Option<Gd<SyncedSnapZone>> {
        let mut zones = self.snap_zones.iter();
        let zone = zones.find(|zone| zone.zone == holder)?;
        zone.synced.is_instance_valid().then(|| zone.synced.clone())
    }

    /// A pickable was taken out of the snap zone that the session has it in.
    pub(super) fn left_snap_zone(&mut self, pickable: &Gd<Node3D>) {
        let zones = self.snap_zones.iter_mut().map(|zone| &mut zone.synced);
        for zone in zones.filter(|zone| zone.is_instance_valid()) {
            if zone.bind().holds(pickable) {
                zone.bind_mut().announce(None);
            }
        }
    }

    /// Forgets what was freed.
    pub(super) fn forget_freed(&mut self) {
        self.pickables.retain(|_, pickable| pickable.is_alive());
        self.snap_zones
            .retain(|zone| zone.synced.is_instance_valid());
        self.holders.retain(|holder| holder.lookup_validity());
    }
}
