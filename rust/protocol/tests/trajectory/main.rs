//! The codec of controller samples on realistic hand motion: size, error bounds, allocations.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod allocations;
mod precision;
mod reference_decoder;
mod size;
