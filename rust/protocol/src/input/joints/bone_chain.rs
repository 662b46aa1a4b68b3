//! The skeletal layout of a hand: each joint relative to its parent, along the bones.

use super::{
    hand::{HandInSteps, JointInSteps, ORIENTATIONS, RADIUS_BITS, RADIUS_MAX},
    skeleton::{JOINTS, PARENT},
};
use crate::{
    bits::{BitReader, BitWriter, signed_width, unzigzag, zigzag},
    error::DecodeError,
    input::{
        quaternion::QuantizedQuaternion,
        rotation::{
            apply_rotation, normalized, rotate_vector, rotate_vector_back, rotation_between,
        },
        scalar_code::ScalarCode,
    },
};

/// The maximum magnitude of a bone component, in quantized units. Hands that exceed it use the
/// independent layout.
const BONE_STEPS_MAX: f64 = 2_000.0;
const WIDTH_BITS: u32 = 5;

/// A hand, represented as the palm plus one bone for every other joint.
pub(super) struct BoneChain {
    palm: Palm,
    bones: [Bone; JOINTS],
}

#[derive(Debug, Clone, Copy)]
struct Palm {
    position: [i32; 3],
    orientation: QuantizedQuaternion,
    radius: i32,
}

/// The transform from a joint's parent to the joint, in the parent's axes: x is across the hand, -z
/// along the bone.
#[derive(Debug, Clone, Copy, Default)]
struct Bone {
    offset: [i32; 3],
    rotation: [i32; 3],
    radius: i32,
}

/// The entropy codes of the bones.
#[derive(Debug, Clone, Copy)]
struct BoneCodes {
    /// The code for the offset's x and y.
    across: ScalarCode,
    /// The code for the offset's z.
    along: ScalarCode,
    /// The code for the rotation about x.
    bend: ScalarCode,
    /// The code for the rotation about y and z.
    twist: ScalarCode,
    radius: ScalarCode,
}

impl BoneChain {
    /// Returns `None` if a joint is too far from its parent or is rotated too much.
    pub(super) fn of(hand: &HandInSteps) -> Option<Self> {
        let palm = Palm::of(&hand.0[0]);
        let mut joints = [palm.joint(); JOINTS];
        let mut bones = [Bone::default(); JOINTS];
        for joint in 1..JOINTS {
            let parent = joints[PARENT[joint]];
            bones[joint] = Bone::between(&parent, &hand.0[joint])?;
            joints[joint] = bones[joint].joint(&parent);
        }
        Some(Self { palm, bones })
    }

    pub(super) fn hand(&self) -> HandInSteps {
        let mut joints = [self.palm.joint(); JOINTS];
        for joint in 1..JOINTS {
            joints[joint] = self.bones[joint].joint(&joints[PARENT[joint]]);
        }
        HandInSteps(joints)
    }

    pub(super) fn put(&self, writer: &mut BitWriter<'_>) {
        self.palm.put(writer);
        let bones = &self.bones[1..];
        let codes = BoneCodes::fitting(bones);
        codes.put_self(writer);
        bones.iter().for_each(|bone| codes.put(bone, writer));
    }

    pub(super) fn take(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        let palm = Palm::take(reader)?;
        let codes = BoneCodes::take_self(reader)?;
        let mut bones = [Bone::default(); JOINTS];
        for bone in &mut bones[1..] {
            *bone = codes.take(reader)?;
        }
        Ok(Self { palm, bones })
    }
}

impl Palm {
    fn of(joint: &JointInSteps) -> Self {
        Self {
            position: joint.position.map(|steps| steps.round() as i32),
            orientation: ORIENTATIONS.quantize(joint.orientation),
            radius: joint.radius,
        }
    }

    fn joint(&self) -> JointInSteps {
        JointInSteps {
            position: self.position.map(f64::from),
            orientation: ORIENTATIONS.dequantize(self.orientation),
            radius: self.radius,
        }
    }

    fn put(&self, writer: &mut BitWriter<'_>) {
        let widths = self.position.map(signed_width);
        let width = widths.into_iter().fold(0, u32::max);
        writer.put(width, WIDTH_BITS);
        for steps in self.position {
            writer.put(steps.cast_unsigned(), width);
        }
        ORIENTATIONS.put(writer, self.orientation);
        writer.put(self.radius.cast_unsigned(), RADIUS_BITS);
    }

    fn take(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        let width = reader.take(WIDTH_BITS)?;
        let mut position = [0; 3];
        for steps in &mut position {
            *steps = reader.take_signed(width)?;
        }
        Ok(Self {
            position,
            orientation: ORIENTATIONS.take(reader)?,
            radius: reader.take(RADIUS_BITS)?.cast_signed(),
        })
    }
}

impl Bone {
    fn between(parent: &JointInSteps, joint: &JointInSteps) -> Option<Self> {
        let steps = f64::from(ORIENTATIONS.steps);
        let offset = std::array::from_fn(|axis| joint.position[axis] - parent.position[axis]);
        let rotation = rotation_between(parent.orientation, joint.orientation)
            .map(|rotation| rotation * steps);
        Some(Self {
            offset: rounded(rotate_vector_back(offset, parent.orientation))?,
            rotation: rounded(rotate_vector_back(rotation, parent.orientation))?,
            radius: joint.radius - parent.radius,
        })
    }

    fn joint(&self, parent: &JointInSteps) -> JointInSteps {
        let steps = f64::from(ORIENTATIONS.steps);
        let offset = rotate_vector(self.offset.map(f64::from), parent.orientation);
        let rotation = self.rotation.map(|number| f64::from(number) / steps);
        let rotation = rotate_vector(rotation, parent.orientation);
        JointInSteps {
            position: std::array::from_fn(|axis| parent.position[axis] + offset[axis]),
            orientation: normalized(apply_rotation(parent.orientation, rotation)),
            radius: parent
                .radius
                .saturating_add(self.radius)
                .clamp(0, RADIUS_MAX),
        }
    }
}

fn rounded(numbers: [f64; 3]) -> Option<[i32; 3]> {
    let is_near = numbers.iter().all(|number| number.abs() <= BONE_STEPS_MAX);
    is_near.then(|| numbers.map(|number| number.round() as i32))
}

impl BoneCodes {
    fn fitting(bones: &[Bone]) -> Self {
        let two = |numbers: fn(&Bone) -> [i32; 2]| {
            ScalarCode::fitting(bones.iter().flat_map(numbers).map(zigzag))
        };
        let one =
            |number: fn(&Bone) -> i32| ScalarCode::fitting(bones.iter().map(number).map(zigzag));
        Self {
            across: two(|bone| [bone.offset[0], bone.offset[1]]),
            along: one(|bone| bone.offset[2]),
            bend: one(|bone| bone.rotation[0]),
            twist: two(|bone| [bone.rotation[1], bone.rotation[2]]),
            radius: one(|bone| bone.radius),
        }
    }

    /// Returns the codes in the order of a bone's components.
    const fn in_order(&self) -> [ScalarCode; 7] {
        [
            self.across,
            self.across,
            self.along,
            self.bend,
            self.twist,
            self.twist,
            self.radius,
        ]
    }

    fn put(&self, bone: &Bone, writer: &mut BitWriter<'_>) {
        let numbers = bone
            .offset
            .into_iter()
            .chain(bone.rotation)
            .chain([bone.radius]);
        for (code, number) in self.in_order().into_iter().zip(numbers) {
            code.put(zigzag(number), writer);
        }
    }

    fn take(&self, reader: &mut BitReader<'_>) -> Result<Bone, DecodeError> {
        let mut numbers = [0; 7];
        for (number, code) in numbers.iter_mut().zip(self.in_order()) {
            *number = unzigzag(code.take(reader)?);
        }
        let [x, y, z, bend, twist_y, twist_z, radius] = numbers;
        Ok(Bone {
            offset: [x, y, z],
            rotation: [bend, twist_y, twist_z],
            radius,
        })
    }

    fn put_self(&self, writer: &mut BitWriter<'_>) {
        for code in [self.across, self.along, self.bend, self.twist, self.radius] {
            code.put_self(writer);
        }
    }

    fn take_self(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            across: ScalarCode::take_self(reader)?,
            along: ScalarCode::take_self(reader)?,
            bend: ScalarCode::take_self(reader)?,
            twist: ScalarCode::take_self(reader)?,
            radius: ScalarCode::take_self(reader)?,
        })
    }
}
