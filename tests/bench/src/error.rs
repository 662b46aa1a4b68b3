//! The error of a failed measurement.

use std::fmt;

/// Why a measurement failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BenchError(String);

/// The result of a step of a measurement.
pub type BenchResult<T = ()> = Result<T, BenchError>;

impl BenchError {
    /// An error with this text.
    pub fn new(text: impl fmt::Display) -> Self {
        Self(text.to_string())
    }
}
