//! A workload in which players see different parts of the world, and the evidence for its checker.
//!
//! Players hide and show nodes, hand them over, change teams, make private calls and move. Each
//! text that they write is a [`Marker`], which the checker looks for in all received bytes.

mod history;
mod marker;
mod witness;
pub(crate) mod workload;

pub use history::{CommittedCall, History};
pub use marker::Marker;
pub use witness::{Evidence, Witness};
