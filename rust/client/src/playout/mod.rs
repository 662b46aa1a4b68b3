//! The playout buffer: interpolates and extrapolates other players' live data.
//!
//! ```text
//! arrivals of a player -> PlayoutDelay -> DelaySlew -> the session time to show for this player
//! samples -> Trajectory  -> PoseSmoother  -> the controller at that time
//! values  -> ValueBuffer -> StreamLag     -> the property at that time (both in a ValueStream)
//! ```
//!
//! The game shows a session time slightly in the past, so that the samples on both sides of it have
//! usually arrived. A player's trackers have one delay, and all of its values have another, which
//! may be longer. For display, trackers are predicted from there toward the present.
//!
//! Once its buffers have grown, this module only allocates for values that own heap memory.

mod delay;
mod delay_slew;
mod interpolate;
mod least_squares;
mod meaning;
mod pose_smoother;

mod stream_budget;
mod stream_lag;
mod trajectory;
mod value_buffer;

mod value_stream;
mod velocity_estimator;
mod velocity_fit;

use synced_protocol::curve::{self, rotation};

pub use curve::{
    Curve, EXTRAPOLATION_MAX, HERMITE_SPAN_MAX, JUMP_M_MIN, PREDICTION_MAX, SPEED_M_S_MAX,
    extrapolate, hermite,
};
pub(crate) use delay::{PlayoutDelay, WhenLate};
pub(crate) use rotation::{angle_between, rotation_vector_between};

pub use delay::PlayoutDelays;
pub use delay_slew::DelaySlew;
pub use interpolate::{distance, interpolate, is_spatial};
pub use meaning::{EulerOrder, Meaning};
pub use pose_smoother::{PoseSmoother, SMOOTHING, predicted_time};
pub use stream_budget::StreamBudget;
pub use trajectory::{HISTORY, TRAJECTORY_SAMPLES_MAX, Trajectory};
pub use value_buffer::{INTERPOLATION_SPAN_MAX, ValueBuffer};

pub use value_stream::ValueStream;
pub use velocity_estimator::VelocityEstimator;
pub use velocity_fit::{FittedVelocity, fit_velocity};
