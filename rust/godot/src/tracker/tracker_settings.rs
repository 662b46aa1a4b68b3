//! Validates a tracker's inspector settings.

use godot::{
    classes::{FileAccess, Node},
    prelude::*,
};

use synced_capture::TrackerTarget;
use synced_protocol::input::Precision;

/// Properties that move the root, and so conflict with the tracker.
const TRANSFORM_PROPERTIES: [&str; 11] = [
    "transform",
    "position",
    "rotation",
    "rotation_degrees",
    "quaternion",
    "basis",
    "global_transform",
    "global_position",
    "global_rotation",
    "global_rotation_degrees",
    "global_basis",
];

/// A tracker's settings from the inspector.
#[derive(Debug)]
pub(crate) struct TrackerSettings<'a> {
    pub tracker: &'a str,
    /// Set if the samples come from a trace.
    pub trace_file: Option<&'a str>,
    /// `None` if the inspector's value is not a valid precision.
    pub precision: Option<Precision>,
}

impl TrackerSettings<'_> {
    /// Returns the errors that keep the tracker from working. Empty if no tracker is set.
    pub(crate) fn faults(&self, root: &Gd<Node>) -> Vec<String> {
        if self.tracker.is_empty() {
            return Vec::new();
        }
        let mut faults = Vec::new();
        if TrackerTarget::parse(self.tracker).is_none() {
            faults.push(format!(
                "unknown tracker \"{}\": choose left_hand, right_hand or head, or leave it empty",
                self.tracker
            ));
        }
        if !root.is_class("Node3D") {
            faults.push(format!(
                "a tracker moves a Node3D, but the root \"{}\" is a {}: choose another root, or \
                 leave the tracker empty",
                root.get_name(),
                root.get_class()
            ));
        }
        if self.precision.is_none() {
            faults.push(
                "invalid tracker_precision: choose PRECISION_EXACT, PRECISION_FINE or \
                 PRECISION_COARSE"
                    .to_owned(),
            );
        }
        if self.trace_file == Some("") {
            faults.push(
                "the tracker's source is a trace, but no trace file is set: choose a file or \
                 another source"
                    .to_owned(),
            );
        }
        faults
    }

    /// Returns warnings about settings that work, but are probably unintended.
    pub(crate) fn warnings<'b>(&self, properties: impl Iterator<Item = &'b str>) -> Vec<String> {
        if self.tracker.is_empty() {
            return self.idle();
        }
        let lost = self.trace_file.filter(|path| is_missing(path)).map(|path| {
            format!(
                "The trace file \"{path}\" does not exist. Choose another file, or record a trace."
            )
        });
        let moving = properties.filter(|path| {
            let first = path.split(':').next().unwrap_or_default();
            TRANSFORM_PROPERTIES.contains(&first)
        });
        let moved_twice = moving.map(|path| {
            format!(
                "The tracker already moves the root. Remove \"{path}\" from the list, or leave \
                 the tracker empty."
            )
        });
        moved_twice.chain(lost).collect()
    }

    fn idle(&self) -> Vec<String> {
        self.trace_file
            .map(|_| {
                "The tracker's source is a trace, but Tracker is empty. Choose the controller \
                 that the trace belongs to."
                    .to_owned()
            })
            .into_iter()
            .collect()
    }
}

/// Whether a project file is missing. Files in `user://` differ between machines, and are not
/// checked.
fn is_missing(path: &str) -> bool {
    !path.is_empty() && !path.starts_with("user://") && !FileAccess::file_exists(path)
}
