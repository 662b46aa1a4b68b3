//! The interface through which this feature uses `SyncedXRTools`.

use synced_protocol::id::{NodeId, PlayerId};

use crate::{
    engine::handle::Handle,
    state::{NodeHandle, SpawnerHandle},
};

/// A `SyncedXRTools`.
pub(crate) type XrToolsHandle = Handle<dyn XrToolsClass>;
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
}
