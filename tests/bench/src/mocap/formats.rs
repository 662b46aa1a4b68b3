//! Reads motion capture in the BVH and ASF/AMC formats.

use glam::{Affine3A, Quat, Vec3};

/// AMC files state no rate. This is the one of CMU's database.
const AMC_HZ: f32 = 120.0;

#[derive(Debug, Clone, Default)]
struct Joint {
    name: String,
    /// Precedes its children.
    parent: Option<usize>,
    offset: Vec3,
    channels: Vec<String>,
}

/// A clip with the file's own joints, axes and unit.
#[derive(Debug)]
pub(super) struct Recording {
    pub(super) names: Vec<String>,
    /// The global positions of the joints when none is rotated.
    pub(super) rest: Vec<Vec3>,
    /// The global transforms of the joints.
    pub(super) frames: Vec<Vec<Affine3A>>,
    pub(super) hz: f32,
}

impl Recording {
    /// A frame is the root's position and each joint's local rotation.
    fn new(joints: &[Joint], frames: &[(Vec3, Vec<Quat>)], hz: f32) -> Option<Self> {
        let pose = |(root, rotations): &(Vec3, Vec<Quat>)| {
            let mut global: Vec<Affine3A> = Vec::new();
            for (joint, rotation) in joints.iter().zip(rotations) {
                let at = |offset| Affine3A::from_rotation_translation(*rotation, offset);
                global.push(
                    joint
                        .parent
                        .map_or_else(|| at(*root), |parent| global[parent] * at(joint.offset)),
                );
            }
            global
        };
        let rest = pose(&(Vec3::ZERO, vec![Quat::IDENTITY; joints.len()]));
        (frames.len() > 2 && (1.0..=1000.0).contains(&hz)).then(|| Self {
            names: joints
                .iter()
                .map(|joint| joint.name.to_lowercase())
                .collect(),
            rest: rest
                .iter()
                .map(|transform| transform.translation.into())
                .collect(),
            frames: frames.iter().map(pose).collect(),
            hz,
        })
    }
}

fn number<'a>(words: &mut impl Iterator<Item = &'a str>) -> Option<f32> {
    words.next()?.parse().ok()
}

fn vector<'a>(words: &mut impl Iterator<Item = &'a str>) -> Option<Vec3> {
    Some(Vec3::new(number(words)?, number(words)?, number(words)?))
}

/// The axis of a channel such as `Xrotation` or `rx`.
fn axis(channel: &str) -> Option<Vec3> {
    let names = [['x', 'X'], ['y', 'Y'], ['z', 'Z']];
    Some(
        Vec3::AXES[names
            .iter()
            .position(|letters| channel.contains(*letters))?],
    )
}

/// Returns `None` if the text is malformed. An end site gets its joint's name plus `end`.
pub(super) fn bvh(text: &str) -> Option<Recording> {
    let words = &mut text.split_whitespace();
    let (mut joints, mut open) = (Vec::<Joint>::new(), Vec::<usize>::new());
    loop {
        match words.next()? {
            kind @ ("ROOT" | "JOINT" | "End") => {
                let parent = open.last().copied();
                let name = match kind {
                    "End" => format!("{}end", joints[parent?].name),
                    _ => words.next()?.to_owned(),
                };
                open.push(joints.len());
                joints.push(Joint {
                    name,
                    parent,
                    ..Joint::default()
                });
            }
            "OFFSET" => joints.last_mut()?.offset = vector(words)?,
            "CHANNELS" => {
                let count = words.next()?.parse().ok()?;
                joints.last_mut()?.channels = words.take(count).map(str::to_owned).collect();
            }
            "}" => _ = open.pop(),
            "Frames:" => break,
            _ => {}
        }
    }
    let count: usize = words.next()?.parse().ok()?;
    let hz = number(&mut words.skip(2))?.recip();
    let mut frames = Vec::new();
    for _ in 0..count {
        let (mut root, mut rotations) = (Vec3::ZERO, vec![Quat::IDENTITY; joints.len()]);
        for (joint, rotation) in joints.iter().zip(&mut rotations) {
            for channel in &joint.channels {
                let (axis, value) = (axis(channel)?, number(words)?);
                if channel.ends_with("rotation") {
                    *rotation *= Quat::from_axis_angle(axis, value.to_radians());
                } else if joint.parent.is_none() {
                    root += axis * value;
                }
            }
        }
        frames.push((root, rotations));
    }
    // Many converters put a T pose into the first frame.
    Recording::new(&joints, frames.get(1..)?, hz)
}

/// Returns `None` if either text is malformed. A joint has the name of the bone that starts at it.
pub(super) fn amc(skeleton: &str, motion: &str) -> Option<Recording> {
    let (bones, hierarchy) = skeleton
        .split_once(":bonedata")?
        .1
        .split_once(":hierarchy")?;
    let channels = ["rx", "ry", "rz"].map(str::to_owned).to_vec();
    let mut joints = vec![Joint {
        name: "root".to_owned(),
        channels,
        ..Joint::default()
    }];
    // Each bone's extent, and the frame in which its channels rotate.
    let mut shapes = vec![(Vec3::ZERO, Quat::IDENTITY)];
    for mut names in hierarchy.lines().map(str::split_whitespace) {
        let parent = names
            .next()
            .and_then(|name| joints.iter().position(|joint| joint.name == name));
        for name in names {
            let bone = bones
                .split("begin")
                .find(|bone| bone.split_whitespace().any(|word| word == name))?;
            let field = |key| {
                let line = bone.lines().find_map(|line| line.trim().strip_prefix(key));
                line.unwrap_or_default().split_whitespace()
            };
            let [x, y, z] = vector(&mut field("axis"))?.to_array().map(f32::to_radians);
            joints.push(Joint {
                name: name.to_owned(),
                parent,
                offset: shapes[parent?].0,
                channels: field("dof").map(str::to_owned).collect(),
            });
            let extent = vector(&mut field("direction"))? * number(&mut field("length"))?;
            shapes.push((extent, Quat::from_euler(glam::EulerRot::ZYX, z, y, x)));
        }
    }
    let mut frames = Vec::new();
    for mut words in motion.lines().map(str::split_whitespace) {
        let name = words.next().unwrap_or_default();
        if name.parse::<u32>().is_ok() {
            frames.push((Vec3::ZERO, vec![Quat::IDENTITY; joints.len()]));
        } else if let Some(index) = joints.iter().position(|joint| joint.name == name) {
            let (root, rotations) = frames.last_mut()?;
            if index == 0 {
                *root = vector(&mut words)?;
            }
            let mut rotation = Quat::IDENTITY;
            for channel in &joints[index].channels {
                let angle = number(&mut words)?.to_radians();
                rotation = Quat::from_axis_angle(axis(channel)?, angle) * rotation;
            }
            rotations[index] = shapes[index].1 * rotation * shapes[index].1.inverse();
        }
    }
    Recording::new(&joints, &frames, AMC_HZ)
}
