//! `SyncedNode`: attachments.

use godot::prelude::*;
use synced_protocol::{
    attachment::{Coupling, HolderKind},
    id::{ClientSeq, NodeId, PlayerId},
};

use super::SyncedNode;
use crate::{
    classes::context,
    features::holding::{
        attach::{self, Caller, Target},
        attachments::holders,
        sockets,
        state::attachments,
    },
    scene::report,
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Fixes the root to `holder` for every player, at its present offset. It keeps its parent,
    /// sends no pose, and is frozen if it is a body. The change is applied locally at once. Returns
    /// the proposal's sequence number, or prints an error and returns `0`. While the session is
    /// connecting or the scene is being spawned, the request waits, and the result is `0` too.
    ///
    /// The root needs `transform` as a live property, and this player must be able to take its
    /// ownership. The holder is any [Node3D] that every game has. If it belongs to another player,
    /// it must be a [SyncedSocket], or be writable by this player. A socket must be empty.
    ///
    /// With `loose`, this player keeps the ownership and moves the root itself, and the other games
    /// receive that motion relative to the holder. Use it for an avatar in a vehicle.
    #[func(gd_self)]
    fn attach(
        this: Gd<Self>,
        holder: Option<Gd<Node3D>>,
        #[opt(default = false)] loose: bool,
    ) -> i64 {
        let (session, id) = (context::session(), this.bind().id().unwrap_or(NodeId::ROOT));
        let target = session.with(|state| {
            let root = holders::root(state, id).ok_or("the root is not a Node3D in the tree")?;
            let holder = holder
                .filter(|holder| holder.is_instance_valid() && holder.is_inside_tree())
                .ok_or("the holder is not in the tree")?;
            let is_socket = holder.is_class("SyncedSocket");
            if is_socket && !sockets::takes(state, &holder, id) {
                return Err("the socket does not take the node. Check can_insert() first");
            }
            let offset = holders::pose(&holder).inverse() * holders::pose(&root);
            Ok(Target {
                holder,
                kind: if is_socket {
                    HolderKind::Socket
                } else {
                    HolderKind::Node
                },
                offset,
                coupling: if loose {
                    Coupling::Loose
                } else {
                    Coupling::Rigid
                },
            })
        });
        let result =
            target.and_then(|target| attach::to_node(&session, id, &target, Caller::Script));
        number(
            result
                .inspect_err(|fault| report::error(&this, &format!("attach: {fault}")))
                .ok()
                .flatten(),
        )
    }

    /// Lets other players see this player's avatar relative to another player's hand. Returns
    /// `false` if that is impossible, as when the other player holds on to this one.
    #[func(gd_self, rename = _hold_on)]
    fn hold_on(this: Gd<Self>, hand: Gd<Node3D>) -> bool {
        let (session, id) = (context::session(), this.bind().id().unwrap_or(NodeId::ROOT));
        let Some(root) = session.with(|state| holders::root(state, id)) else {
            return false;
        };
        let coupling = Coupling::Towed;
        let target = Target {
            offset: holders::frame_pose(&hand, coupling).inverse() * holders::pose(&root),
            holder: hand,
            kind: HolderKind::Node,
            coupling,
        };
        attach::to_node(&session, id, &target, Caller::Addon).is_ok()
    }

    /// Takes the root off its holder for every player, and leaves it where it is. Returns the
    /// proposal's sequence number, or `0` if it has no holder or is in another player's hand.
    #[func(gd_self)]
    fn detach(this: Gd<Self>) -> i64 {
        let id = this.bind().id();
        if let Some(fault) = context::session().with(|state| attach::foreign_hold(state, id?)) {
            report::warning(&this, &format!("detach: {fault}"));
            return 0;
        }
        number(id.and_then(|id| attach::detach(&context::session(), id, Caller::Script)))
    }

    /// Returns the hand, socket or other node that holds the root, or `null`.
    #[func]
    fn get_holder(&self) -> Option<Gd<Node3D>> {
        context::session().with(|state| {
            attachments(state)
                .mounted(self.id()?)?
                .holders
                .first()?
                .frame()
                .cloned()
        })
    }

    /// Returns the id of the player who has spawned the node's scene. Returns `0` for a scene node,
    /// and for a scene that a mod has spawned or that has come from another room.
    #[func]
    fn get_maker_id(&self) -> i64 {
        self.spawned_with()
            .and_then(NodeId::spawner)
            .filter(|maker| *maker != PlayerId::VISITOR)
            .map_or(0, |maker| maker.0.into())
    }
}

fn number(seq: Option<ClientSeq>) -> i64 {
    seq.map_or(0, |seq| seq.0.cast_signed())
}
