//! Sweeps a fast body through the engine's last step, and computes its bounce.
//!
//! An engine does not sweep a turning bat, so it misses such a collision, or finds it too deep. The
//! contact that a game claims and the bounce that it shows both come from this one sweep.

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim, ContactKind, Sighting},
    id::PlayerId,
    input::Pose,
    value::BodyState,
    whereabouts::Round,
};

use super::{
    Arbiter, detection,
    shape::{Sweep, between},
    track::Track,
};
use crate::{
    engine::{ObjectId, Response, Velocities},
    thresholds::{IMPACT_M_S, SWEPT_M_S},
};

/// The first collision of a free body in a step.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Collision {
    pub(crate) other: ObjectId,
    /// The share of the step before the collision.
    pub(crate) share: f32,
    /// The poses of the body and of the other collider at that moment.
    pub(crate) poses: [Pose; 2],
    pub(crate) position: Vec3,
    /// The direction from the body into the surface, and the surface's velocity in m/s.
    pub(crate) normal: Vec3,
    pub(crate) surface_velocity: Vec3,
    pub(crate) sticks: bool,
}

impl Collision {
    /// Returns the velocities after the impulses of restitution and of Coulomb friction.
    pub(crate) fn bounce(&self, mut velocities: Velocities, response: &Response) -> Velocities {
        let arm = self.position - self.poses[0].position - response.center;
        let relative =
            |own: Velocities| own.linear + own.angular.cross(arm) - self.surface_velocity;
        let spin = |impulse: Vec3| response.inverse_inertia * arm.cross(impulse);
        let mass_along =
            |axis: Vec3| (response.inverse_mass + spin(axis).cross(arm).dot(axis)).recip();
        let push = |own: Velocities, impulse: Vec3| Velocities {
            linear: own.linear - impulse * response.inverse_mass,
            angular: own.angular - spin(impulse),
        };
        let closing_m_s = relative(velocities).dot(self.normal).max(0.0);
        let pressure = (1.0 + response.restitution) * closing_m_s * mass_along(self.normal);
        velocities = push(velocities, self.normal * pressure);
        let (tangent, sliding_m_s) = relative(velocities)
            .reject_from_normalized(self.normal)
            .normalize_and_length();
        let grip = (sliding_m_s * mass_along(tangent)).min(response.friction * pressure);
        push(velocities, tangent * grip)
    }
}

impl Arbiter {
    /// Returns the first fast collision of a body that began the last step in the state `before`.
    /// `is_solid` tells whether the body collides with a collider that its mask includes.
    pub(crate) fn sweep_body(
        &mut self,
        body: ObjectId,
        before: &BodyState,
        step_s: f32,
        me: PlayerId,
        is_solid: impl Fn(ObjectId) -> bool,
    ) -> Option<Collision> {
        let striker = self
            .tracks
            .get(body)
            .filter(|track| track.observed_at() == self.now)?;
        self.detection.add_swept(body);
        let Velocities { linear, angular } = before.into();
        let from = Pose {
            position: before.position.into(),
            orientation: glam::Quat::from_array(before.rotation),
        };
        let own = Sweep {
            shape: &striker.spec.shape,
            from,
            to: Pose {
                position: from.position + linear * step_s,
                orientation: glam::Quat::from_scaled_axis(angular * step_s) * from.orientation,
            },
        };
        let targets = self.tracks.present(self.now).filter(|target| {
            // A serve is no contact between players, but needs the bounce too.
            let is_bat = target.latest().kind == ColliderKind::Held
                && target.spec.favors.is_some()
                && striker.spec.stick_mask == 0;
            detection::is_decided_here(striker, target, me)
                && (is_bat || detection::strikes(striker, target, Track::latest))
                && own.is_near(target.sweep())
        });
        let collisions = targets.filter_map(|target| {
            let other = target.sweep();
            // The engine already knows a contact that lasts from an earlier step.
            let share = own.first_touch(other).filter(|share| *share > 0.0)?;
            let poses = [own, other].map(|sweep| between(sweep.from, sweep.to, share));
            let gap = own.shape.gap(poses[0], other.shape, poses[1]);
            let point = poses[1].orientation.inverse() * (gap.position - poses[1].position);
            let surface_velocity = poses[1].orientation * target.step_of(point) / step_s;
            let relative = linear - surface_velocity;
            let is_fast = relative.length() >= SWEPT_M_S && relative.dot(gap.normal) > IMPACT_M_S;
            (is_fast && is_solid(target.spec.object)).then(|| Collision {
                other: target.spec.object,
                share,
                poses,
                position: gap.position,
                normal: gap.normal,
                surface_velocity,
                sticks: striker.sticks_in(target, relative.length()),
            })
        });
        collisions.min_by(|one, other| one.share.total_cmp(&other.share))
    }

    /// Whether a collider is a part of a player, or something that a player holds.
    pub(crate) fn is_on_player(&self, object: ObjectId) -> bool {
        let state = self.tracks.get(object).map(Track::latest);
        state.is_some_and(|state| {
            state.kind != ColliderKind::Free && state.player != PlayerId::SERVER
        })
    }

    /// The bits of the layers in which a body sticks.
    pub(crate) fn stick_mask(&self, body: ObjectId) -> u32 {
        self.tracks
            .get(body)
            .map_or(0, |track| track.spec.stick_mask)
    }

    /// Records a collision that has taken effect, so that the next [`Self::run`] claims it.
    pub(crate) fn add_collision(&mut self, body: ObjectId, collision: &Collision) {
        let [Some(striker), Some(target)] =
            [body, collision.other].map(|object| self.tracks.get(object))
        else {
            return;
        };
        if !detection::strikes(striker, target, Track::latest) {
            return;
        }
        let [own, other] = collision.poses.map(Into::into);
        self.detection.add_claim(
            [body, collision.other],
            ContactClaim {
                kind: ContactKind::Hit,
                striker: Sighting {
                    pose: own,
                    ..striker.sighting(1.0)
                },
                target: Sighting {
                    pose: other,
                    ..target.sighting(collision.share)
                },
                position: collision.position.into(),
                sticks: collision.sticks,
                round: Round::default(),
            },
        );
    }
}

#[cfg(test)]
mod tests {
    use glam::Mat3;

    use super::*;

    #[test]
    fn a_ball_leaves_a_rough_bat_with_the_speed_of_both_and_rolling() {
        const RADIUS_M: f32 = 0.04;
        let collision = Collision {
            other: ObjectId(1),
            share: 0.5,
            poses: [Pose::default(); 2],
            position: Vec3::X * RADIUS_M,
            normal: Vec3::X,
            surface_velocity: Vec3::NEG_X * 18.0,
            sticks: false,
        };
        let response = Response {
            inverse_mass: 1.0,
            inverse_inertia: Mat3::IDENTITY * 2.5 / (RADIUS_M * RADIUS_M),
            center: Vec3::ZERO,
            restitution: 0.5,
            friction: 1.0,
        };
        let pitch = Velocities {
            linear: Vec3::new(30.0, 7.0, 0.0),
            angular: Vec3::ZERO,
        };
        let after = collision.bounce(pitch, &response);
        // A solid sphere keeps five sevenths of its sliding speed.
        assert!(
            after.linear.abs_diff_eq(Vec3::new(-42.0, 5.0, 0.0), 1e-3),
            "{after:?}"
        );
        assert!(
            after
                .angular
                .abs_diff_eq(Vec3::NEG_Z * 5.0 / RADIUS_M, 1e-2),
            "{after:?}"
        );
    }
}
