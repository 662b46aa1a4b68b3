//! Converts between snap zones and the holders of attachments.

use godot::{
    classes::{CollisionObject3D, Engine, PhysicsServer3D, object::ConnectFlags},
    prelude::*,
};
use synced_physics::Mover;
use synced_protocol::attachment::{Coupling, HolderKind};

use super::script;
use crate::{
    engine::math,
    features::holding::{
        attach::Target,
        attachments::{holders, mounted::Holder},
    },
    state::SessionState,
};

/// An area reports that a body has left it within this many physics ticks.
const AREA_DELAY_TICKS: u64 = 3;

/// A pickable that the session has taken from a zone. A zone with the snap mode `RANGE` would take
/// it back before its area reports the exit, and that would count as an act of this player.
#[derive(Debug)]
pub(super) struct Withheld {
    zone: Gd<Node3D>,
    /// The zone's list of the pickables in its area.
    nearby: VarArray,
    pickable: Gd<Node3D>,
    until_tick: u64,
}

impl Withheld {
    /// Takes a pickable off a zone's list. Returns `None` if the zone does not take it by itself.
    pub(super) fn new(zone: Gd<Node3D>, pickable: &Gd<Node3D>) -> Option<Self> {
        if !(is_zone(&zone) && script::get(&zone, "snap_mode").booleanize()) {
            return None;
        }
        let mut nearby: VarArray = script::get(&zone, "_object_in_grab_area").try_to().ok()?;
        nearby.erase(&pickable.to_variant());
        Some(Self {
            zone,
            nearby,
            pickable: pickable.clone(),
            until_tick: Engine::singleton().get_physics_frames() + AREA_DELAY_TICKS,
        })
    }

    /// Returns `false` once the pickable has left the area, or is known to belong into it. The zone
    /// lists it again in the latter case.
    pub(super) fn goes_on(&mut self, state: &SessionState) -> bool {
        if !(self.zone.is_instance_valid() && self.pickable.is_instance_valid()) {
            return false;
        }
        let (pickable, tick) = (
            self.pickable.to_variant(),
            Engine::singleton().get_physics_frames(),
        );
        let id = state.directory.id_of(self.pickable.instance_id());
        // This game's copy may still be on its way to where another player has the pickable.
        let is_in_place = id.and_then(|id| state.scene.get(id)).is_none_or(|node| {
            node.mover(state.connection.me())
                .is_none_or(|mover| mover == Mover::Me)
                || node.body().is_none_or(|body| body.logic().is_placed())
        });
        if !is_in_place {
            self.until_tick = tick + AREA_DELAY_TICKS;
        }
        let is_inside = self
            .zone
            .call("overlaps_body", vslice![pickable])
            .booleanize();
        let goes_on = is_inside && tick < self.until_tick;
        self.nearby.erase(&pickable);
        if is_inside && !goes_on {
            self.nearby.push(&pickable);
        }
        goes_on
    }
}

pub(super) fn is_zone(holder: &Gd<Node3D>) -> bool {
    holder.is_instance_valid() && holder.has_method("has_snapped_object")
}

/// Returns the global transform that a pickable has once it has reached its holder.
pub(super) fn destination(pickable: &Gd<Node3D>, holder: &Gd<Node3D>) -> Transform3D {
    let grip = || {
        let driver: Gd<Node> = script::get(pickable, "_grab_driver").try_to().ok()?;
        let grab: Gd<RefCounted> = script::get(&driver, "primary").try_to().ok()?;
        script::get(&grab, "transform").try_to::<Transform3D>().ok()
    };
    holder.get_global_transform() * grip().unwrap_or_default().affine_inverse()
}

/// Returns the attachment of a pickable in a zone. A snap path creates a zone for each pickable,
/// in one game only, so the path is the holder then.
pub(super) fn target(pickable: &Gd<Node3D>, zone: &Gd<Node3D>) -> Target {
    let (holder, kind) = path_of(zone).map_or_else(
        || (zone.clone(), HolderKind::Socket),
        |path| (path, HolderKind::Rack),
    );
    let offset = holders::pose(&holder).inverse() * math::pose(destination(pickable, zone));
    Target {
        holder,
        kind,
        offset,
        coupling: Coupling::Rigid,
    }
}

/// Returns the `Path3D` of the snap path that has created a zone.
pub(super) fn path_of(zone: &Gd<Node3D>) -> Option<Gd<Node3D>> {
    zone.get_parent()?.try_cast().ok().filter(holders::is_rack)
}

/// Does what a snap path does for a dropped pickable, except for choosing the position.
pub(super) fn add_to_path(holder: &Holder, pickable: &Gd<Node3D>) -> Option<Gd<Node3D>> {
    let mut path = holder.frame()?.clone();
    let mut zone: Gd<CollisionObject3D> = script::call(&path.get_parent()?, "_make_temp_zone", &[])
        .try_to()
        .ok()?;
    zone.set_position(
        Vector3::from_array(holder.mount.offset.position) / path.get_global_basis().get_scale(),
    );
    let free = zone.callable("queue_free");
    zone.connect_flags("has_dropped", &free, ConnectFlags::ONE_SHOT);
    for child in pickable
        .get_children()
        .iter_shared()
        .filter(|child| child.is_class("CollisionShape3D"))
    {
        if let Ok(shape) = child.get("shape").try_to::<Gd<Resource>>() {
            PhysicsServer3D::singleton().call(
                "area_add_shape",
                vslice![zone.get_rid(), shape.get_rid(), child.get("transform")],
            );
        }
    }
    path.add_child(&zone);
    Some(zone.upcast())
}

/// Stops the snap sound for a pickable that was in the zone before this player came.
pub(super) fn silence(zone: &Gd<Node3D>) -> Option<Variant> {
    let sound = zone
        .is_instance_valid()
        .then(|| zone.get_node_or_null("AudioStreamPlayer3D"))??;
    Some(script::call(&sound, "stop", &[]))
}

/// Calls `drop` while no zone listens to the pickable, so that none takes it.
pub(super) fn unheard(pickable: &Gd<Node3D>, drop: impl FnOnce()) {
    let connections = pickable.get_signal_connection_list("dropped");
    let callables = connections
        .iter_shared()
        .filter_map(|connection| connection.get("callable")?.try_to::<Callable>().ok());
    let zones: Vec<_> = callables
        .filter(|callable| {
            callable
                .method_name()
                .is_some_and(|name| name == "_on_target_dropped")
        })
        .collect();
    let mut pickable = pickable.clone();
    zones
        .iter()
        .for_each(|zone| pickable.disconnect("dropped", zone));
    drop();
    for zone in zones.iter().filter(|zone| zone.is_valid()) {
        if pickable.is_instance_valid() && !pickable.is_connected("dropped", zone) {
            pickable.connect_flags("dropped", zone, ConnectFlags::DEFERRED);
        }
    }
}
