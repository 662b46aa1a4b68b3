//! Puts into a snap zone what the session says.

use godot::{classes::Node3D, prelude::*};

use super::SyncedSnapZone;
use crate::{classes::context, features::xr_tools};

impl SyncedSnapZone {
    pub(super) fn seat(&mut self, snapped: Option<Gd<Node3D>>) {
        let zone = self.base().get_parent();
        // Scripts may ask for the property meanwhile.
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
