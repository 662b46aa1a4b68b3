//! What one game shows of an attachment: its own requests at once, and those of other players at
//! the time at which it shows their hands.

mod geometry;
mod hold;
mod motion_history;
mod role;
mod state;
#[cfg(test)]
mod tests;

pub use geometry::{Blend, Grip, separation_m};
pub use hold::HoldEvent;
pub use motion_history::{FrameClocks, MotionHistory};
pub use role::{Measurement, Role};
pub use state::{AttachmentState, Outgoing};
