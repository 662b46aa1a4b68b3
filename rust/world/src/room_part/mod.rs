//! Turns what a client addresses to a room into ordinary guards and steps. A leader does this on
//! the world that has all appended entries, just before it appends the intent.

mod operations;
mod transfer;

pub use operations::add_operations;
pub use transfer::{Arrivals, export_scenes, import_scenes};
