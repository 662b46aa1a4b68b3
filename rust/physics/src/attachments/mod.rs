//! What one game shows of an attachment: its own requests at once, and those of other players at
//! the time at which it shows their hands.

mod geometry;
mod role;
mod state;

pub use geometry::{Blend, Grip, separation_m};
pub use role::Role;
pub use state::{AttachmentState, GripStatus, Outgoing};
