//! Generates samples for a hand that is moved by an input device.

use synced_client::playout::VelocityEstimator;
use synced_protocol::{input::InputFrame, time::Micros};

use super::{Device, DeviceEvent, Side, Viewer, gamepad::Gamepad, mouse::Mouse};

/// Longer frames are clamped to this duration.
const FRAME_MAX: Micros = Micros::from_millis(250);

/// A hand that is moved by an input device.
#[derive(Debug)]
pub(crate) struct DeviceHand {
    device: AnyDevice,
    velocities: VelocityEstimator,
    newest_at: Option<Micros>,
    /// The viewer of the newest sample. `None` if the next sample is a jump.
    viewer: Option<Viewer>,
}

#[derive(Debug, Clone)]
enum AnyDevice {
    Mouse(Mouse),
    Gamepad(Gamepad),
}

impl DeviceHand {
    pub(crate) fn mouse(side: Side) -> Self {
        Self::new(AnyDevice::Mouse(Mouse::new(side)))
    }

    pub(crate) fn gamepad(side: Side) -> Self {
        Self::new(AnyDevice::Gamepad(Gamepad::new(side)))
    }

    /// Whether the device is the mouse.
    pub(crate) const fn is_mouse(&self) -> bool {
        matches!(self.device, AnyDevice::Mouse(_))
    }

    fn new(device: AnyDevice) -> Self {
        Self {
            device,
            velocities: VelocityEstimator::default(),
            newest_at: None,
            viewer: None,
        }
    }

    /// Makes the next sample a jump.
    pub(crate) const fn jump(&mut self) {
        self.viewer = None;
    }

    /// Generates the samples for a frame that ends at `now`: one per event for this hand, or a
    /// single sample if there are no events.
    pub(crate) fn frame(
        &mut self,
        events: &[DeviceEvent],
        viewer: Viewer,
        now: Micros,
        mut each: impl FnMut(InputFrame),
    ) {
        let begun = self.newest_at.unwrap_or(now).max(now - FRAME_MAX);
        let all = self.count(events);
        let before = self.viewer.unwrap_or(viewer);
        let mut taken = 0;
        for event in events {
            if self.device.get().take(*event) {
                taken += 1;
                let at = begun + Micros((now - begun).0 * taken / all);
                let viewer = before.toward(viewer, taken as f32 / all as f32);
                self.sample(viewer, at).into_iter().for_each(&mut each);
            }
        }
        self.sample(viewer, now).into_iter().for_each(each);
    }

    /// Samples the hand, unless a sample with that timestamp already exists.
    fn sample(&mut self, viewer: Viewer, at: Micros) -> Option<InputFrame> {
        if self.newest_at.is_some_and(|newest| newest >= at) {
            return None;
        }
        let (position, orientation) = self.device.get().pose();
        self.newest_at = Some(at);
        let frame = InputFrame {
            sampled_at: at,
            position: viewer.position + viewer.orientation * position,
            orientation: (viewer.orientation * orientation).normalize(),
            controls: self.device.get().controls(),
            is_jump: self.viewer.replace(viewer).is_none(),
            ..InputFrame::default()
        };
        Some(self.velocities.complete(frame))
    }

    /// The number of events that apply to this hand.
    fn count(&self, events: &[DeviceEvent]) -> u64 {
        let mut device = self.device.clone();
        let concerned = events.iter().filter(|event| device.get().take(**event));
        concerned.count() as u64
    }
}

impl AnyDevice {
    fn get(&mut self) -> &mut dyn Device {
        match self {
            Self::Mouse(mouse) => mouse,
            Self::Gamepad(gamepad) => gamepad,
        }
    }
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec2, Vec3};

    use super::*;

    const VIEWER: Viewer = Viewer {
        position: Vec3::new(0.0, 1.6, 0.0),
        orientation: Quat::IDENTITY,
    };
    const MOVED: DeviceEvent = DeviceEvent::MouseMoved(Vec2::new(-2.0, 0.0));

    fn frame(hand: &mut DeviceHand, events: &[DeviceEvent], now_ms: u64) -> Vec<InputFrame> {
        let mut samples = Vec::new();
        hand.frame(events, VIEWER, Micros::from_millis(now_ms), |sample| {
            samples.push(sample)
        });
        samples
    }

    #[test]
    fn the_events_of_a_frame_are_spread_evenly_over_it() {
        let mut hand = DeviceHand::mouse(Side::Right);
        assert_eq!(frame(&mut hand, &[MOVED], 1_000).len(), 1);
        for number in 1..=5 {
            let now = 1_000 + 16 * number;
            let samples = frame(&mut hand, &[MOVED; 16], now);
            let times: Vec<_> = samples
                .iter()
                .map(|sample| sample.sampled_at.0 / 1_000)
                .collect();
            assert_eq!(times, (now - 15..=now).collect::<Vec<_>>());
            // 2 mm per millisecond, to the left.
            let off = samples[15].linear_velocity.distance(-2.0 * Vec3::X);
            assert!(
                number < 3 || off < 0.05,
                "{:?}",
                samples[15].linear_velocity
            );
        }
    }

    #[test]
    fn a_walking_viewer_adds_its_velocity_and_a_jumping_one_does_not() {
        let mut hand = DeviceHand::mouse(Side::Right);
        for number in 0..9 {
            if number == 8 {
                hand.jump();
            }
            let position = Vec3::Z * 0.016 * number as f32;
            let now = Micros::from_millis(1_000 + 16 * number);
            hand.frame(&[MOVED; 16], Viewer { position, ..VIEWER }, now, |sample| {
                let error = sample.linear_velocity.z - f32::from(number < 8);
                assert!(number < 2 || error.abs() < 0.01, "{sample:?}");
            });
        }
    }

    #[test]
    fn events_of_a_long_frame_are_stamped_near_its_end() {
        let mut hand = DeviceHand::mouse(Side::Right);
        frame(&mut hand, &[], 1_000);
        let samples = frame(&mut hand, &[MOVED], 9_000);
        assert_eq!(samples[0].sampled_at, Micros::from_millis(9_000));
        let samples = frame(&mut hand, &[MOVED; 2], 19_000);
        let first = Micros::from_millis(19_000) - Micros(FRAME_MAX.0 / 2);
        assert_eq!(samples[0].sampled_at, first);
    }

    #[test]
    fn a_frame_without_events_has_one_sample() {
        let mut hand = DeviceHand::mouse(Side::Right);
        let pad = DeviceEvent::PadAxis(godot::global::JoyAxis::LEFT_X, 0.5);
        assert!(frame(&mut hand, &[], 1_000)[0].is_jump);
        let samples = frame(&mut hand, &[pad], 1_016);
        assert_eq!(samples.len(), 1);
        assert!(!samples[0].is_jump);
        assert_eq!(samples[0].sampled_at, Micros::from_millis(1_016));
    }

    #[test]
    fn the_hand_turns_with_the_viewer() {
        let mut hand = DeviceHand::gamepad(Side::Right);
        let viewer = Viewer {
            orientation: Quat::from_rotation_y(std::f32::consts::FRAC_PI_2),
            ..VIEWER
        };
        let mut at = Vec3::ZERO;
        hand.frame(&[], viewer, Micros::from_millis(1_000), |sample| {
            at = sample.position
        });
        // The viewer now faces left.
        assert!(at.abs_diff_eq(Vec3::new(-0.5, 1.4, -0.2), 1e-6), "{at}");
    }
}
