//! `SyncedPeerHost`.

use godot::prelude::*;

/// Accepts `host.compress()`, which many games call on their `ENetMultiplayerPeer`. It lacks the
/// other methods of `ENetConnection`, so that a game which depends on one gets an error.
#[derive(GodotClass)]
#[class(init, internal, tool, base = RefCounted)]
pub(super) struct SyncedPeerHost {}

#[godot_api]
impl SyncedPeerHost {
    /// Has no effect: packets are sent uncompressed.
    #[func]
    fn compress(&self, _mode: i64) {}
}
