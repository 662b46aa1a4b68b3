//! Wakes the bodies that lie on a thing which a hand moves away.
//!
//! A held body is static by default, and no engine wakes anything when it moves one. Making it
//! kinematic would delay its collider by a step.

use godot::{
    classes::{ClassDb, PhysicsBody3D, PhysicsServer3D, RigidBody3D},
    prelude::*,
};
use synced_physics::PENETRATION_M;
use synced_protocol::time::Micros;

/// A thing that touches no loose body is checked at this interval. None falls asleep that quickly.
const INTERVAL: Micros = Micros::from_millis(250);
/// The most colliders that one shape finds. The engine wakes further ones as these fall.
const TOUCHED_MAX: i64 = 64;

/// The search for the sleeping bodies around one held thing.
#[derive(Debug, Default)]
pub(crate) struct Sleepers {
    /// The global transform that the thing has left since the last tick.
    left: Option<Transform3D>,
    /// The local time of the next search.
    due_at: Micros,
}

impl Sleepers {
    /// Records that the thing is about to leave a global transform.
    pub(crate) fn leave(&mut self, transform: Transform3D) {
        self.left.get_or_insert(transform);
    }

    /// Runs in a physics tick at the local time `now`, because only a tick may query the space.
    pub(crate) fn wake(&mut self, thing: &Gd<Node3D>, now: Micros) {
        if let Some(left) = self.left.take().filter(|_| now >= self.due_at)
            && thing.is_instance_valid()
            && thing.is_inside_tree()
            && let Ok(body) = thing.clone().try_cast()
            && wake_around(&body, left) != Some(true)
        {
            self.due_at = now + INTERVAL;
        }
    }
}

/// Returns whether any loose body touches the shapes of `body` at a global transform.
fn wake_around(body: &Gd<PhysicsBody3D>, transform: Transform3D) -> Option<bool> {
    let (mut server, rid) = (PhysicsServer3D::singleton(), body.get_rid());
    let space = Some(server.body_get_space(rid)).filter(Rid::is_valid)?;
    let space = server.call("space_get_direct_state", vslice![space]);
    let mut space: Gd<Object> = space.try_to().ok()?;
    let query = ClassDb::singleton().instantiate("PhysicsShapeQueryParameters3D");
    let mut query: Gd<RefCounted> = query.try_to().ok()?;
    query.set("margin", &PENETRATION_M.to_variant());
    query.set("exclude", &Array::from(&[rid]).to_variant());
    let mut is_touched = false;
    for index in 0..server.body_get_shape_count(rid) {
        let place = transform * server.body_get_shape_transform(rid, index);
        query.set("shape_rid", &server.body_get_shape(rid, index).to_variant());
        query.set("transform", &place.to_variant());
        let found = space.call("intersect_shape", vslice![query, TOUCHED_MAX]);
        for hit in found.try_to::<Array<VarDictionary>>().ok()?.iter_shared() {
            if let Ok(mut other) = hit.get("collider")?.try_to::<Gd<RigidBody3D>>()
                && !other.is_freeze_enabled()
            {
                is_touched = true;
                if other.is_sleeping() {
                    other.set_sleeping(false);
                }
            }
        }
    }
    Some(is_touched)
}
