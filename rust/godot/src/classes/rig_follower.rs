//! The part of the addon's `rig.gd` that runs in every frame.

use godot::{
    classes::{Camera3D, Engine, XrOrigin3D, XrServer},
    prelude::*,
};

use super::{avatar_monitor::SyncedAvatarMonitor, context, node::SyncedNode};
use crate::{
    engine::{math, space::root, viewpoint},
    scene::shift,
};

/// A longer step in one frame is a teleport, in meters.
const STEP_MAX: f32 = 1.0;
/// For this many ticks, physics interpolation may mix poses from before and after a shift of the
/// world root.
const SHIFT_TICKS: u64 = 2;

/// Moves this player's avatar along with the headset's play area, or with the camera.
#[derive(GodotClass)]
#[class(init, internal, tool, base = RefCounted)]
pub(crate) struct SyncedRigFollower {
    rig: Option<Rig>,
    /// The height of a camera without a headset above the floor.
    #[var]
    camera_height: f32,
    /// The global transform of the world root, without its scale.
    #[var]
    world: Transform3D,
    shifted_until_tick: u64,
    #[init(val = "head".into())]
    head_tracker: StringName,
}

struct Rig {
    camera: Gd<Camera3D>,
    parent: Option<InstanceId>,
    origin: Option<Gd<XrOrigin3D>>,
    has_headset: bool,
}

#[godot_api]
impl SyncedRigFollower {
    /// `followed` is the player's camera or `XROrigin3D`, or else a node in the player's viewport.
    /// Returns the `XROrigin3D`, the camera if it has none, or `null`.
    #[func(gd_self)]
    fn find(mut this: Gd<Self>, followed: Gd<Node>) -> Option<Gd<Node3D>> {
        let camera = Self::look(&mut this, &followed)?;
        let origin = camera
            .get_parent()
            .and_then(|parent| parent.try_cast::<XrOrigin3D>().ok());
        let root = (origin.clone()).map_or_else(|| camera.clone().upcast(), Gd::upcast);
        let mut this = this.bind_mut();
        this.rig = Some(Rig {
            parent: parent_id(&camera),
            has_headset: origin.is_some() && this.is_head_tracked(),
            camera,
            origin,
        });
        Some(root)
    }

    #[func]
    fn has_headset(&self) -> bool {
        self.rig.as_ref().is_some_and(|rig| rig.has_headset)
    }

    /// Returns the avatar's global transform: that of the play area, or the floor below the camera.
    /// Call it right after `find()`.
    #[func]
    fn get_floor(&self) -> Transform3D {
        self.poses().map(|(floor, _)| floor).unwrap_or_default()
    }

    /// Returns `false`, and moves nothing, if the avatar may not be moved or `find()` would have
    /// another result than before.
    #[func(gd_self)]
    fn carry(mut this: Gd<Self>, avatar: Gd<SyncedAvatarMonitor>, followed: Gd<Node>) -> bool {
        let camera = Self::look(&mut this, &followed);
        let follower = this.bind();
        let is_found = camera.is_some_and(|camera| follower.is_found(&camera));
        let poses = is_found.then(|| follower.poses()).flatten();
        let is_shifted = follower.is_shifted();
        // Moving a node may run scripts.
        drop(follower);
        let nodes = avatar.bind().movable();
        let Some(((floor, head_pose), (mut root, mut head))) = poses.zip(nodes) else {
            return false;
        };
        let before = root.get_global_transform();
        // The engine would update every mesh and collider of the avatar, even for the same pose.
        if floor != before {
            root.set_global_transform(floor);
        }
        // After a shift, the session compares the rig with the world root instead.
        if floor.origin.distance_to(before.origin) > STEP_MAX && !is_shifted {
            let synced = avatar.bind().synced();
            synced.into_iter().for_each(SyncedNode::teleport);
        }
        if let Some(pose) = head_pose.filter(|_| head.is_instance_valid()) {
            head.set_transform(pose);
        }
        true
    }
}

impl SyncedRigFollower {
    /// Follows the world root, which may run scripts. Returns the player's camera.
    fn look(this: &mut Gd<Self>, followed: &Gd<Node>) -> Option<Gd<Camera3D>> {
        viewpoint::set_rig(followed);
        shift::follow(&context::session());
        let world = root::pose().spatial.transform(Transform3D::IDENTITY);
        let mut this = this.bind_mut();
        if std::mem::replace(&mut this.world, world) != world {
            this.shifted_until_tick = Engine::singleton().get_physics_frames() + SHIFT_TICKS;
        }
        viewpoint::head(None).filter(|camera| camera.is_inside_tree())
    }

    fn is_found(&self, camera: &Gd<Camera3D>) -> bool {
        self.rig.as_ref().is_some_and(|rig| {
            rig.camera.instance_id_unchecked() == camera.instance_id_unchecked()
                && rig.parent == parent_id(camera)
                && rig.has_headset == (rig.origin.is_some() && self.is_head_tracked())
        })
    }

    fn is_head_tracked(&self) -> bool {
        let tracker = XrServer::singleton().get_tracker(&self.head_tracker);
        tracker.is_some()
    }

    fn is_shifted(&self) -> bool {
        Engine::singleton().get_physics_frames() < self.shifted_until_tick
    }

    /// The avatar's global pose, and the local one of its head unless a tracker moves that.
    fn poses(&self) -> Option<(Transform3D, Option<Transform3D>)> {
        let rig = self.rig.as_ref()?;
        if let Some(origin) = rig.origin.as_ref().filter(|_| rig.has_headset) {
            let area = self.shown(&mut origin.clone());
            return Some((Transform3D::new(rotation(area.basis), area.origin), None));
        }
        let eyes = self.shown(&mut rig.camera.clone());
        let (gaze, height) = (rotation(eyes.basis), Vector3::UP * self.camera_height);
        let heading = Basis::from_axis_angle(Vector3::UP, gaze.get_euler().y);
        let head = Transform3D::new(heading.transposed() * gaze, height);
        Some((Transform3D::new(heading, eyes.origin - height), Some(head)))
    }

    fn shown(&self, node: &mut Node3D) -> Transform3D {
        if self.is_shifted() {
            node.get_global_transform()
        } else {
            node.get_global_transform_interpolated()
        }
    }
}

fn parent_id(node: &Node) -> Option<InstanceId> {
    node.get_parent().map(|node| node.instance_id_unchecked())
}

fn rotation(basis: Basis) -> Basis {
    math::unscaled(Transform3D::new(basis, Vector3::ZERO)).basis
}
