//! The limits of the values in a plan.

/// The maximum probability in a plan. With more loss, no message arrives in time.
pub const PROBABILITY_MAX: f64 = 0.9;
/// The maximum drift of a clock, in ppm. The lease tolerates this drift between two servers.
pub const DRIFT_PPM_MAX: u32 = 500;

/// An error in a plan. The message includes the valid values.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct PlanError(String);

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
