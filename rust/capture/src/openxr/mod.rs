//! Samples controllers at 1 kHz on an OpenXR session that the engine has opened.
//!
//! ```text
//! session (main thread) --commands--> sampler_thread -> channel -> ring buffers
//!                                           +-> functions of the runtime
//! ```

mod actions;
mod channel;
mod convert;
mod functions;
#[cfg(target_os = "android")]
mod java;
mod layer;
mod sampler_thread;
mod session;
mod space_mapping;
mod spaces;

pub use convert::is_plausible_position;
pub use functions::{Enabled, Runtime, TIME_EXTENSION};
pub use layer::NAME as LAYER_NAME;
pub use session::{PlaySpace, SampledSession};
pub(crate) use space_mapping::angle_between;
pub use spaces::{HandPose, ReferenceSpace};
