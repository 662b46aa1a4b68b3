//! Networked physics: the decisions that one player makes about a body, and how other players
//! follow them.
//!
//! Every client simulates every body that is not being held, so interactions take effect
//! immediately. One player's simulation is authoritative and corrects the others. This follows
//! Glenn Fiedler's "Networked Physics in Virtual Reality", with the server as the arbiter.

mod approach;
mod correction;
mod flight;
mod flight_path;
mod local_push;
mod received_motion;
mod rest_detector;
mod send_queue;
mod smooth_tick_clock;
mod takeover;
mod tick_clock;

pub use approach::{Anchor, Approach, Course, FLIGHT_SPEED_MIN};
pub use correction::{
    BodyCorrection, BodyOffset, extrapolated, is_discontinuous, nearly_rests_alike,
};
pub use flight::{Airspace, Flight, FlightStep};
pub use local_push::{LocalPushes, PushContext, Velocities};
pub use received_motion::{BodyMotion, ReceivedMotion};
pub use rest_detector::RestDetector;
pub use send_queue::{SendPriority, SendQueue};
pub use smooth_tick_clock::SmoothTickClock;
pub use takeover::{SILENCE_MAX, takes_over};
pub use tick_clock::TickClock;
