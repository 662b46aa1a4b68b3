//! Casts an instant shot against what this player sees.

use godot::{classes::Engine, prelude::*};
use synced_client::rounds::Standing;
use synced_physics::{Arbiter, ColliderSpec, Scene, Shot};
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, Sighting},
    id::NodeId,
    mutation::ParentRef,
};
use synced_transport::clock;

use super::{
    colliders::{self, Colliders},
    signals,
    state::ContactState,
};
use crate::{
    engine::{
        driven_body::object_id,
        hierarchy::self_and_ancestors,
        math,
        shapes::{self, Ray},
        space,
    },
    features::physics::scene::PhysicsScene,
    scene::report,
    state::{SessionHandle, SessionState, Shared},
};

/// Returns the predicted contact, which is empty for a miss. Runs scripts.
///
/// # Errors
/// Returns a message if this player cannot shoot with the node or the ray.
pub(crate) fn shoot(
    session: &SessionHandle,
    colliders: &Shared<Colliders>,
    id: NodeId,
    ray: &Gd<Node3D>,
) -> Result<VarDictionary, &'static str> {
    session.ensure();
    let claim = session.with(|state| {
        aim(state, id, ray).map(|aimed| cast(state, &colliders.borrow(), ray, aimed?))
    })?;
    Ok(claim.map_or_else(VarDictionary::new, |claim| {
        let contact = session.with(|state| signals::describe(state, &claim, claim.sides()));
        signals::forecast(
            session,
            &session.with(|state| state.features.arbiter().take_news()),
        );
        contact
    }))
}

/// Warns of this player's hits that did not count. A referee announces only those that do.
pub(super) fn report_unconfirmed(session: &SessionHandle) {
    while let Some(name) = session.with(|state| state.features.arbiter().poll_unconfirmed_shot()) {
        if let Some(ray) = session.with(|state| signals::find(state, &name)) {
            report::warning(
                &ray,
                "shoot: a predicted hit was not confirmed. The ray and its target must have the \
                 same pose in every game: aim with the whole weapon, or add the ray's transform \
                 to the live properties. A wall in the referee's game may be in the way. A hit \
                 can also be lost on a slow connection, or beyond 48 hits per second",
            );
        }
    }
}

/// Returns `None` if the shooter may have lost the node with its round, which is no script's fault.
fn aim(
    state: &SessionState,
    id: NodeId,
    ray: &Gd<Node3D>,
) -> Result<Option<Sighting>, &'static str> {
    let node = state
        .scene
        .alive(id)
        .filter(|node| node.config().confirms_contacts)
        .ok_or("enable confirm_contacts before the node enters the tree")?;
    let is_own = |ray: &Gd<Node>| {
        ray.is_class("RayCast3D")
            && self_and_ancestors(ray).find_map(|above| state.directory.id_of(above.instance_id()))
                == Some(id)
    };
    let collider = ray
        .is_instance_valid()
        .then(|| ray.clone().upcast())
        .filter(is_own)
        .and_then(|ray| colliders::name_of(id, node.root(), &ray))
        .ok_or(
            "the ray must be a named RayCast3D below this node's root, and below no other \
             synced node",
        )?;
    let player = state.connection.me();
    if colliders::classify(state, id).is_none_or(|(_, mover)| mover != player) {
        let restarted = state.levels.destination().ends.level;
        return match state.levels.rounds().standing(restarted) {
            Some(Standing::Outdated) => Ok(None),
            _ => Err(
                "this player neither holds nor owns the node. Shoot only in the game of the \
                 player who does",
            ),
        };
    }
    Ok(Some(Sighting {
        collider,
        kind: ColliderKind::Ray,
        player,
        cause: player,
        at: state.clock.session_time(clock::now()),
        pose: space::root::shared_pose(ray).into(),
    }))
}

fn cast(
    state: &mut SessionState,
    colliders: &Colliders,
    ray: &Gd<Node3D>,
    aimed: Sighting,
) -> Option<ContactClaim> {
    let (scene, end) = (&mut PhysicsScene::new(state), shapes::ray_end(ray));
    let is_scenery = |node: &Gd<Node>| {
        colliders.get(object_id(node)).is_none()
            && !node.is_ancestor_of(ray)
            && !self_and_ancestors(node).any(|above| above.is_class("XROrigin3D"))
    };
    let wall = shapes::cast(Ray::Node(ray), ray.get_global_position(), end, is_scenery);
    let shot = Shot {
        ray: aimed,
        mask: shapes::read(ray, "collision_mask"),
        end: space::root::pose()
            .spatial
            .inverse()
            .point(math::vec3(wall.as_ref().map_or(end, |(_, point)| *point))),
        scenery: wall.map(|(node, _)| {
            scene
                .path_of(object_id(&node))
                .unwrap_or_else(|| ParentRef::at(NodeId::ROOT))
        }),
    };
    let [hits_areas, hits_bodies]: [bool; 2] =
        ["collide_with_areas", "collide_with_bodies"].map(|filter| shapes::read(ray, filter));
    // In a tick, other players are at their measured poses, which no frame has shown.
    let is_in_tick = Engine::singleton().is_in_physics_frame();
    Arbiter::shoot(scene, shot, |spec: &ColliderSpec| {
        let collider = colliders.get(spec.object).filter(|_| {
            if spec.is_area {
                hits_areas
            } else {
                hits_bodies
            }
        })?;
        let is_predicted = is_in_tick && collider.state?.kind != ColliderKind::Free;
        collider
            .drawn
            .filter(|_| is_predicted)
            .or_else(|| collider.pose())
    })
}
