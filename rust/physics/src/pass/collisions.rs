//! Completes the engine's last step for the bodies that confirm their contacts.

use glam::{Quat, Vec3};
use synced_protocol::{id::NodeId, input::Pose, time::Micros, value::BodyState};

use super::{PhysicsPass, SweptCollision, parties};
use crate::{
    arbitration::Collision,
    contacts::Party,
    correction::BodyOffset,
    engine::{EngineBody, Obstruction, Velocities, speed},
    scene::Scene,
    thresholds::{BOUNCE_ERROR_SHARE, HARD_IMPACT_M_S, SWEPT_M_S},
};

impl PhysicsPass {
    /// Sweeps the last step, in which the engine has `simulated` some time. Sets the velocities of
    /// the bodies that must bounce or stop, and returns them.
    pub fn collide(&mut self, scene: &mut impl Scene, simulated: Micros) -> &[SweptCollision] {
        self.collisions.clear();
        for &id in self
            .ids
            .iter()
            .filter(|id| simulated > Micros::ZERO && self.onsets.contains_key(id))
        {
            self.collisions.extend(collide(scene, id, simulated));
        }
        &self.collisions
    }
}

fn collide(scene: &mut impl Scene, node: NodeId, length: Micros) -> Option<SweptCollision> {
    let shared = scene.body(node)?;
    let [before, after] = shared.body.last_step(shared.engine, length)?;
    let (body, step_s) = (shared.engine.id(), length.as_secs_f64() as f32);
    let collision = find(scene, node, &before, step_s)?;
    let other_pose = scene.pose_of(collision.other).unwrap_or(collision.poses[1]);
    let shared = scene.body(node)?;
    let mut is_missed = true;
    shared
        .engine
        .colliders(&mut |other| is_missed &= other != collision.other);
    let velocity = Vec3::from(after.linear_velocity);
    let state = if collision.sticks {
        let [own, other] = collision.poses;
        state_at(other_pose * other.inverse() * own, Velocities::default())
    } else if is_missed && velocity.distance(before.linear_velocity.into()) > HARD_IMPACT_M_S {
        // Something else has turned the body, so the swept way is not the one that it took.
        return None;
    } else {
        bounce(&collision, &before, step_s, shared.engine)?
    };
    let is_kept = !(is_missed || collision.sticks)
        && velocity.distance(state.linear_velocity.into()) < BOUNCE_ERROR_SHARE * speed(&state);
    if !is_kept {
        shared
            .body
            .collide(collision.other, &state, length, shared.engine);
    }
    if !collision.sticks && collision.surface_velocity.length() >= SWEPT_M_S {
        shared.body.leave_bat(collision.other, shared.engine);
    }
    scene.arbiter().add_collision(body, &collision);
    (!is_kept).then(|| SweptCollision {
        node,
        other: collision.other,
        offset: BodyOffset::between(&after, &state),
        is_missed,
        position: collision.position,
        sticks: collision.sticks,
    })
}

/// Returns the first collision with a player's collider, or with one in which the body sticks.
fn find(
    scene: &mut impl Scene,
    node: NodeId,
    before: &BodyState,
    step_s: f32,
) -> Option<Collision> {
    let (me, mut arbiter) = (scene.me(), std::mem::take(scene.arbiter()));
    let way = Vec3::from(before.linear_velocity) * step_s;
    let found = scene.body(node).map(|shared| {
        let (engine, body) = (&*shared.engine, shared.engine.id());
        let swept = arbiter.sweep_body(body, before, step_s, me, |other| {
            engine.response(other).is_some()
        });
        let mask = arbiter.stick_mask(body);
        let is_cast = swept.is_none() && mask != 0 && speed(before) >= SWEPT_M_S;
        let wall = is_cast.then(|| engine.cast(before, way)).flatten();
        let sticks =
            |wall: &Obstruction| wall.layer & mask != 0 && !arbiter.is_on_player(wall.object);
        (swept, wall.filter(sticks))
    });
    *scene.arbiter() = arbiter;
    let (swept, wall) = found?;
    swept.or_else(|| {
        // An arrow must leave its own bow.
        let wall =
            wall.filter(|wall| parties::party_of(scene.collider(wall.object), scene) != Party::Me)?;
        let own = Pose {
            position: Vec3::from(before.position) + way * wall.share,
            orientation: Quat::from_array(before.rotation),
        };
        Some(Collision {
            other: wall.object,
            share: wall.share,
            poses: [own, scene.pose_of(wall.object)?],
            position: wall.position,
            normal: way.normalize(),
            surface_velocity: Vec3::ZERO,
            sticks: true,
        })
    })
}

/// Returns the state at the end of the step.
fn bounce(
    collision: &Collision,
    before: &BodyState,
    step_s: f32,
    engine: &dyn EngineBody,
) -> Option<BodyState> {
    let velocities = collision.bounce(before.into(), &engine.response(collision.other)?);
    let mut pose = collision.poses[0];
    let end = pose.position + velocities.linear * step_s * (1.0 - collision.share);
    let is_blocked = engine
        .cast(&state_at(pose, velocities), end - pose.position)
        .is_some_and(|wall| wall.object != collision.other);
    if !is_blocked {
        pose.position = end;
    }
    Some(state_at(pose, velocities)).filter(BodyState::is_plausible)
}

fn state_at(pose: Pose, velocities: Velocities) -> BodyState {
    velocities.applied_to(BodyState {
        position: pose.position.into(),
        rotation: pose.orientation.normalize().to_array(),
        ..BodyState::default()
    })
}
