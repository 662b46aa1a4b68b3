//! The changes of trackers that emit signals. They wait until the session is no longer borrowed.

use glam::Vec3;
use godot::{
    classes::{XrPositionalTracker, XrServer, XrTracker, xr_pose::TrackingConfidence},
    prelude::*,
};
use synced_capture::details::relative;
use synced_protocol::{id::PlayerId, input::Pose};

use crate::engine::math;

/// The poses of the trackers. The last three are in the order of `HIPS_AND_FEET`.
const POSES: [&str; 4] = ["default", "hips", "left_foot", "right_foot"];
pub(super) const DEFAULT_POSE: usize = 0;

#[derive(Debug)]
pub(super) struct Output {
    names: [StringName; POSES.len()],
    /// This machine's reference frame and world scale.
    viewer: (Pose, f32),
    has_viewer_changed: bool,
    poses: Vec<(Gd<XrPositionalTracker>, usize, Option<Motion>)>,
    added: Vec<Gd<XrTracker>>,
    removed: Vec<Gd<XrTracker>>,
}

/// A pose in a player's play area, in that player's meters.
#[derive(Debug, Clone, Copy)]
pub(super) struct Motion {
    pub pose: Pose,
    /// That player's world scale.
    pub scale: f32,
    pub linear_velocity: Vec3,
    pub angular_velocity: Vec3,
}

impl Motion {
    pub(super) const fn still(pose: Pose, scale: f32) -> Self {
        Self {
            pose,
            scale,
            linear_velocity: Vec3::ZERO,
            angular_velocity: Vec3::ZERO,
        }
    }
}

impl Default for Output {
    fn default() -> Self {
        Self {
            names: POSES.map(StringName::from),
            viewer: (Pose::default(), 1.0),
            has_viewer_changed: false,
            poses: Vec::new(),
            added: Vec::new(),
            removed: Vec::new(),
        }
    }
}

impl Output {
    pub(super) fn follow_viewer(&mut self) {
        let server = XrServer::singleton();
        let viewer = (
            math::pose(server.get_reference_frame()),
            server.get_world_scale() as f32,
        );
        self.has_viewer_changed = std::mem::replace(&mut self.viewer, viewer) != viewer;
    }

    /// Whether even unchanged poses must be set again.
    pub(super) const fn has_viewer_changed(&self) -> bool {
        self.has_viewer_changed
    }

    pub(super) fn add<T: Inherits<XrTracker>>(
        &mut self,
        tracker: Gd<T>,
        player: PlayerId,
        part: &str,
    ) -> Gd<T> {
        let mut added = tracker.clone().upcast::<XrTracker>();
        added.set_tracker_name(format!("/synced/{}/{part}", player.0).as_str());
        self.added.push(added);
        tracker
    }

    pub(super) fn remove<T: Inherits<XrTracker>>(&mut self, tracker: Option<Gd<T>>) {
        self.removed.extend(tracker.map(Gd::upcast));
    }

    /// Sets one of [`POSES`], or marks it as not tracked.
    pub(super) fn set_pose(
        &mut self,
        tracker: Gd<XrPositionalTracker>,
        name: usize,
        motion: Option<Motion>,
    ) {
        self.poses.push((tracker, name, motion));
    }

    pub(super) fn flush(&mut self) {
        let (frame, scale) = self.viewer;
        for (mut tracker, name, motion) in self.poses.drain(..) {
            let name = &self.names[name];
            if let Some(mut motion) = motion {
                // XRNode3D applies this machine's scale and reference frame to every pose.
                motion.pose.position *= motion.scale;
                let pose = relative(frame, motion.pose);
                tracker.set_pose(
                    name,
                    math::transform(pose.position / scale, pose.orientation),
                    math::vector3(motion.linear_velocity),
                    math::vector3(motion.angular_velocity),
                    TrackingConfidence::HIGH,
                );
            } else if tracker
                .get_pose(name)
                .is_some_and(|pose| pose.get_has_tracking_data())
            {
                tracker.invalidate_pose(name);
            }
        }
        for tracker in self.removed.drain(..) {
            // Godot removes by name. After a join, this player's former id is another player's.
            let mut server = XrServer::singleton();
            if server.get_tracker(&tracker.get_tracker_name()).as_ref() == Some(&tracker) {
                server.remove_tracker(&tracker);
            }
        }
        for tracker in self.added.drain(..) {
            XrServer::singleton().add_tracker(&tracker);
        }
    }
}
