//! Lets the addon's lobby be used with bare hands, also outside a session.

use godot::prelude::*;
use synced_capture::buttons::{MENU_BUTTON, TRIGGER_CLICK};
use synced_transport::clock;

use crate::{
    engine::math,
    tracker::{TrackerTarget, XrTrackerReader},
};

/// The pointing ray and the gestures of one of this player's hands.
#[derive(GodotClass)]
#[class(no_init, internal, base = RefCounted)]
pub(crate) struct SyncedHandPointer {
    reader: XrTrackerReader,
    /// Whether the hand is tracked, and holds no controller.
    #[var]
    is_bare: bool,
    /// The ray along its -Z axis, relative to the `XROrigin3D`.
    #[var]
    aim: Transform3D,
    #[var]
    is_pinching: bool,
    #[var]
    is_menu_pressed: bool,
}

#[godot_api]
impl SyncedHandPointer {
    pub(crate) fn create(is_left: bool) -> Gd<Self> {
        let target = if is_left {
            TrackerTarget::LeftHand
        } else {
            TrackerTarget::RightHand
        };
        Gd::from_object(Self {
            reader: XrTrackerReader::without_root(target),
            is_bare: false,
            aim: Transform3D::IDENTITY,
            is_pinching: false,
            is_menu_pressed: false,
        })
    }

    /// Reads the hand. Call it once per frame.
    #[func]
    fn update(&mut self) {
        let buttons = self
            .reader
            .bare_controls(clock::now())
            .map(|controls| controls.buttons);
        self.is_bare = buttons.is_some();
        [self.is_pinching, self.is_menu_pressed] =
            [TRIGGER_CLICK, MENU_BUTTON].map(|button| buttons.unwrap_or(0) & button != 0);
        if let Some(aim) = self.reader.aim().filter(|_| self.is_bare) {
            self.aim = math::transform(aim.position, aim.orientation);
        }
    }
}
