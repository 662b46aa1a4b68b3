//! `SyncedXRTools`: its properties, signals and hands.

mod methods;

use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_protocol::id::{NodeId, PlayerId};

use super::spawner::SyncedSpawner;

/// Synchronizes Godot XR Tools interactions between players.
///
/// Add it anywhere in the main scene. It synchronizes every `XRToolsPickable`,
/// `XRToolsSnapZone` and `XRToolsInteractableHandle` in the tree, including
/// those added later. Each player's hands are shown to the others as that player sees them: a hand
/// resting on a table stays on the table, even if the controller is below it. No further setup is
/// needed.
///
/// A held object is picked up in every game, with its layer and its signals. Another player can
/// take hold of it too, and keeps it when the first one lets go. If two players pick up a free
/// object at the same time, exactly one gets it. The other player's hand drops it, and
/// [signal grab_denied] is emitted for that player. A released object keeps flying and can be
/// caught. An object placed in a snap zone is snapped for every player. If the zone moves with a
/// player, as on a belt, that player owns the object.
///
/// Hinges, sliders, joysticks and buttons emit their signals for every player. With an
/// `XRToolsStaging`, add this node to the staging scene. [method
/// SyncedSession.change_level] then loads levels through the staging.
///
/// Each pickable gets a [SyncedNode] named `SyncedNode` for its `transform`,
/// unless it already has one. Add your own to synchronize more properties, or to control who can
/// take the pickable.
///
/// Snap paths and `XRToolsReturnToSnapZone` work too. A button is down while any player presses it.
/// A late joiner gets the present positions, but no press that has ended.
#[derive(GodotClass)]
#[class(tool, init, base = Node, rename = SyncedXRTools)]
pub(crate) struct SyncedXrTools {
    /// If `true`, other players see this player's hands. Disable it before joining if the game
    /// spawns its own avatars with hands. Nodes that have a [member SyncedNode.tracker] and a
    /// [member SyncedNode.tracker_source] of Auto also follow the hands as this player sees them.
    #[export]
    #[init(val = true)]
    show_hands: bool,

    /// The hand scenes that other players may have, by file path. A hand that is not listed is
    /// shown with the scene of this player's own hand. List the scenes if players have different
    /// hands, or if some have none, such as spectators.
    #[export]
    #[var(hint = TYPE_STRING, hint_string = "4/13:*.tscn,*.scn")]
    hand_scenes: PackedStringArray,

    /// The materials and pose animations that your scripts give to hands, by file path. Those of XR
    /// Tools, of this player's own hands, of grab points and of pose areas need not be listed.
    #[export]
    #[var(hint = TYPE_STRING, hint_string = "4/13:*.tres,*.res,*.material,*.anim")]
    hand_resources: PackedStringArray,

    spawner: Option<Gd<SyncedSpawner>>,
    /// The player id for which the hands were last spawned.
    shown_for: PlayerId,
    shown: Option<NodeId>,
    base: Base<Node>,
}

#[godot_api]
impl SyncedXrTools {
    /// Emitted when this player's hand has to drop a pickable because another player, `owner_id`,
    /// owns it. `owner_id` is `0` if the session rejected the request for another reason.
    #[signal]
    pub(crate) fn grab_denied(pickable: Gd<Node3D>, owner_id: i64);

    /// Returns the spawner for the hands, once per player id and only if `show_hands` is set.
    pub(super) fn claim_hands_spawner(&mut self, player: PlayerId) -> Option<Gd<SyncedSpawner>> {
        let is_first = std::mem::replace(&mut self.shown_for, player) != player;
        let spawner = self
            .spawner
            .as_ref()
            .filter(|_| is_first && self.show_hands);
        spawner
            .filter(|spawner| spawner.is_instance_valid())
            .cloned()
    }

    pub(super) const fn shown_hands(&self) -> Option<NodeId> {
        self.shown
    }

    /// Has the hands spawned again. Returns the previous ones.
    pub(super) const fn forget_hands(&mut self) -> Option<NodeId> {
        self.shown_for = PlayerId::SERVER;
        self.shown.take()
    }

    pub(super) const fn set_shown_hands(&mut self, hands: Option<NodeId>) {
        self.shown = hands;
    }
}
