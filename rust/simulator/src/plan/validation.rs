//! The limits of the values in a plan.

use std::fmt;

/// The largest probability in a plan: above it, nothing arrives in time.
pub const PROBABILITY_MAX: f64 = 0.9;
/// The largest drift of a clock, in ppm: the lease tolerates as much between two servers.
pub const DRIFT_PPM_MAX: u32 = 500;

/// Why a plan is invalid, and what is valid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanError(String);

impl fmt::Display for PlanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for PlanError {}

impl PlanError {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self(what.into())
    }
}

pub(crate) fn within(name: &str, value: u64, min: u64, max: u64) -> Result<(), PlanError> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(PlanError(format!(
        "{name} must be between {min} and {max}, got {value}"
    )))
}

pub(crate) fn probability(name: &str, value: f64) -> Result<(), PlanError> {
    if (0.0..=PROBABILITY_MAX).contains(&value) {
        return Ok(());
    }
    Err(PlanError(format!(
        "{name} must be between 0 and {PROBABILITY_MAX}, got {value}"
    )))
}
