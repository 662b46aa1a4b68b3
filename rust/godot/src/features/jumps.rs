//! Collects each frame's jumps of this player: teleports, snap turns and recentering. The passes
//! for trackers and held nodes declare them to other players.

use godot::{
    classes::{Node, Node3D, XrOrigin3D, XrServer},
    prelude::*,
};
use synced_protocol::{curve::rotation::angle_between, input::Pose, time::Micros};

use crate::{
    engine::{hierarchy::self_and_ancestors, math, space::root, viewpoint},
    state::SessionState,
    tracker::openxr,
};

/// The smallest steps of an `XROrigin3D` that are a teleport or a snap turn, in meters and radians.
const ORIGIN_STEPS_MIN: [f32; 2] = [0.25, 9.0_f32.to_radians()];
/// The same in a frame in which the world root has moved. Aligning it to the real room moves the
/// player in shared space, and even a small correction would add to a throw.
const SHIFT_STEPS_MIN: [f32; 2] = [0.005, 0.25_f32.to_radians()];
/// Such a step is also this many times faster than the recent ones, unlike that of a vehicle or of
/// a long frame.
const STEP_GROWTH_MIN: f32 = 3.0;
/// The recent speed shrinks by this factor per frame, which bridges frames without a physics tick.
const STEP_DECAY: f32 = 0.75;
/// A smaller relative change of the world scale is a step of an animation.
const SCALE_STEP_MIN: f64 = 0.1;

/// The jumps of the present frame.
#[derive(Debug, Default)]
pub(crate) struct Jumps {
    /// The nodes that were teleported since the last call of [`Self::collect`].
    declared: Vec<InstanceId>,
    teleported: Vec<InstanceId>,
    origin: Option<(InstanceId, OriginMotion)>,
    /// The reference frame and the world scale.
    space: Option<(Transform3D, f64)>,
    has_rig_jumped: bool,
    is_recentered: bool,
    was_recentered: bool,
    root: Option<OriginMotion>,
    has_root_jumped: bool,
}

impl Jumps {
    /// Declares that a node and its descendants were teleported.
    pub(crate) fn declare(&mut self, node: InstanceId) {
        self.declared.push(node);
    }

    /// Runs once per frame, after the game's scripts. `seen` is a visible hand of XR Tools.
    pub(crate) fn collect(&mut self, state: &SessionState, seen: Option<&Gd<Node3D>>) {
        self.teleported.clear();
        self.teleported.append(&mut self.declared);

        // A game without trackers may run in an engine that was built without XR.
        let has_trackers = seen.is_some() || state.scene.trackers().next().is_some();
        let server = has_trackers.then(XrServer::singleton);
        let space = server.map(|server| (server.get_reference_frame(), server.get_world_scale()));
        let spaces = std::mem::replace(&mut self.space, space).zip(space);
        let has_changed = spaces.is_some_and(|(before, after)| {
            before.0 != after.0 || (after.1 / before.1 - 1.0).abs() > SCALE_STEP_MIN
        });
        self.was_recentered = self.is_recentered;
        self.is_recentered = openxr::take_recentered() || has_changed;

        let part = seen
            .map(|seen| seen.clone().upcast())
            .or_else(|| part_of_rig(state));
        let now = state.clock.now();
        let is_shifted = self.follow_root(now);
        self.has_rig_jumped = self.follow_origin(now, part.as_ref(), is_shifted)
            || part.is_some_and(|part| self.is_teleported(&part));
    }

    /// Whether nothing has jumped, as in most frames.
    pub(crate) const fn is_empty(&self) -> bool {
        self.teleported.is_empty() && !self.has_rig_jumped && !self.is_recentered
    }

    /// Whether the player's `XROrigin3D` or camera has jumped.
    pub(crate) const fn has_rig_jumped(&self) -> bool {
        self.has_rig_jumped
    }

    /// Whether global coordinates have jumped, which other players do not see.
    pub(crate) const fn has_root_jumped(&self) -> bool {
        self.has_root_jumped
    }

    /// Whether the XR space has changed within the rig.
    pub(crate) const fn is_recentered(&self) -> bool {
        self.is_recentered
    }

    /// Whether it changed in the previous frame. Godot's XR nodes follow only with their next pose.
    pub(crate) const fn was_recentered(&self) -> bool {
        self.was_recentered
    }

    /// Whether a head or a hand of this player has jumped with the rig or with an ancestor.
    pub(crate) fn carries(&self, node: &Gd<Node>) -> bool {
        self.has_rig_jumped || self.is_teleported(node)
    }

    fn is_teleported(&self, node: &Gd<Node>) -> bool {
        !self.teleported.is_empty()
            && self_and_ancestors(node)
                .any(|ancestor| self.teleported.contains(&ancestor.instance_id()))
    }

    /// Returns whether the origin has jumped. Neither Godot nor XR Tools signals a snap turn.
    fn follow_origin(&mut self, now: Micros, part: Option<&Gd<Node>>, is_shifted: bool) -> bool {
        let known = self.origin.take();
        let (origin, steps_min) = match part.and_then(origin_of) {
            Some(origin) => (Some(origin.upcast::<Node3D>()), ORIGIN_STEPS_MIN),
            // A mouse turns a camera as suddenly as a snap turn would.
            None => (
                part.and_then(|part| part.clone().try_cast().ok()),
                [f32::INFINITY; 2],
            ),
        };
        let Some(origin) = origin else { return false };
        let shared = root::pose()
            .spatial
            .inverse()
            .transform(origin.get_global_transform());
        let (id, pose) = (origin.instance_id(), math::pose(shared));
        let known = known.filter(|(known, _)| *known == id);
        let (_, motion) = self
            .origin
            .insert(known.unwrap_or((id, OriginMotion::at(pose))));
        motion.jumps_to(
            now,
            pose,
            if is_shifted {
                SHIFT_STEPS_MIN
            } else {
                steps_min
            },
        )
    }

    /// Returns whether the world root has moved since the last frame.
    fn follow_root(&mut self, now: Micros) -> bool {
        let pose = math::pose(root::pose().spatial.transform(Transform3D::IDENTITY));
        let motion = self.root.get_or_insert(OriginMotion::at(pose));
        let has_moved = motion.pose != pose;
        self.has_root_jumped = motion.jumps_to(now, pose, SHIFT_STEPS_MIN);
        has_moved
    }
}

/// A node of this player's rig: the `XROrigin3D` above a tracked node, or else the head.
fn part_of_rig(state: &SessionState) -> Option<Gd<Node>> {
    let (_, node, _) = state.scene.trackers().find(|(_, node, tracker)| {
        tracker.is_capturing() && node.is_alive() && node.root().is_inside_tree()
    })?;
    match origin_of(node.root()) {
        Some(origin) => Some(origin.upcast()),
        None => Some(viewpoint::head(Some(node.root()))?.upcast()),
    }
}

fn origin_of(node: &Gd<Node>) -> Option<Gd<XrOrigin3D>> {
    self_and_ancestors(node).find_map(|ancestor| ancestor.try_cast().ok())
}

#[derive(Debug)]
struct OriginMotion {
    pose: Pose,
    at: Micros,
    /// In meters and radians per second.
    recent_speeds: [f32; 2],
}

impl OriginMotion {
    const fn at(pose: Pose) -> Self {
        Self {
            pose,
            at: Micros::ZERO,
            recent_speeds: [0.0; 2],
        }
    }

    fn jumps_to(&mut self, now: Micros, pose: Pose, steps_min: [f32; 2]) -> bool {
        let elapsed = now.since(std::mem::replace(&mut self.at, now));
        let seconds = elapsed.max(Micros::from_millis(1)).as_secs_f64() as f32;
        let before = std::mem::replace(&mut self.pose, pose);
        let steps = [
            before.position.distance(pose.position),
            angle_between(before.orientation, pose.orientation),
        ];
        let mut is_jump = false;
        for ((recent, step), min) in self.recent_speeds.iter_mut().zip(steps).zip(steps_min) {
            let limit = min.max(STEP_GROWTH_MIN * *recent * seconds);
            is_jump |= step > limit;
            // The limit keeps a far jump from hiding the next one.
            *recent = (step.min(limit) / seconds).max(STEP_DECAY * *recent);
        }
        is_jump
    }
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec3};

    use super::*;

    /// The frames with a jump, given each frame's distance in meters and heading in degrees.
    fn jumps(path: impl Fn(u16) -> (u16, u16)) -> Vec<u16> {
        let mut motion = OriginMotion::at(Pose::default());
        let frames = (0..40).filter(|frame| {
            let (meters, degrees) = path(*frame);
            motion.jumps_to(
                Micros::from_millis(10 * u64::from(*frame)),
                Pose {
                    position: Vec3::X * f32::from(meters),
                    orientation: Quat::from_rotation_y(f32::from(degrees).to_radians()),
                },
                ORIGIN_STEPS_MIN,
            )
        });
        frames.collect()
    }

    #[test]
    fn a_long_frame_during_a_smooth_turn_is_no_jump() {
        let mut motion = OriginMotion::at(Pose::default());
        for ms in [0, 11, 22, 33, 150, 161] {
            let pose = Pose {
                orientation: Quat::from_rotation_y(0.003 * ms as f32),
                ..Pose::default()
            };
            assert!(!motion.jumps_to(Micros::from_millis(ms), pose, ORIGIN_STEPS_MIN));
        }
    }

    #[test]
    fn sudden_steps_are_jumps_but_steady_motion_is_not() {
        assert_eq!(jumps(|frame| (0, frame / 10 * 10)), [10, 20, 30]);
        assert_eq!(jumps(|frame| (frame / 10, 0)), [10, 20, 30]);
        assert!(jumps(|frame| (0, frame * 8)).is_empty());
        assert_eq!(
            jumps(|frame| (frame / 2, 0)),
            [2, 4],
            "only while a vehicle starts"
        );
    }
}
