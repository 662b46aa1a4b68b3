//! The workload for comparing libraries: objects that move 60 times per second, and clients that
//! observe them.

use std::f64::consts::TAU;

use glam::DVec2;

use crate::report::samples::RunSettings;

/// The size of the workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MovingObjects {
    /// The number of moving objects.
    pub(crate) objects: u32,
    /// The number of observing clients.
    pub(crate) clients: u32,
    /// The packet loss to and from the measured client, in percent.
    pub(crate) loss_percent: u16,
}

impl MovingObjects {
    /// Creates a workload without packet loss.
    pub(crate) const fn new(objects: u32, clients: u32) -> Self {
        Self {
            objects,
            clients,
            loss_percent: 0,
        }
    }

    /// The workload's settings, as shown in the report.
    pub(crate) fn settings(self) -> RunSettings {
        RunSettings::new([
            ("objects", self.objects),
            ("clients", self.clients),
            ("loss_percent", self.loss_percent.into()),
        ])
    }
}

/// The radius of the circle on which every object moves, in meters. Must match `peers_world.gd`.
pub(crate) const RADIUS_M: f64 = 0.5;
/// The duration of one revolution, in microseconds.
const PERIOD_USEC: f64 = 2e6;
/// The phase offset between consecutive objects, in radians.
const STEP_RAD: f64 = 0.37;

/// An object's position in meters, at a Unix time in microseconds.
pub(crate) fn position(object: u32, at_usec: f64) -> DVec2 {
    let angle = TAU * (at_usec / PERIOD_USEC).fract() + STEP_RAD * f64::from(object);
    RADIUS_M * DVec2::from_angle(angle)
}
