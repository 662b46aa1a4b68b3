//! Reads the shapes of colliders, and casts rays. The bindings lack these classes.

use std::f32::consts::TAU;

use glam::Vec3;
use godot::{
    classes::{ClassDb, CollisionObject3D},
    meta::AsArg,
    prelude::*,
};
use synced_physics::{Convex, Shape};

use super::{
    hierarchy,
    math::{self, vec3},
};

/// A prism with this many sides is within 2 % of its cylinder's radius.
const CYLINDER_SIDES: u8 = 16;
/// A ray passes through at most this many colliders that it ignores.
const IGNORED_MAX: usize = 32;

/// Returns the convex shapes of some of a collider's shape owners, at its global scale, if any.
pub(crate) fn of(
    collider: &Gd<CollisionObject3D>,
    owners: impl Iterator<Item = u32>,
) -> Option<Shape> {
    let global = collider.get_global_transform();
    let (scaling, mut parts) = (
        math::unscaled(global).basis.transposed() * global.basis,
        Vec::new(),
    );
    for owner in owners {
        let transform =
            Transform3D::new(scaling, Vector3::ZERO) * collider.shape_owner_get_transform(owner);
        for index in 0..collider.shape_owner_get_shape_count(owner) {
            let shape = collider
                .clone()
                .call("shape_owner_get_shape", vslice![owner, index])
                .try_to();
            if let Some(mut part) = shape.ok().as_ref().and_then(convex) {
                part.corners
                    .iter_mut()
                    .for_each(|corner| *corner = vec3(transform * math::vector3(*corner)));
                part.radius_m *= transform.basis.col_a().length();
                parts.push(part);
            }
        }
    }
    (!parts.is_empty()).then(|| Shape::new(parts))
}

fn convex(shape: &Gd<Resource>) -> Option<Convex> {
    let (radius_m, up) = (
        read::<f32>(shape, "radius"),
        read::<f32>(shape, "height") / 2.0,
    );
    let hull = |corners| Convex {
        corners,
        radius_m: 0.0,
    };
    let part = match shape.get_class().to_string().as_str() {
        "SphereShape3D" => Convex::sphere(radius_m),
        "BoxShape3D" => Convex::cuboid(vec3(read(shape, "size"))),
        "CapsuleShape3D" => Convex {
            corners: vec![Vec3::Y * (up - radius_m), Vec3::Y * (radius_m - up)],
            radius_m,
        },
        "CylinderShape3D" => hull(
            (0..CYLINDER_SIDES)
                .flat_map(|side| {
                    let (sin, cos) = (TAU * f32::from(side) / f32::from(CYLINDER_SIDES)).sin_cos();
                    [up, -up].map(|y| Vec3::new(radius_m * cos, y, radius_m * sin))
                })
                .collect(),
        ),
        "ConvexPolygonShape3D" => hull(
            read::<PackedVector3Array>(shape, "points")
                .as_slice()
                .iter()
                .copied()
                .map(vec3)
                .collect(),
        ),
        _ => return None,
    };
    (!part.corners.is_empty()).then_some(part)
}

/// Reads a property of an engine class, which runs no script.
pub(crate) fn read<T: FromGodot + Default>(
    object: &Gd<impl Inherits<Object>>,
    property: impl AsArg<StringName>,
) -> T {
    ClassDb::singleton()
        .class_get_property(&object.clone().upcast::<Object>(), property)
        .try_to()
        .unwrap_or_default()
}

/// The global end of a `RayCast3D`.
pub(crate) fn ray_end(ray: &Gd<Node3D>) -> Vector3 {
    ray.to_global(read(ray, "target_position"))
}

/// Where a cast takes its world and its filters from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Ray<'a> {
    /// A `RayCast3D`.
    Node(&'a Gd<Node3D>),
    /// The collision mask of a freed one, in the main viewport's world.
    Freed(u32),
}

/// Casts a ray between two global points, with the filters of a `RayCast3D`. Returns the first
/// collider that `stops` it, and the point on that.
pub(crate) fn cast(
    ray: Ray<'_>,
    from: Vector3,
    to: Vector3,
    stops: impl Fn(&Gd<Node>) -> bool,
) -> Option<(Gd<Node>, Vector3)> {
    let viewer = match ray {
        Ray::Node(ray) => ray.to_variant(),
        Ray::Freed(_) => hierarchy::tree_root()?.to_variant(),
    };
    let space = viewer
        .call("get_world_3d", &[])
        .call("get_direct_space_state", &[]);
    let mut space: Gd<Object> = space.try_to().ok()?;
    let mut query: Gd<RefCounted> = ClassDb::singleton()
        .instantiate("PhysicsRayQueryParameters3D")
        .try_to()
        .ok()?;
    query.set("from", &from.to_variant());
    query.set("to", &to.to_variant());
    match ray {
        Ray::Node(ray) => {
            for filter in [
                "collision_mask",
                "collide_with_areas",
                "collide_with_bodies",
                "hit_back_faces",
                "hit_from_inside",
            ] {
                query.set(filter, &read(ray, filter));
            }
        }
        Ray::Freed(mask) => query.set("collision_mask", &mask.to_variant()),
    }
    let mut ignored = Array::<Rid>::new();
    while ignored.len() < IGNORED_MAX {
        query.set("exclude", &ignored.to_variant());
        let hit: VarDictionary = space.call("intersect_ray", vslice![query]).try_to().ok()?;
        match hit.get("collider")?.try_to().ok().filter(&stops) {
            Some(collider) => return Some((collider, hit.get("position")?.try_to().ok()?)),
            None => ignored.push(hit.get("rid")?.try_to::<Rid>().ok()?),
        }
    }
    None
}
