//! `SyncedGrab`: grabbing and releasing.

use godot::{classes::notify::NodeNotification, obj::Singleton, prelude::*};

use super::SyncedGrab;
use crate::{
    classes::{
        driver,
        node::SyncedNode,
        session::{SyncedSession, with_state},
    },
    features::grab,
    scene::report,
};

#[godot_api(secondary)]
impl SyncedGrab {
    /// Puts the node into a hand of this player, at its present offset from the hand. If another hand holds it, it changes hands.
    /// Returns `false` if the node was not grabbed. If another player owns it, [signal grab_denied] is emitted.
    #[func(gd_self)]
    fn grab(this: Gd<Self>, hand: Gd<SyncedNode>) -> bool {
        grab::begin(&this, &hand, false).unwrap_or_else(|fault| {
            report::error(&this, &format!("grab: {fault}"));
            false
        })
    }

    /// Releases the node, and throws it. Does nothing if the node is not held.
    #[func(gd_self)]
    fn release(this: Gd<Self>) {
        grab::end(&this);
    }

    /// Returns `true` if a hand of this player holds the node.
    #[func]
    fn is_held(&self) -> bool {
        self.get_holder().is_some()
    }

    /// Returns the hand of this player that holds the node, or `null`.
    #[func]
    fn get_holder(&self) -> Option<Gd<SyncedNode>> {
        let this = self.to_gd();
        with_state(|state| {
            let holder = state.grabs.holder(&this);
            holder.filter(|hand| hand.is_instance_valid()).cloned()
        })
    }

    /// Returns `true` if nobody holds or moves the node as far as is known here, so that a grab is likely to be confirmed.
    #[func]
    fn can_grab(&self) -> bool {
        let is_free = self.parts().is_ok_and(|(_, synced)| grab::is_free(&synced));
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
                with_state(|state| state.grabs.entered(this));
            }
            NodeNotification::EXIT_TREE => {
                let this = self.to_gd();
                with_state(|state| state.grabs.left(&this));
            }
            _ => {}
        }
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        self.warnings().iter().map(GString::from).collect()
    }
}
