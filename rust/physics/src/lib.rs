//! Shared physics: what one player decides about a body, and how other players follow.
//!
//! Every game simulates every body that is not being held, so interactions take effect at once. One
//! player's simulation is authoritative and corrects the others. This follows Glenn Fiedler's
//! "Networked Physics in Virtual Reality" (2018), with the server as the arbiter.
//!
//! | type | purpose |
//! |---|---|
//! | [`Body`] | the state machine of one body |
//! | [`PhysicsPass`] | runs the active bodies in each tick: senses, steps, claims and reports |
//! | [`EngineBody`], [`Scene`] | what the extension and the simulator implement |
//! | [`NodeOwnership`], [`Mover`] | who moves a body |
//! | [`AttachmentState`] | what holds a node on this screen |
//! | [`Pull`] | how hands move a body on a joint |
//! | [`HandOver`] | who simulates that body after the hands have let go |
//! | [`ContactRecords`] | the contacts that the log has confirmed |
//! | [`Arbiter`] | the contacts between the things of two players |
//!
//! Positions are in meters in shared space. Times are local unless they are called session times.
//! All tuned values are in `thresholds.rs`.

mod anchor_frame;
mod arbitration;
mod attachments;
mod body;
mod contacts;
mod correction;
mod engine;
mod flight;
mod hand_over;
mod outcomes;
mod ownership;
mod pass;
mod pull;
mod received_motion;
mod rest_detector;
mod scene;
mod send_queue;
mod smooth_tick_clock;
mod takeover;
mod thresholds;
mod tick;
mod tick_clock;

pub use arbitration::{
    Arbiter, ColliderSpec, ColliderState, ContactNode, Convex, Favored, Forecast, Jurisdiction,
    Shape, Shot,
};
pub use attachments::{
    AttachmentState, Blend, FrameClocks, Grip, HoldEvent, Measurement, MotionHistory, Outgoing,
    Role, separation_m,
};
pub use body::{Body, BodyConfig, BodyEvent, Placement};
pub use correction::{BodyOffset, lost_motion};
pub use engine::{
    AnchorFrame, AreaEntry, Command, EngineBody, Mode, ObjectId, Obstruction, Response, Velocities,
};
pub use hand_over::{HandOver, Successor};
pub use outcomes::{ContactRecords, ReportedContact};
pub use ownership::{Mover, NodeOwnership};
pub use pass::{Deferred, PhysicsPass, SweptCollision, receive_notice};
pub use pull::{Arm, HandTrack, Pull};
pub use received_motion::BodyMotion;
pub use scene::{AnchorKind, AnchorNode, BodyMut, Collider, Request, Scene};
pub use smooth_tick_clock::SmoothTickClock;
pub use takeover::SimulatorActivity;
pub use thresholds::{
    CARRIED_REST_TIME_MAX, PENETRATION_M, REPORTED_COLLISIONS, RESTS_PER_TRANSACTION,
    STICKING_TIME_MAX, VIEW_EDGE_M,
};
