//! The controller that a node follows, and the source of its samples.

/// The controller that a node follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrackerTarget {
    /// The left controller.
    LeftHand,
    /// The right controller.
    RightHand,
    /// The headset.
    Head,
}

impl TrackerTarget {
    /// Parses `left_hand`, `right_hand` or `head`.
    pub fn parse(name: &str) -> Option<Self> {
        match name {
            "left_hand" => Some(Self::LeftHand),
            "right_hand" => Some(Self::RightHand),
            "head" => Some(Self::Head),
            _ => None,
        }
    }

    /// The tracker's name in Godot's `XRServer`.
    pub const fn xr_name(self) -> &'static str {
        match self {
            Self::LeftHand => "left_hand",
            Self::RightHand => "right_hand",
            Self::Head => "head",
        }
    }
}

/// Where a controller's samples come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrackerSource {
    /// The XR runtime's trackers if available, otherwise the root's own movement, once per frame.
    Auto,
    /// The XR runtime's trackers: at 1 kHz with OpenXR, and once per frame with other interfaces.
    Xr,
    /// A generated trajectory, at 1 kHz.
    Synthetic,
    /// A recorded trajectory, played at its original rate.
    Trace(String),
    /// A gamepad's sticks and buttons, with one sample per event.
    Gamepad,
    /// The mouse, with one sample per event.
    Mouse,
}

impl TrackerSource {
    /// Converts the inspector's enum value to a source.
    pub fn from_number(number: i64, trace_file: &str) -> Self {
        match number {
            1 => Self::Xr,
            2 => Self::Synthetic,
            3 => Self::Trace(trace_file.to_owned()),
            4 => Self::Gamepad,
            5 => Self::Mouse,
            _ => Self::Auto,
        }
    }
}
