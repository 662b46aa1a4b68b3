//! `SyncedXRTools`: its properties, signals and hands.

mod methods;

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_protocol::id::{NodeId, PlayerId};

use super::spawner::SyncedSpawner;

/// Shares what players do with Godot XR Tools.
///
/// Add it anywhere to the main scene. Then every [code]XRToolsPickable[/code], [code]XRToolsSnapZone[/code] and
/// [code]XRToolsInteractableHandle[/code] in the tree is shared, those that enter it later too, and each player's hands are shown to
/// the others as that player sees them: a hand that leans on a table, not the controller below it. Nothing else has to be set up.
///
/// What one player holds, nobody else can pick up. If two players take it at once, exactly one gets it, the other's hand lets go, and
/// [signal pickup_denied] is emitted there. What is released flies on and can be caught. What is put into a snap zone is in it for
/// everyone; what is in a zone that moves with a player, like a belt's, belongs to that player.
///
/// Each pickable gets a [SyncedNode] named [code]SyncedNode[/code] for its [code]transform[/code], unless it has one. Add one
/// yourself to share more of it, or to choose who can take it.
#[derive(GodotClass)]
#[class(tool, init, base = Node, rename = SyncedXRTools)]
pub(crate) struct SyncedXrTools {
    /// If `true`, other players see the hands of this player. Disable it before joining if the game spawns avatars with hands: nodes
    /// with [member SyncedNode.tracker] set and [member SyncedNode.tracker_source] at Auto are where this player sees them, too.
    #[export]
    #[init(val = true)]
    show_hands: bool,

    spawner: Option<Gd<SyncedSpawner>>,
    /// Whose hands were spawned last.
    shown_for: PlayerId,
    shown: Option<NodeId>,
    base: Base<Node>,
}

#[godot_api]
impl SyncedXrTools {
    /// Emitted when a hand of this player has to let go of a pickable, since it belongs to another player, `owner_id`. It is `0` if
    /// the session rejected the request itself.
    #[signal]
    pub(crate) fn pickup_denied(pickable: Gd<Node3D>, owner_id: i64);

    /// Returns the spawner for the hands, once per player id and only if `show_hands` is set.
    pub(super) fn claim_hands_spawner(&mut self, player: PlayerId) -> Option<Gd<SyncedSpawner>> {
        let is_first = std::mem::replace(&mut self.shown_for, player) != player;
        let spawner = self
            .spawner
            .as_ref()
            .filter(|_| is_first && self.show_hands);
        spawner.filter(|it| it.is_instance_valid()).cloned()
    }

    pub(super) const fn set_shown_hands(&mut self, hands: Option<NodeId>) {
        self.shown = hands;
    }
}
