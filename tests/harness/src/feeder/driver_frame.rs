//! The frames of Monado's remote driver protocol. They have a fixed size, and all numbers are
//! little-endian.

use std::io::{self, Read};

use glam::{DQuat, DVec3};
use synced_testbed::motion::HandState;

/// The length of a frame.
pub(super) const FRAME_BYTES: usize = 376;
/// Identifies version 3 of the protocol.
const MAGIC: &[u8; 8] = b"mndrmt3\0";
/// The offset of the pose between the eyes, after the fields of view.
const HEAD: usize = 104;
const LEFT: usize = 136;
const RIGHT: usize = 256;
/// The offset of a hand's booleans, after its numbers.
const SWITCHES: usize = 104;

/// The buttons, axes and finger joints of a hand.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HandControls {
    /// Whether the controller is tracked at all.
    pub is_active: bool,
    /// Whether hand joints are sent too.
    pub is_hand_tracked: bool,
    /// How far each finger is bent, from 0 to 1: little finger first, thumb last.
    pub curl: [f32; 5],
    /// From 0 to 1.
    pub trigger: f32,
    /// From 0 to 1.
    pub squeeze: f32,
    /// From -1 to 1, right and up.
    pub stick: [f32; 2],
    /// Whether the trigger is fully pressed.
    pub is_trigger_clicked: bool,
    /// The A button.
    pub is_a_pressed: bool,
    /// The B button.
    pub is_b_pressed: bool,
}

impl Default for HandControls {
    /// Tracked, with nothing pressed.
    fn default() -> Self {
        Self {
            is_active: true,
            is_hand_tracked: true,
            curl: [0.0; 5],
            trigger: 0.0,
            squeeze: 0.0,
            stick: [0.0; 2],
            is_trigger_clicked: false,
            is_a_pressed: false,
            is_b_pressed: false,
        }
    }
}

/// A reusable frame. Fields that are not set here keep the values that the driver sent.
#[derive(Debug, Clone)]
pub(super) struct DriverFrame([u8; FRAME_BYTES]);

impl DriverFrame {
    /// Reads the driver's first two frames: the initial and the current pose.
    ///
    /// # Errors
    /// Fails if the connection fails, or the driver speaks another version.
    pub(super) fn greeting(connection: &mut impl Read) -> io::Result<Self> {
        let [mut before, mut now] = [[0; FRAME_BYTES]; 2];
        connection.read_exact(&mut before)?;
        connection.read_exact(&mut now)?;
        if !now.starts_with(MAGIC) {
            return Err(io::Error::other(
                "the driver speaks another version of its protocol",
            ));
        }
        Ok(Self(now))
    }

    pub(super) const fn bytes(&self) -> &[u8; FRAME_BYTES] {
        &self.0
    }

    pub(super) fn set_head(&mut self, head: &HandState) {
        let mut writer = FloatWriter(&mut self.0[HEAD..LEFT]);
        writer.pose(head);
    }

    pub(super) fn set_left(&mut self, hand: &HandState, controls: &HandControls) {
        set_hand(&mut self.0[LEFT..RIGHT], hand, controls);
    }

    pub(super) fn set_right(&mut self, hand: &HandState, controls: &HandControls) {
        set_hand(&mut self.0[RIGHT..], hand, controls);
    }
}

fn set_hand(bytes: &mut [u8], hand: &HandState, controls: &HandControls) {
    let (numbers, switches) = bytes.split_at_mut(SWITCHES);
    let mut writer = FloatWriter(numbers);
    writer.pose(hand);
    writer.vector(hand.linear_velocity);
    // The driver expects the angular velocity in the hand's local space.
    writer.vector(hand.orientation.inverse() * hand.angular_velocity);
    writer.floats(&controls.curl);
    let force = 0.0;
    writer.floats(&[controls.trigger, controls.squeeze, force]);
    writer.floats(&controls.stick);
    switches.fill(0);
    let pressed = [
        (0, controls.is_hand_tracked),
        (1, controls.is_active),
        (4, controls.is_a_pressed),
        (6, controls.is_b_pressed),
        (8, controls.is_trigger_clicked),
    ];
    for (index, is_on) in pressed {
        switches[index] = u8::from(is_on);
    }
}

/// Writes consecutive numbers. The caller ensures that the buffer is large enough.
struct FloatWriter<'a>(&'a mut [u8]);

impl FloatWriter<'_> {
    fn pose(&mut self, state: &HandState) {
        let DQuat { x, y, z, w } = state.orientation;
        self.floats(&[x, y, z, w].map(|number| number as f32));
        self.vector(state.position);
    }

    fn vector(&mut self, vector: DVec3) {
        self.floats(&vector.as_vec3().to_array());
    }

    fn floats(&mut self, numbers: &[f32]) {
        for number in numbers {
            let (here, rest) = std::mem::take(&mut self.0).split_at_mut(4);
            here.copy_from_slice(&number.to_le_bytes());
            self.0 = rest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use synced_testbed::motion::{Motion, RIGHT_HOME};

    fn frame() -> DriverFrame {
        let mut greeting = vec![7; 2 * FRAME_BYTES];
        for begin in [0, FRAME_BYTES] {
            greeting[begin..begin + 8].copy_from_slice(MAGIC);
        }
        DriverFrame::greeting(&mut greeting.as_slice()).unwrap()
    }

    fn float(frame: &DriverFrame, at: usize) -> f32 {
        f32::from_le_bytes(frame.bytes()[at..at + 4].try_into().unwrap())
    }

    #[test]
    fn a_hand_is_written_at_the_drivers_offsets() {
        let (mut frame, state) = (frame(), Motion::circles(RIGHT_HOME, 1.0).at(0.9));
        let controls = HandControls {
            trigger: 0.5,
            is_a_pressed: true,
            ..HandControls::default()
        };
        frame.set_right(&state, &controls);
        assert_eq!(float(&frame, RIGHT + 12), state.orientation.w as f32);
        assert_eq!(float(&frame, RIGHT + 16), state.position.x as f32);
        assert_eq!(float(&frame, RIGHT + 28), state.linear_velocity.x as f32);
        assert_eq!(float(&frame, RIGHT + 72), 0.5);
        assert_eq!(
            frame.bytes()[RIGHT + SWITCHES..],
            [1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]
        );
        assert!(
            frame.bytes()[8..RIGHT].iter().all(|byte| *byte == 7),
            "bytes outside the hand were changed"
        );
    }

    #[test]
    fn setting_the_head_does_not_change_the_fields_of_view_or_the_hands() {
        let (mut frame, state) = (frame(), Motion::circles(RIGHT_HOME, 1.0).at(0.9));
        frame.set_head(&state);
        assert_eq!(float(&frame, HEAD + 24), state.position.z as f32);
        assert!(
            frame.bytes()[8..HEAD]
                .iter()
                .chain(&frame.bytes()[HEAD + 28..])
                .all(|byte| *byte == 7)
        );
    }

    #[test]
    fn another_version_of_the_protocol_is_refused() {
        let greeting = vec![b'x'; 2 * FRAME_BYTES];
        assert!(DriverFrame::greeting(&mut greeting.as_slice()).is_err());
    }
}
