//! Tracks the XR Tools nodes in the scene.

use std::collections::{HashMap, HashSet};

use godot::{classes::Node3D, prelude::*};
use synced_protocol::id::NodeId;
use synced_scene::IdHasher;

use super::{
    handles::XrToolsHandle,
    hands::VisibleHands,
    local_holder::LocalHolder,
    pickable::{Pickable, Stage},
    snap_zones::Withheld,
};
use crate::features::holding::travel::travelers::OwnHolder;

/// The XR Tools nodes that are synchronized.
#[derive(Debug, Default)]
pub(crate) struct XrTools {
    /// The `SyncedXRTools` nodes in the tree.
    nodes: Vec<XrToolsHandle>,
    hands: VisibleHands,
    pickables: HashMap<InstanceId, Pickable, IdHasher>,
    /// The pickable whose signals come from the session at the moment, and not from this player.
    mirrored: Option<InstanceId>,
    /// The pickables that snap zones must not take yet.
    withheld: Vec<Withheld>,
    /// The hands, snap zones and player bodies whose signals are connected.
    connected: HashSet<InstanceId>,
    local_holders: Vec<LocalHolder>,
    /// The `XROrigin3D` that XR Tools has teleported in this frame.
    teleported: Option<InstanceId>,
    /// Pickables that the next pass must check.
    marked: Vec<InstanceId>,
    /// Whether this player was in a session when the last pass ran.
    was_joined: bool,
}

impl XrTools {
    /// Marks a pickable for the next pass.
    pub(super) fn mark(&mut self, pickable: InstanceId) {
        if !self.marked.contains(&pickable) {
            self.marked.push(pickable);
        }
    }

    /// Changes what this player is doing with a pickable, and has the next pass check it.
    pub(super) fn set_stage(&mut self, pickable: &Gd<Node3D>, stage: Stage) {
        let id = pickable.instance_id_unchecked();
        if let Some(known) = self.pickables.get_mut(&id) {
            known.stage = stage;
            self.mark(id);
        }
    }

    pub(super) fn set_initial_zone(&mut self, pickable: InstanceId, zone: Gd<Node3D>) {
        if let Some(known) = self.pickables.get_mut(&pickable) {
            known.initial_zone = Some(zone.into());
        }
    }

    /// Returns the pickable of a signal, unless the session has caused that.
    pub(super) fn acted_on(&self, node: &Gd<Node3D>) -> Option<Pickable> {
        let id = Some(node.instance_id_unchecked()).filter(|id| self.mirrored != Some(*id))?;
        self.pickable(id)
            .filter(|pickable| pickable.is_alive())
            .cloned()
    }

    pub(super) const fn replace_mirrored(
        &mut self,
        pickable: Option<InstanceId>,
    ) -> Option<InstanceId> {
        std::mem::replace(&mut self.mirrored, pickable)
    }

    pub(super) const fn withheld(&mut self) -> &mut Vec<Withheld> {
        &mut self.withheld
    }

    pub(super) fn set_brought_by(&mut self, pickable: InstanceId, holder: Option<OwnHolder>) {
        if let Some(known) = self.pickables.get_mut(&pickable) {
            known.brought_by = holder;
        }
    }

    /// The holders that have brought their pickables from another level or room.
    pub(super) fn bringers(&self) -> impl Iterator<Item = &OwnHolder> {
        self.pickables
            .values()
            .filter_map(|pickable| pickable.brought_by.as_ref())
    }

    /// Returns the pickable with an id if one of this player's holders has it, and that holder.
    pub(super) fn held(&self, id: NodeId) -> Option<(Pickable, OwnHolder)> {
        self.marked.iter().find_map(|marked| {
            let pickable = self
                .pickable(*marked)
                .filter(|pickable| !pickable.is_handle)?;
            match &pickable.stage {
                Stage::Held(holder) if holder.held == id => {
                    Some((pickable.clone(), holder.clone()))
                }
                _ => None,
            }
        })
    }

    pub(super) fn forget(&mut self, pickable: InstanceId) {
        self.pickables.remove(&pickable);
    }

    /// Removes the entries of freed nodes.
    pub(super) fn forget_freed(&mut self) {
        self.pickables
            .retain(|_, pickable| pickable.is_alive() || matches!(pickable.stage, Stage::Held(_)));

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

    pub(super) fn add_pickable(&mut self, id: InstanceId, pickable: Pickable) {
        self.pickables.insert(id, pickable);
        self.mark(id);
    }

    /// Returns `false` if the node's signals were already connected.
    pub(super) fn add_connected(&mut self, node: InstanceId) -> bool {
        self.connected.insert(node)
    }

    pub(super) fn add_local_holder(&mut self, holder: LocalHolder) {
        self.local_holders.push(holder);
    }

    /// The local holders that have not been freed.
    pub(super) fn local_holders(&mut self) -> impl Iterator<Item = &mut LocalHolder> {
        self.local_holders.retain(LocalHolder::is_alive);
        self.local_holders.iter_mut()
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
