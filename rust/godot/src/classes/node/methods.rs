//! `SyncedNode`: ownership, calls, reparenting and despawning.

use godot::{classes::Node, prelude::*};
use synced_protocol::id::PlayerId;
use synced_scene::SessionQueries;

use super::SyncedNode;
use crate::{
    classes::{context, handles, optional::OptionalArray},
    engine::property_path::PropertyPath,
    features::contacts,
    scene::{deferred, report},
    send::{call, propose, teleport, written},
    state::SessionState,
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Requests ownership of the node. The request is treated as granted until
    /// [signal ownership_changed] or [signal ownership_denied] is emitted. If two players request
    /// ownership at the same time, exactly one gets it. Returns the proposal's sequence number.
    #[func(gd_self)]
    fn request_ownership(this: Gd<Self>) -> i64 {
        propose::request_ownership(&context::session(), &handles::node(&this))
    }

    /// Returns the player of the body's last confirmed contact of the kind `"touch"`, who may have
    /// left, or `0` if there was none. Requires [member confirm_contacts].
    #[func]
    fn get_last_toucher(&self) -> i64 {
        let find = |state: &mut SessionState| Some(state.replicated.get(self.id?)?.last_toucher());
        context::session()
            .with(find)
            .map_or(0, |player| player.0.into())
    }

    /// Fires an instant shot along `ray`, a [RayCast3D] below the root, against players and bodies
    /// as this player sees them. The ray's target position and filters apply, and it need not be
    /// enabled. Returns the argument of [signal contact_predicted], or an empty dictionary for a
    /// miss. If the hit counts, [signal contact_confirmed] follows.
    ///
    /// Prints an error unless the node has [member confirm_contacts], and this player holds or owns
    /// it. The ray must have the same pose and length in every game. A hit that is not confirmed
    /// within a second prints a warning.
    #[func(gd_self)]
    fn shoot(this: Gd<Self>, ray: Option<Gd<Node3D>>) -> VarDictionary {
        let id = this.bind().id().unwrap_or_default();
        ray.ok_or("the ray is null. Check its path")
            .and_then(|ray| {
                contacts::shoot(
                    &context::session(),
                    &context::features().colliders,
                    id,
                    &ray,
                )
            })
            .unwrap_or_else(|fault| {
                report::error(&this, &format!("shoot: {fault}"));
                VarDictionary::new()
            })
    }

    /// Releases ownership, leaving the node unowned. Returns the proposal's sequence number.
    #[func(gd_self)]
    fn release_ownership(this: Gd<Self>) -> i64 {
        propose::release_ownership(&context::session(), &handles::node(&this))
    }

    /// Transfers ownership to another player. Returns the proposal's sequence number.
    /// The node stands for that player only once it calls [method accept_ownership].
    ///
    /// To tell that player which node to accept, let the host call an `@rpc("authority")` method of
    /// an unowned node whose [member write_access] is Server. A mod sees the acceptance as a
    /// transfer from the owner to itself, and must allow that.
    #[func(gd_self)]
    fn give_ownership(this: Gd<Self>, player_id: i64) -> i64 {
        let Ok(player) = u32::try_from(player_id) else {
            let message = format!("give_ownership: {player_id} is not a valid player id");
            report::error(&this, &message);
            return 0;
        };
        propose::give_ownership(&context::session(), &handles::node(&this), PlayerId(player))
    }

    /// Accepts a node that this player owns without having spawned or requested it, for example
    /// because a game server has given it. Its [member tracker] and its [SyncedVoice] then start,
    /// and [method get_accepted_owner_id] names this player in every game. The consent ends with
    /// the ownership. Prints a warning unless this player is the owner.
    ///
    /// Any owner can give a node away, and everyone who sees the node then sees this player's
    /// movements. Accept only the nodes that your game expects.
    #[func(gd_self)]
    fn accept_ownership(this: Gd<Self>) {
        if !this.bind().is_owner() {
            let fault = "this player does not own the node. Check is_owner() first";
            report::warning(&this, &format!("accept_ownership: {fault}"));
        } else if !this.bind().is_ownership_accepted() {
            propose::accept_ownership(&context::session(), &handles::node(&this));
        }
    }

    /// Returns `true` if this player owns the node, and has spawned it, requested it, or called
    /// [method accept_ownership]. Check it before a script copies the camera's position or other
    /// private input to the node.
    #[func]
    pub(in crate::classes) fn is_ownership_accepted(&self) -> bool {
        self.is_owner() && self.get_accepted_owner_id() != 0
    }

    /// Like [method get_owner_id], but returns `0` unless the owner has spawned the node, requested
    /// it, or called [method accept_ownership]. Use it to decide whose name or body a node shows,
    /// because any player can give a node to any other.
    #[func]
    fn get_accepted_owner_id(&self) -> i64 {
        self.accepted_owner_id(&context::state().borrow())
    }

    /// Returns `true` if this player is the confirmed owner of the node.
    #[func]
    fn is_owner(&self) -> bool {
        context::state().with(|state| {
            self.known_owner(state)
                .is_some_and(|owner| state.connection.is_mine(owner))
        })
    }

    /// Returns `true` if this player is the node's authority in the sense of `@rpc("authority")`:
    /// its confirmed owner, or else the authority of its level, which is the host while the host is
    /// there (see [signal SyncedSession.level_authority_changed]).
    /// Without a session, it follows [method SyncedSession.is_host].
    #[func]
    fn is_authority(&self) -> bool {
        let is_unowned = |state: &mut SessionState| {
            let node = self.id.and_then(|id| state.scene.alive(id));
            let myself = state.myself();
            // A spawned scene is not registered before it enters the tree.
            let governs = node.map_or(myself.acts_as_server, |node| {
                let known = self.id.and_then(|id| state.replicated.get(id));
                let level = known.map_or_else(
                    || state.roots.key_around(node.root()),
                    |known| known.round().level,
                );
                state
                    .connection
                    .is_mine(state.stand_in(level, node.config().policy))
            });
            match self.known_owner(state) {
                _ if !state.may_lead() => false,
                Some(owner) => governs && owner == PlayerId::SERVER,
                None if self.id.is_some_and(|id| deferred::is_deferred(state, id)) => governs,
                None => state.is_alone() && !self.is_despawned,
            }
        };
        // Another player may have taken the node during this one's absence.
        let is_in_doubt = |state: &mut SessionState| {
            let find = |id| state.replicated.possession(id);
            state.connection.is_waking()
                && self
                    .id
                    .and_then(find)
                    .is_some_and(|node| node.is_left_behind(find))
        };
        if self.is_owner() {
            !context::session().with(is_in_doubt)
        } else {
            context::session().with(is_unowned)
        }
    }

    /// Returns the id of the player who owns the node, or `0` if it has no owner.
    #[func]
    fn get_owner_id(&self) -> i64 {
        self.owner_id(&context::state().borrow())
    }

    /// Calls a method of the root's script for every player, exactly once and in log order. Returns
    /// the proposal's sequence number. If the call is refused,
    /// prints an error and returns `0`.
    ///
    /// The method must be marked with `@rpc` (`[Rpc]` in C#). With `"authority"`, the default, only
    /// the node's authority may call it (see [method is_authority]). With `"any_peer"`, every
    /// player may call it, and [method SyncedSession.get_remote_sender_id] returns the caller. With
    /// `"call_local"`, the method also runs in the caller's game. Confirmed properties written
    /// before the call arrive before it. Each game that is to run the method checks the arguments,
    /// and prints an error if they do not fit.
    ///
    /// If the method's `@rpc` is `"unreliable"` or `"unreliable_ordered"`, the call is sent at once
    /// as a message, and the result is `-1`. It may then be lost or overtake other changes, and
    /// mods do not see it. It still goes through the log if the node is private or has a radius, or
    /// while its spawn, owner, parent or visibility is pending.
    ///
    /// A call from a timer, a tween or a deferred call may count as a part of the next frame. A
    /// value that refers to a node from the same frame arrives after that node's spawn, even if it
    /// has also changed before an earlier call.
    ///
    /// If `immediate` is `true`, the caller's game runs the method at once, even without
    /// `"call_local"`. Use it for effects that must not wait, such as the sound of a shot:
    /// ```gdscript
    /// $SyncedNode.call_synced("play_shot", [], true)
    /// ```
    /// If the session rejects an immediate call, no other player runs the method, and
    /// [signal write_rejected] is emitted for this player. Use that signal to undo the method's
    /// effects.
    #[func(gd_self)]
    fn call_synced(
        this: Gd<Self>,
        method: StringName,
        #[opt(default = OptionalArray::default())] args: OptionalArray,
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

    /// Like [method call_synced], but calls the method only for the player with the given id, which
    /// may be this player. A player who is reconnecting runs it after reconnecting. No other player
    /// receives the call. Returns the proposal's sequence number. If the player is not in the
    /// session, prints an error and returns `0`.
    ///
    /// The method runs only if the node is in that player's level and view. Another level prints a
    /// warning, but only the server knows a player's view.
    #[func(gd_self)]
    fn call_synced_to(
        this: Gd<Self>,
        player_id: i64,
        method: StringName,
        #[opt(default = OptionalArray::default())] args: OptionalArray,
    ) -> i64 {
        call::one_player(
            &context::session(),
            &handles::node(&this),
            player_id,
            &method,
            &args,
        )
    }

    /// Reparents the root for every player, keeping its global transform. The change is applied
    /// locally at once. Returns the proposal's sequence number.
    #[func(gd_self)]
    fn reparent_synced(this: Gd<Self>, new_parent: Option<Gd<Node>>) -> i64 {
        let Some(new_parent) = new_parent else {
            report::error(
                &this,
                "reparent_synced: the new parent is null. Check its path",
            );
            return 0;
        };
        propose::reparent(&context::session(), &handles::node(&this), &new_parent)
    }

    /// Makes the node jump to this frame's live values for other players, instead of interpolating
    /// to them. Call it after moving the root:
    /// ```gdscript
    /// $SyncedNode.get_root().position = Vector3(0, 1, 0)
    /// $SyncedNode.teleport()
    /// ```
    /// It applies to live properties, physics bodies and trackers, and calls
    /// [method Node.reset_physics_interpolation] on the root. This player must be the node's
    /// authority (see [method is_authority]) or have requested it, unless the root is an unfrozen
    /// physics body that nobody owns. This player's trackers below the root jump with it, and so
    /// does what they hold.
    #[func(gd_self)]
    pub(in crate::classes) fn teleport(this: Gd<Self>) {
        if let Some(root) = teleport::teleport(&context::session(), &handles::node(&this)) {
            context::features().jumps.with(|jumps| jumps.declare(root));
        }
    }

    /// Reports that a synced property changes in this frame, so that it is sent in this frame.
    /// If [member poll_changes] is `false`, call it in each property's setter, and after a change
    /// inside an array or a dictionary. It does nothing if no value turns out to differ.
    #[func]
    fn mark_changed(&self) {
        if let Some(id) = self.id {
            context::state().with(|state| written::mark_changed(state, id));
        }
    }

    /// Removes the node and its descendants for every player. Scene nodes and other players' nodes
    /// that were reparented below it are moved to its parent instead. Unless this player is the
    /// host, despawning a scene node requires [member players_can_despawn]. Returns the proposal's
    /// sequence number.
    ///
    /// The root stays in the tree until the despawn is confirmed, which takes a round trip. It
    /// leaves its [SyncedSocket] at once, and [method is_in_view] returns `false`. Another call in
    /// that time prints a warning, because the script may be counting the node twice.
    #[func(gd_self)]
    fn despawn(this: Gd<Self>) -> i64 {
        propose::despawn(&context::session(), &handles::node(&this))
    }

    /// Returns `true` if one of this player's changes to the node has not been confirmed or
    /// rejected yet.
    #[func]
    fn is_pending(&self) -> bool {
        let is_pending = |id| context::session().with(|state| state.proposals.has_node(id));
        self.id.is_some_and(is_pending)
    }

    /// Returns the log position of the property's last confirmed change, for use with
    /// [method SyncedTransaction.require_version]. Returns `0` if the property is not in the
    /// session.
    #[func(gd_self)]
    fn get_property_version(this: Gd<Self>, property: GString) -> i64 {
        let id = this.bind().id;
        context::session().ensure();
        let path = PropertyPath::parse(&property.to_string()).canonical();
        let Some(id) = id else { return 0 };
        deferred::need(&context::session(), id);
        let is_unlisted = |state: &mut SessionState| {
            state
                .scene
                .get(id)
                .is_some_and(|node| node.property_id(&path).is_none())
        };
        if context::session().with(is_unlisted) {
            let fault = "is not synced. Check its spelling, or add it to the synced properties";
            report::warning(&this, &format!("get_property_version: \"{path}\" {fault}"));
        }
        context::session()
            .with(|state| {
                let node = state.scene.get(id)?;
                let index = usize::from(node.property_id(&path)?.0);
                let version = node.binding()?.properties().get(index)?.version();
                i64::try_from(version.0).ok()
            })
            .unwrap_or(0)
    }

    /// Returns the node's id, which is the same for every player. Returns `0` outside the tree.
    #[func]
    fn get_synced_id(&self) -> i64 {
        self.id.map_or(0, |id| id.0.cast_signed())
    }

    pub(super) fn apply_poll_changes(&self) {
        let Some(id) = self.id else { return };
        context::state().with(|state| {
            if let Some(node) = state.scene.get_mut(id) {
                node.set_polls_changes(self.poll_changes);
                state.scene.recheck(id);
            }
        });
    }

    pub(super) fn apply_receive_live(&self) {
        if let Some(id) = self.id {
            context::session().with(|state| state.set_receives_live(id, self.receive_live));
        }
    }

    fn known_owner(&self, state: &SessionState) -> Option<PlayerId> {
        let replicated = self.id.and_then(|id| state.replicated.get(id));
        let spawned = self.spawned.as_ref().filter(|_| !self.is_despawned);
        replicated
            .map(|node| node.owner())
            .or(spawned.map(|spawned| spawned.owner))
    }

    /// The result of `get_owner_id()`.
    pub(in crate::classes) fn owner_id(&self, state: &SessionState) -> i64 {
        let last = self.last_owner.map(|last| last.player);
        let owner = last.or_else(|| self.known_owner(state));
        owner.map_or(0, |owner| i64::from(owner.0))
    }

    /// The result of `get_accepted_owner_id()`.
    pub(in crate::classes) fn accepted_owner_id(&self, state: &SessionState) -> i64 {
        let owner = match (self.last_owner, &self.spawned) {
            (Some(last), _) => (!last.is_gift).then_some(last.player),
            // This player's spawn enters the tree before it is proposed.
            (None, Some(part))
                if !state.replicated.contains(part.scene)
                    && !self.id.is_some_and(|id| state.replicated.contains(id)) =>
            {
                let is_spawner = |owner: &PlayerId| part.scene.spawner() == Some(*owner);
                self.known_owner(state).filter(is_spawner)
            }
            (None, _) => self.id.and_then(|id| state.accepted_owner(id)),
        };
        owner.map_or(0, |owner| i64::from(owner.0))
    }
}
