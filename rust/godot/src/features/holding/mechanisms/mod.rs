//! Lets hands pull bodies on joints, such as doors, drawers and wheels.
//!
//! While a hand holds a mechanism, every game simulates it with the hands that it shows, and
//! nothing is streamed. The player who lets go last simulates it for everyone until it rests.

mod assembly;
mod carried;
mod hand;
mod mechanism;
mod parts;
mod registry;

pub(crate) use assembly::is_pulled;
pub(crate) use parts::rest_together;
pub(crate) use registry::{Mechanisms, check_joints};
