//! The skeleton modifier behind the addon's `humanoid.gd`.

use godot::{
    classes::{
        ISkeletonModifier3D, MeshInstance3D, SkeletonModifier3D, XrFaceTracker, XrHandTracker,
        XrTracker, xr_face_tracker::BlendShapeEntry,
    },
    prelude::*,
};
use synced_capture::details::grip_to_wrist;
use synced_posture::{Pose, Size, Tracking};

use super::node::SyncedNode;
use crate::{
    engine::math,
    features::humanoid::{Face, Figure, Ground, Schedule},
    state::{FramePart, Stopwatch},
    tracker::TrackedPoints,
};

/// A controller that is more meters from the head has been put down.
const HAND_DISTANCE_MAX: f32 = 1.8;

/// Poses a humanoid skeleton from tracked nodes.
#[derive(GodotClass)]
#[class(init, internal, base = SkeletonModifier3D)]
pub(crate) struct SyncedPoser {
    model: Option<Model>,
    sources: Sources,
    ground: Ground,
    schedule: Schedule,
    hand_trackers: [Option<Gd<XrHandTracker>>; 2],
    face_tracker: Option<Gd<XrFaceTracker>>,
    mouth: f32,
    shows_hands: bool,
    /// Whether other players depend on this calibration, so that it also runs while hidden.
    decides_size: bool,
    base: Base<SkeletonModifier3D>,
}

struct Model {
    play_area: Gd<Node3D>,
    figure: Figure,
    face: Face,
}

#[derive(Default)]
struct Sources {
    head: Source,
    hands: [Source; 2],
    hips: Source,
    feet: [Source; 2],
    hands_are_wrists: bool,
    world_scale: f32,
}

/// A node to follow, and its tracker. The game may free either.
#[derive(Default)]
struct Source {
    node: Option<Gd<Node3D>>,
    synced: Option<Gd<SyncedNode>>,
}

#[godot_api]
impl ISkeletonModifier3D for SyncedPoser {
    fn process(&mut self, delta: f64) {
        if let Some(model) = &mut self.model
            && model.play_area.is_instance_valid()
            && (self.decides_size || model.play_area.is_visible_in_tree())
            && let Some(points) = self.sources.positions()
            && let Some(elapsed) = self.schedule.poll(points, self.sources.world_scale, delta)
        {
            model.figure.request_update(elapsed);
        }
    }

    fn process_modification_with_delta(&mut self, delta: f64) {
        let Some((play_area, model)) = self.play_area().zip(self.model.as_mut()) else {
            return;
        };
        let mut watch = Stopwatch::start();
        let (origin, points) = (self.ground.locate(play_area), self.sources.head.points());
        if let Some(tracking) = self.sources.read(play_area, origin, &points) {
            model.figure.pose(&tracking, delta as f32);
        }
        for (side, tracker) in self.hand_trackers.iter().enumerate() {
            model.figure.pose_fingers(side, tracker.as_ref());
        }
        if !self.shows_hands {
            model.figure.hide_hands();
        }
        let tracker = self.face_tracker.as_ref();
        model
            .face
            .pose(tracker, points.gaze, self.mouth, delta as f32);
        watch.lap(FramePart::Avatars);
    }
}

#[godot_api]
impl SyncedPoser {
    /// Takes over the parent skeleton, which `retargeting.gd` has converted. Returns `false` if no
    /// body has such proportions.
    #[func]
    fn attach(&mut self, play_area: Gd<Node3D>, stand: Gd<Node3D>) -> bool {
        let skeleton = self.base().get_skeleton();
        self.model = skeleton.and_then(|skeleton| {
            Some(Model {
                play_area,
                face: Face::new(skeleton.clone()),
                figure: Figure::new(skeleton, stand)?,
            })
        });
        self.model.is_some()
    }

    /// `nodes` are the head, both hands, the hips and both feet. Each may be `null`.
    #[func]
    fn follow(&mut self, nodes: VarArray, hands_are_wrists: bool, world_scale: f32) {
        let source = |index| Source::new(nodes.get(index).and_then(|node| node.try_to().ok()));
        self.sources = Sources {
            head: source(0),
            hands: [1, 2].map(source),
            hips: source(3),
            feet: [4, 5].map(source),
            hands_are_wrists,
            world_scale,
        };
    }

    /// Returns the global point for which an arm reaches, or `otherwise` if it follows no node.
    #[func]
    fn get_wrist(&self, is_right: bool, otherwise: Vector3) -> Vector3 {
        let (sources, side) = (&self.sources, usize::from(is_right));
        let hand = sources.hands[side].global();
        hand.map_or(otherwise, |hand| hand * sources.wrist_offset(side).origin)
    }

    /// Returns the player's eye height in real meters, or 0 if it is unknown, and the arms' scale.
    #[func]
    fn get_calibration(&mut self) -> Vector2 {
        let size = self
            .model
            .as_mut()
            .map(|model| model.figure.posture().size())
            .unwrap_or_default();
        Vector2::new(size.eye_height, size.arm_scale)
    }

    /// The player's own machine continues from `calibration`, and any other keeps it.
    #[func]
    fn set_calibration(&mut self, calibration: Vector2, is_own: bool) {
        self.decides_size = is_own;
        let Some(model) = &mut self.model else { return };
        let posture = model.figure.posture();
        if is_own {
            posture.impose_size(Size::default());
            posture.resume_calibration(calibration.x);
        } else {
            posture.impose_size(Size {
                eye_height: calibration.x,
                arm_scale: calibration.y,
            });
        }
    }

    #[func]
    fn follow_trackers(
        &mut self,
        left_hand: Option<Gd<XrTracker>>,
        right_hand: Option<Gd<XrTracker>>,
        face: Option<Gd<XrTracker>>,
    ) {
        self.hand_trackers = [left_hand, right_hand].map(|hand| hand?.try_cast().ok());
        self.face_tracker = face.and_then(|face| face.try_cast().ok());
    }

    #[func]
    fn add_shape(
        &mut self,
        entry: BlendShapeEntry,
        mesh: Gd<MeshInstance3D>,
        index: i32,
        full_weight: f32,
    ) {
        if let Some(model) = &mut self.model {
            model.face.add_shape(entry, mesh, index, full_weight);
        }
    }

    #[func]
    fn open_mouth(&mut self, opening: f32) {
        self.mouth = opening;
    }

    #[func]
    fn show_hands(&mut self, are_shown: bool) {
        self.shows_hands = are_shown;
    }

    #[func]
    fn stand_on(&mut self, ground: Option<Gd<Node3D>>) {
        if let Some(play_area) = self.play_area() {
            self.ground.replace(ground, play_area);
        }
    }

    /// `None` if it cannot be inverted. Another player controls this transform.
    fn play_area(&self) -> Option<Transform3D> {
        global(&self.model.as_ref()?.play_area).filter(|area| area.basis.determinant().is_normal())
    }
}

impl Sources {
    /// The global positions of the head and the hands.
    fn positions(&self) -> Option<[Vector3; 3]> {
        let head = self.head.global()?.origin;
        let hand = |side: usize| self.hands[side].global().map_or(head, |hand| hand.origin);
        Some([head, hand(0), hand(1)])
    }

    /// `points` are those of the head.
    fn read(
        &self,
        play_area: Transform3D,
        origin: Transform3D,
        points: &TrackedPoints,
    ) -> Option<Tracking> {
        let inverse = play_area.affine_inverse();
        let local = |source: &Source| Some(inverse * source.global()?);
        let head = pose(local(&self.head)?);
        let wrist = |side: usize| {
            let wrist = pose(local(&self.hands[side])? * self.wrist_offset(side));
            let reach = HAND_DISTANCE_MAX * self.world_scale;
            (wrist.position.distance(head.position) < reach).then_some(wrist)
        };
        Some(Tracking {
            origin: pose(origin),
            world_scale: self.world_scale,
            head,
            wrists: [0, 1].map(wrist),
            hips: local(&self.hips).or(points.hips).map(pose),
            feet: [0, 1].map(|side| local(&self.feet[side]).or(points.feet[side]).map(pose)),
        })
    }

    fn wrist_offset(&self, side: usize) -> Transform3D {
        if self.hands_are_wrists {
            return Transform3D::IDENTITY;
        }
        self.hands[side].points().wrist.unwrap_or_else(|| {
            let usual = grip_to_wrist(side == 0);
            math::transform(usual.position * self.world_scale, usual.orientation)
        })
    }
}

impl Source {
    fn new(node: Option<Gd<Node3D>>) -> Self {
        let synced = node
            .as_ref()
            .and_then(|node| node.try_get_node_as("SyncedNode"));
        Self { node, synced }
    }

    fn global(&self) -> Option<Transform3D> {
        global(self.node.as_ref()?)
    }

    fn points(&self) -> TrackedPoints {
        let synced = self
            .synced
            .as_ref()
            .filter(|synced| synced.is_instance_valid());
        synced
            .map(|synced| synced.bind().tracked_points())
            .unwrap_or_default()
    }
}

fn global(node: &Gd<Node3D>) -> Option<Transform3D> {
    (node.is_instance_valid() && node.is_inside_tree()).then(|| node.get_global_transform())
}

fn pose(transform: Transform3D) -> Pose {
    Pose::new(
        math::vec3(transform.origin),
        math::rotation(transform.basis),
    )
}
