//! The interfaces through which this feature uses `SyncedXRTools` and `SyncedSnapZone`.

use godot::prelude::*;
use synced_protocol::id::{NodeId, PlayerId};

use crate::{
    engine::handle::Handle,
    state::{NodeHandle, SpawnerHandle},
};

/// A `SyncedXRTools`.
pub(crate) type XrToolsHandle = Handle<dyn XrToolsClass>;
/// A `SyncedSnapZone`.
pub(crate) type SnapZoneHandle = Handle<dyn SnapZoneClass>;

/// The methods of `SyncedXRTools`. They run no scripts.
pub(crate) trait XrToolsClass {
    /// Returns the spawner for the hands, once per player id and only if `show_hands` is set.
    fn claim_hands_spawner(&self, player: PlayerId) -> Option<SpawnerHandle>;
    /// Records the spawned hands, which are despawned when the node leaves the tree.
    fn set_shown_hands(&self, hands: Option<NodeId>);
    fn shown_hands(&self) -> Option<NodeId>;
    /// Lets [`Self::claim_hands_spawner`] succeed again.
    fn forget_hands(&self);
    /// Creates a `SyncedNode` with these live properties.
    fn new_live_node(&self, properties: &[&str], players_can_despawn: bool) -> NodeHandle;
    /// Creates a `SyncedSnapZone` that holds `initial`. Unless `is_synced`, it has no `SyncedNode`.
    fn new_snap_zone(&self, initial: Option<Gd<Node3D>>, is_synced: bool) -> SnapZoneHandle;
}

/// The methods of `SyncedSnapZone`. They run no scripts.
pub(crate) trait SnapZoneClass {
    /// Sets the replicated content of the zone, without changing the scene.
    fn announce(&self, snapped: Option<Gd<Node3D>>);
    /// Whether the pickable is the replicated content of the zone.
    fn holds(&self, pickable: &Gd<Node3D>) -> bool;
}
