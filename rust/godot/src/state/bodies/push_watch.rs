//! Detects pushes by scripts, by comparing a body's velocities before and after the scripts run.

use synced_client::physics::{LocalPushes, PushContext, Velocities};

use crate::engine::rigid_body::RigidBody;

/// A body's expected velocities if no script changes them.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub(in crate::state) enum PushWatch {
    /// The body is not watched: it is new, frozen, owned, or simulated by this player.
    #[default]
    Off,
    /// A physics step has run since the last reading. The node's velocities reflect it only in the
    /// next tick.
    Stepped,
    Known(Velocities),
}

impl PushWatch {
    /// Takes the current velocities as the baseline, since the extension itself may have set them.
    pub(in crate::state) fn begin(&mut self, body: &RigidBody) {
        *self = Self::Known(body.server_velocities());
    }

    /// Reads the result of the last physics step, before the scripts of a frame.
    pub(in crate::state) fn after_step(&mut self, body: &RigidBody) {
        if *self == Self::Stepped {
            self.begin(body);
        }
    }

    /// Reports any change in velocity since the last reading. Assumes that a physics step follows,
    /// unless [`Self::begin`] is called first.
    pub(in crate::state) fn detect(
        &mut self,
        body: &RigidBody,
        pushes: &mut LocalPushes,
        context: PushContext,
    ) {
        let before = match *self {
            Self::Off => return,
            Self::Stepped => body.node_velocities(),
            Self::Known(velocities) => velocities,
        };
        *self = Self::Stepped;
        pushes.compare(before, body.server_velocities(), context);
    }
}
