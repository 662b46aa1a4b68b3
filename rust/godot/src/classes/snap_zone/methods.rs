//! Applies the session's state to a snap zone.

use godot::{classes::Node3D, prelude::*};

use super::SyncedSnapZone;
use crate::{classes::context, features::xr_tools};

impl SyncedSnapZone {
    pub(super) fn seat(&mut self, snapped: Option<Gd<Node3D>>) {
        let zone = self.base().get_parent();
        // Allows scripts to read the property during the call.
        let _this = self.base_mut();
        if let Some(zone) = zone {
            xr_tools::seat(
                &context::session(),
                &context::features().xr_tools,
                &zone,
                snapped,
            );
        }
    }
}
