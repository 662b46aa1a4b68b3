//! Converts a recording to humanoid joints, and derives what a headset would have tracked.

use std::{
    array,
    f32::consts::{FRAC_PI_2, PI},
    fs,
    path::Path,
};

use glam::{Quat, Vec3};

use super::formats::{self, Recording};

/// The bones of `SkeletonProfileHumanoid`, their parents, and their names in recordings.
pub(super) const BONES: [(&str, usize, &str); 22] = [
    ("Hips", 0, "root hip hips"),
    ("Spine", 0, "upperback spine abdomen chest"),
    ("Chest", 1, "thorax spine1 chest2 chest"),
    ("UpperChest", 2, "lowerneck spine2 neck"),
    ("Neck", 3, "upperneck neck1 neck"),
    ("Head", 4, "head"),
    (
        "LeftShoulder",
        3,
        "lclavicle lcollar leftcollar leftshoulder",
    ),
    ("LeftUpperArm", 6, "lhumerus lshldr leftarm leftshoulder"),
    ("LeftLowerArm", 7, "lradius lforearm leftforearm leftelbow"),
    ("LeftHand", 8, "lhand leftfingerbase lefthand"),
    (
        "RightShoulder",
        3,
        "rclavicle rcollar rightcollar rightshoulder",
    ),
    (
        "RightUpperArm",
        10,
        "rhumerus rshldr rightarm rightshoulder",
    ),
    (
        "RightLowerArm",
        11,
        "rradius rforearm rightforearm rightelbow",
    ),
    ("RightHand", 12, "rhand rightfingerbase righthand"),
    ("LeftUpperLeg", 0, "lfemur lthigh leftupleg lefthip"),
    ("LeftLowerLeg", 14, "ltibia lshin leftleg leftknee"),
    ("LeftFoot", 15, "lfoot leftfoot leftankle"),
    ("LeftToes", 16, "ltoes lefttoebase lefttoe lfootend"),
    ("RightUpperLeg", 0, "rfemur rthigh rightupleg righthip"),
    ("RightLowerLeg", 18, "rtibia rshin rightleg rightknee"),
    ("RightFoot", 19, "rfoot rightfoot rightankle"),
    ("RightToes", 20, "rtoes righttoebase righttoe rfootend"),
];
pub(super) const HEAD: usize = 5;
pub(super) const SHOULDERS: [usize; 2] = [6, 10];
pub(super) const HANDS: [usize; 2] = [9, 13];
pub(super) const FEET: [usize; 2] = [16, 20];
/// The point between the eyes, relative to the head joint, in meters.
pub(super) const EYES: Vec3 = Vec3::new(0.0, 0.08, -0.09);
/// The height of a standing actor's ankle, in meters.
const ANKLE_HEIGHT: f32 = 0.075;
/// The unit of CMU's database, in meters.
const CMU_UNIT: f32 = 0.0254 / 0.45;

/// The positions of the [`BONES`], in meters.
pub(super) type Joints = [Vec3; BONES.len()];

#[derive(Debug, Clone)]
pub(super) struct Frame {
    pub(super) joints: Joints,
    /// The eyes, both wrists, the hips and both ankles.
    pub(super) trackers: [(Vec3, Quat); 6],
}

/// An actor's motion on a floor at Y = 0.
#[derive(Debug)]
pub(super) struct Clip {
    /// A T pose that faces -Z.
    pub(super) rest: Joints,
    pub(super) frames: Vec<Frame>,
}

impl Clip {
    /// Reads a `.bvh` file, or an `.amc` file such as `02_01.amc` with `02.asf` beside it, and
    /// resamples it to `hz`. The actor must rest in a T pose that faces +Z.
    pub(super) fn read(path: &Path, hz: f32) -> Result<Self, String> {
        let read = |path: &Path| {
            fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
        };
        let recording = if path.extension().is_some_and(|extension| extension == "amc") {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            let actor = name.split('_').next().unwrap_or_default();
            formats::amc(
                &read(&path.with_file_name(format!("{actor}.asf")))?,
                &read(path)?,
            )
        } else {
            formats::bvh(&read(path)?)
        };
        let recording = recording.ok_or_else(|| format!("{} is malformed", path.display()))?;
        let mut sources = [0; BONES.len()];
        for (source, (_, _, names)) in sources.iter_mut().zip(BONES) {
            let find = |name| recording.names.iter().position(|recorded| recorded == name);
            *source = names.split(' ').find_map(find).ok_or_else(|| {
                format!(
                    "{} needs a joint with one of the names: {names}",
                    path.display()
                )
            })?;
        }
        Ok(Self::new(&recording, sources, hz))
    }

    fn new(recording: &Recording, sources: [usize; BONES.len()], hz: f32) -> Self {
        let turn = Quat::from_rotation_y(PI);
        let rest = sources.map(|source| turn * recording.rest[source]);
        // Files state no unit, but the length of a leg shows it.
        let unit = match rest[FEET[0]].distance(rest[FEET[0] - 2]) {
            ..2.0 => 1.0,
            ..25.0 => CMU_UNIT,
            _ => 0.01,
        };
        let mut rest = rest.map(|position| position * unit);
        // CMU's actors rest with their legs spread.
        let closings = FEET.map(|foot| {
            let hip = rest[foot - 2];
            let closing = Quat::from_rotation_arc((rest[foot] - hip).normalize(), Vec3::NEG_Y);
            for joint in &mut rest[foot - 1..=foot + 1] {
                *joint = hip + closing * (*joint - hip);
            }
            closing
        });
        let sole = rest[FEET[0]].y.max(rest[FEET[1]].y) - ANKLE_HEIGHT;

        let ankles = recording
            .frames
            .iter()
            .map(|frame| FEET.map(|foot| frame[sources[foot]].translation.y));
        let mut lower: Vec<f32> = ankles.map(|[left, right]| left.min(right) * unit).collect();
        lower.sort_by(f32::total_cmp);
        let floor = Vec3::Y * (lower[lower.len() / 4] - ANKLE_HEIGHT);

        let frame = |at: f32| {
            let around = |bone: usize| {
                [0, 1].map(|next| recording.frames[at as usize + next][sources[bone]])
            };
            let joints: Joints = array::from_fn(|bone| {
                let [from, to] = around(bone).map(|transform| Vec3::from(transform.translation));
                from.lerp(to, at.fract()) * unit - floor
            });
            let tracker = |bone: usize, axes: Quat| {
                let [from, to] = around(bone).map(|transform| Quat::from_mat3a(&transform.matrix3));
                (joints[bone], from.lerp(to, at.fract()) * turn * axes)
            };
            let palm_down = |sign: f32| {
                Quat::from_rotation_y(sign * FRAC_PI_2) * Quat::from_rotation_x(FRAC_PI_2)
            };
            let (skull, gaze) = tracker(HEAD, Quat::IDENTITY);
            let trackers = [
                (skull + gaze * EYES, gaze),
                tracker(HANDS[0], palm_down(-1.0)),
                tracker(HANDS[1], palm_down(1.0)),
                tracker(0, Quat::IDENTITY),
                tracker(FEET[0], closings[0].inverse()),
                tracker(FEET[1], closings[1].inverse()),
            ];
            Frame { joints, trackers }
        };
        let times = (0..).map(|index| index as f32 * recording.hz / hz);
        Self {
            rest: rest.map(|position| position - Vec3::Y * sole),
            frames: times
                .take_while(|at| (*at as usize) < recording.frames.len() - 1)
                .map(frame)
                .collect(),
        }
    }

    /// The factor that gives the actor a standard height, so that a model does not reveal it.
    pub(super) fn model_scale(&self) -> f32 {
        1.6 / (self.rest[HEAD] + EYES).y
    }
}
