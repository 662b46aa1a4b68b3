//! `SyncedGrab`: grabbing and releasing.

use godot::{classes::notify::NodeNotification, obj::Singleton, prelude::*};
use synced_protocol::{attachment::Mount, id::NodeId};

use super::SyncedGrab;
use crate::{
    classes::{context, driver, handles, node::SyncedNode, session::SyncedSession},
    engine::error_log,
    features::holding::{attach, grab, state::attachments, travel::travelers::Trigger},
    scene::report,
};

#[godot_api(secondary)]
impl SyncedGrab {
    pub(super) fn note_threshold(&self) {
        let grabs = context::features().grabs;
        grabs.with(|grabs| grabs.note_threshold(self.grip_threshold()));
    }

    /// Returns `true` if a hand of this player holds a node.
    #[func(rename = _is_holding)]
    fn is_holding(hand: Gd<SyncedNode>) -> bool {
        let grabs = context::features().grabs;
        grabs.with(|grabs| grabs.is_holding(hand.instance_id()))
    }

    /// Attaches the node to one of this player's hands, at one of its [member grip_points] or else
    /// at its current offset. A handler of [signal grabbed] can move it to another offset. If the
    /// other hand is holding it, the node stays in that hand and points at the new one. Within
    /// 10 cm of the other hand, it follows the new hand instead.
    ///
    /// Returns `false` if the node was not grabbed. If another player owns it and does not share
    /// it, [signal grab_denied] is emitted. The node must be within 4 m of the hand.
    #[func(gd_self)]
    fn grab(this: Gd<Self>, hand: Option<Gd<SyncedNode>>) -> bool {
        let id = this.bind().id();
        let is_locked = |id| {
            context::session().with(|state| context::features().sockets.borrow().locks(state, id))
        };
        let is_handled = error_log::is_handled(&this, "grab_denied");
        let begun = if id.is_some_and(is_locked) {
            report::warning(
                &this,
                "grab: its socket is disabled. Enable the socket, or check can_grab() first",
            );
            Ok(false)
        } else if let Some(hand) = hand.filter(Gd::is_instance_valid) {
            let (handle, hand) = (handles::grab(&this), handles::node(&hand));
            grab::begin(
                &context::session(),
                &context::features().grabs,
                &handle,
                &hand,
                Trigger::Script,
            )
        } else {
            Err("the hand is null, or was freed".to_owned())
        };
        if begun == Ok(false)
            && this.is_instance_valid()
            && !is_handled
            && let Some(owner) = context::session().with(|state| attach::keeper(state, id?))
        {
            let advice = "Check can_grab() first, or connect grab_denied";
            report::warning(&this, &format!("grab: {owner} owns the node. {advice}"));
        }
        begun.unwrap_or_else(|fault| {
            report::error(&this, &format!("grab: {fault}"));
            false
        })
    }

    /// Takes one hand off the node. The node stays in the other hand if that holds it too, and is
    /// thrown otherwise. Does nothing if `hand` does not hold the node.
    #[func(gd_self)]
    fn release_hand(this: Gd<Self>, hand: Gd<SyncedNode>) {
        grab::let_go(
            &context::session(),
            &context::features().grabs,
            &context::features().sockets,
            &handles::grab(&this),
            hand.instance_id_unchecked(),
        );
    }

    /// Releases the node from all hands, and throws it. Does nothing if the node is not held.
    #[func(gd_self)]
    fn release(this: Gd<Self>) {
        grab::end(
            &context::session(),
            &context::features().grabs,
            &context::features().sockets,
            &handles::grab(&this),
        );
    }

    /// Returns `true` if a hand of any player is holding the node.
    #[func]
    fn is_held(&self) -> bool {
        self.hand().is_some()
    }

    /// Returns `true` if one of this player's hands is holding the node.
    #[func]
    fn is_held_locally(&self) -> bool {
        self.hand().is_some_and(|hand| {
            context::session().with(|state| hand.player == state.connection.me())
        })
    }

    /// Returns the hand that is holding the node, or `null`. Of two players, this one comes first.
    /// Of a player's two hands, returns the one that the node follows.
    #[func]
    fn get_holder(&self) -> Option<Gd<SyncedNode>> {
        let hand = self.hand()?.holder.anchor;
        context::session()
            .with(|state| state.synced_node(hand))?
            .node()
            .clone()
            .try_cast()
            .ok()
    }

    /// Returns the id of the player whose hand [method get_holder] returns, or `0`.
    #[func]
    fn get_holder_id(&self) -> i64 {
        self.hand().map_or(0, |hand| hand.player.0.into())
    }

    /// Returns `true` if this player is not holding the node, and a grab is likely to be confirmed.
    #[func]
    fn can_grab(&self) -> bool {
        let is_open = |id| {
            context::session().with(|state| {
                let is_known = !state.connection.is_joined()
                    || state
                        .scene
                        .get(id)
                        .and_then(|node| node.ownership())
                        .is_some_and(|ownership| !ownership.is_requested());
                is_known
                    && attach::keeper(state, id).is_none()
                    && !context::features().sockets.borrow().locks(state, id)
            })
        };
        self.id().is_some_and(is_open) && !self.is_held_locally()
    }

    fn id(&self) -> Option<NodeId> {
        self.parts().ok()?.1.bind().id()
    }

    fn hand(&self) -> Option<Mount> {
        let id = self.id()?;
        context::session().with(|state| {
            let held = attachments(state).shown(id)?;
            held.hand_of(state.connection.me())
                .or(held.hand_of(held.mount.player))
                .cloned()
        })
    }
}

#[godot_api]
impl INode for SyncedGrab {
    fn on_notification(&mut self, what: NodeNotification) {
        if godot::init::is_editor_hint() {
            return;
        }
        match what {
            NodeNotification::ENTER_TREE => {
                let this = self.to_gd();
                driver::add_to_tree(&mut SyncedSession::singleton());
                let grab = handles::grab(&this);
                context::features().grabs.with(|grabs| grabs.entered(grab));
                self.note_threshold();
            }
            NodeNotification::EXIT_TREE => {
                let this = self.to_gd();
                context::features()
                    .grabs
                    .with(|grabs| grabs.left(this.instance_id()));
            }
            _ => {}
        }
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        self.warnings().iter().map(GString::from).collect()
    }
}
