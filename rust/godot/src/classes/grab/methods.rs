//! `SyncedGrab`: grabbing and releasing.

use godot::{classes::notify::NodeNotification, obj::Singleton, prelude::*};

use super::SyncedGrab;
use crate::{
    classes::{context, driver, handles, node::SyncedNode, session::SyncedSession},
    features::grab,
    scene::report,
};

#[godot_api(secondary)]
impl SyncedGrab {
    /// Returns `true` if a hand of this player holds a node.
    #[func(rename = _is_holding)]
    fn is_holding(hand: Gd<SyncedNode>) -> bool {
        let grabs = context::features().grabs;
        grabs.with(|it| it.is_holding(hand.instance_id()))
    }

    /// Attaches the node to one of this player's hands, at its current offset from the hand. If
    /// another hand is holding it, both hold it, and it follows the new hand. Returns `false` if
    /// the node was not grabbed. If another player owns it, [signal grab_denied] is emitted.
    #[func(gd_self)]
    fn grab(this: Gd<Self>, hand: Gd<SyncedNode>) -> bool {
        let begun = if hand.is_instance_valid() {
            let (handle, hand) = (handles::grab(&this), handles::node(&hand));
            grab::begin(
                &context::session(),
                &context::features().grabs,
                &handle,
                &hand,
                grab::Trigger::Script,
            )
        } else {
            Err("the hand was freed".to_owned())
        };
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
            &handles::grab(&this),
        );
    }

    /// Returns `true` if one of this player's hands is holding the node.
    #[func]
    fn is_held(&self) -> bool {
        self.get_holder().is_some()
    }

    /// Returns this player's hand that is holding the node, or `null`. Of two hands, returns the
    /// one that grabbed last.
    #[func]
    fn get_holder(&self) -> Option<Gd<SyncedNode>> {
        let id = self.to_gd().instance_id();
        context::features().grabs.with(|grabs| {
            let holder = grabs.holder(id).filter(|hand| hand.is_instance_valid())?;
            holder.node().clone().try_cast().ok()
        })
    }

    /// Returns `true` if, as far as this player knows, nobody is holding or moving the node, so a
    /// grab is likely to be confirmed.
    #[func]
    fn can_grab(&self) -> bool {
        let is_free = self
            .parts()
            .is_ok_and(|(_, synced)| grab::is_free(&context::session(), &handles::node(&synced)));
        is_free && !self.is_held()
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
