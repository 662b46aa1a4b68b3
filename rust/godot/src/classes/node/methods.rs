//! `SyncedNode`: ownership, calls, reparenting and despawning.

use godot::{classes::Node, prelude::*};
use synced_protocol::id::PlayerId;

use super::SyncedNode;
use crate::{
    classes::{context, handles, optional::OptionalArray},
    engine::property_path::PropertyPath,
    scene::report,
    send::{call, propose, teleport},
    state::{Proposal, SessionState},
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Requests the ownership of the node. It counts as granted until the answer, which is [signal ownership_changed] or
    /// [signal ownership_denied]. If two players request it at once, exactly one gets it. Returns the proposal's sequence number,
    /// `0` without a session.
    #[func(gd_self)]
    fn request_ownership(this: Gd<Self>) -> i64 {
        propose::request_ownership(&context::session(), &handles::node(&this))
    }

    /// Releases the ownership, so that nobody owns the node. Returns the proposal's sequence number, `0` without a session.
    #[func(gd_self)]
    fn release_ownership(this: Gd<Self>) -> i64 {
        propose::release_ownership(&context::session(), &handles::node(&this))
    }

    /// Gives the node to another player. Returns the proposal's sequence number, `0` without a session.
    #[func(gd_self)]
    fn give_ownership(this: Gd<Self>, player_id: i64) -> i64 {
        let Ok(player) = u32::try_from(player_id) else {
            let message = format!("give_ownership: {player_id} is no player id");
            report::error(&this, &message);
            return 0;
        };
        propose::give_ownership(&context::session(), &handles::node(&this), PlayerId(player))
    }

    /// Returns `true` if this player is the confirmed owner of the node. Without a session, every player owns everything.
    #[func]
    fn is_owner(&self) -> bool {
        context::session().with(|state| match self.known_owner(state) {
            Some(owner) => state.connection().is_mine(owner),
            None => state.connection().is_offline(),
        })
    }

    /// Returns `true` if this player is the node's authority, as `@rpc("authority")` means it: its
    /// confirmed owner, or the host while nobody owns it. Returns `true` without a session.
    #[func]
    fn is_authority(&self) -> bool {
        let is_unowned = |state: &mut SessionState| {
            state.connection().is_hosting() && self.known_owner(state) == Some(PlayerId::SERVER)
        };
        self.is_owner() || context::session().with(is_unowned)
    }

    /// Returns the id of the player who owns the node, `0` for nobody.
    #[func]
    fn get_owner_id(&self) -> i64 {
        context::session()
            .with(|state| self.known_owner(state))
            .map_or(0, |owner| i64::from(owner.0))
    }

    /// Calls a method of the root's script for every player, once and in the order of the log.
    /// Returns the proposal's sequence number. Returns `0` without a session, and `0` with an error
    /// if the call is refused.
    ///
    /// The method has to be marked with `@rpc` (`[Rpc]` in C#). With `"authority"`, the default,
    /// only the node's owner may call it, or the host while nobody owns the node. With `"any_peer"`
    /// every player may, and [method SyncedSession.get_remote_sender_id] returns the caller. With
    /// `"call_local"` the method also runs in the caller's game. The call is reliable whatever
    /// transfer mode is set. Confirmed properties that were written before the call arrive before
    /// it.
    ///
    /// If `immediate` is `true`, the caller's game runs the method at once, even without a session
    /// or `"call_local"`. Use it for effects that must not wait, such as the sound of a shot:
    /// ```gdscript
    /// $SyncedNode.call_synced("play_shot", [], true)
    /// ```
    /// If the session rejects such a call, nobody else has called the method, and [signal write_rejected] tells this player: undo there what
    /// it did.
    #[func(gd_self)]
    fn call_synced(
        this: Gd<Self>,
        method: StringName,
        #[opt(default = &OptionalArray::default())] args: OptionalArray,
        #[opt(default = false)] immediate: bool,
    ) -> i64 {
        call::everyone(
            &context::session(),
            &handles::node(&this),
            &method,
            &args,
            immediate,
        )
    }

    /// Calls a method as [method call_synced] does, but only in the game of the player with this id, which may be this one. Who is
    /// reconnecting calls it after that. The call passes through the other players' machines, so do not send secrets. Returns the
    /// proposal's sequence number, `0` without a session, and `0` with an error if the player is not in the session.
    #[func(gd_self)]
    fn call_synced_to(
        this: Gd<Self>,
        player_id: i64,
        method: StringName,
        #[opt(default = &OptionalArray::default())] args: OptionalArray,
    ) -> i64 {
        call::one_player(
            &context::session(),
            &handles::node(&this),
            player_id,
            &method,
            &args,
        )
    }

    /// Reparents the root for every player, keeping its global transform. Shows at once. Returns the proposal's sequence number,
    /// `0` without a session.
    #[func(gd_self)]
    fn reparent_synced(this: Gd<Self>, new_parent: Gd<Node>) -> i64 {
        propose::reparent(&context::session(), &handles::node(&this), &new_parent)
    }

    /// Makes the other players jump to the node's live values of this frame instead of moving there
    /// smoothly. Call it after moving the root:
    /// ```gdscript
    /// $SyncedNode.get_root().position = Vector3(0, 1, 0)
    /// $SyncedNode.teleport()
    /// ```
    /// It applies to live properties, physics bodies and trackers, and calls
    /// [method Node.reset_physics_interpolation] on the root. This player must own the node or have
    /// requested it, unless the root is an unfrozen physics body that nobody owns.
    #[func(gd_self)]
    fn teleport(this: Gd<Self>) {
        teleport::teleport(&context::session(), &handles::node(&this));
    }

    /// Removes the node and the nodes below it for every player. Nodes of the scene and other
    /// players' nodes that were reparented below it move to its parent instead. A node of the scene
    /// needs [member players_can_despawn], unless this player hosts. Returns the proposal's
    /// sequence number, `0` without a session.
    #[func(gd_self)]
    fn despawn(this: Gd<Self>) -> i64 {
        propose::propose(
            &context::session(),
            &handles::node(&this),
            "despawn",
            |node, _| Proposal::despawn(node),
        )
    }

    /// Returns `true` if a change that this player made to the node has no answer yet.
    #[func]
    fn is_pending(&self) -> bool {
        let is_pending = |id| context::session().with(|state| state.proposals().has_node(id));
        self.id.is_some_and(is_pending)
    }

    /// Returns the position in the log of the property's last confirmed change, for [method SyncedTransaction.require_version].
    /// Returns `0` if the session does not know the property.
    #[func]
    fn get_property_version(&self, property: GString) -> i64 {
        let path = PropertyPath::parse(&property.to_string()).canonical();
        let Some(id) = self.id else { return 0 };
        context::session()
            .with(|state| {
                let node = state.scene().get(id)?;
                let index = usize::from(node.property_id(&path)?.0);
                let version = node.binding()?.properties().get(index)?.version();
                i64::try_from(version.0).ok()
            })
            .unwrap_or(0)
    }

    /// Returns the node's id, which is the same for every player; `0` outside the tree.
    #[func]
    fn get_synced_id(&self) -> i64 {
        self.id.map_or(0, |id| id.0.cast_signed())
    }

    pub(super) fn apply_receive_live(&self) {
        if let Some(id) = self.id {
            context::session().with(|state| state.set_receives_live(id, self.receive_live));
        }
    }

    fn known_owner(&self, state: &SessionState) -> Option<PlayerId> {
        let replicated = self.id.and_then(|id| state.replicated().get(id));
        let spawned = self.spawned.filter(|_| !self.is_despawned);
        replicated
            .map(|node| node.owner())
            .or(spawned.map(|spawned| spawned.owner))
    }
}
