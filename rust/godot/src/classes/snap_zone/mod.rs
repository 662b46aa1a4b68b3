//! Synchronizes the content of an XR Tools snap zone.

mod methods;

use godot::{classes::Node3D, prelude::*};

/// A child of an `XRToolsSnapZone` that exposes the zone's pickable as a synced property.
#[derive(GodotClass)]
#[class(internal, init, base = Node)]
pub(crate) struct SyncedSnapZone {
    #[var(get = get_snapped, set = set_snapped)]
    snapped: Option<Gd<Node3D>>,
    base: Base<Node>,
}

#[godot_api]
impl SyncedSnapZone {
    #[func]
    fn get_snapped(&self) -> Option<Gd<Node3D>> {
        let snapped = self.snapped.as_ref();
        snapped
            .filter(|snapped| snapped.is_instance_valid())
            .cloned()
    }

    /// Applies the zone's content as received from the session.
    #[func]
    fn set_snapped(&mut self, snapped: Option<Gd<Node3D>>) {
        self.snapped.clone_from(&snapped);
        self.seat(snapped);
    }

    /// Stores the zone's local content, which change detection then proposes.
    pub(crate) fn announce(&mut self, snapped: Option<Gd<Node3D>>) {
        self.snapped = snapped;
    }

    /// Whether the synced property refers to `pickable`.
    pub(crate) fn holds(&self, pickable: &Gd<Node3D>) -> bool {
        let snapped = self.snapped.as_ref();
        snapped.is_some_and(|snapped| {
            snapped.instance_id_unchecked() == pickable.instance_id_unchecked()
        })
    }
}
