//! Implements `SyncedGrab`: nodes held by this player's hands.
//!
//! A hold is a source of attachments. It adds what only the holder needs: a second hand, the grip
//! that ends it, and the motion for a throw.

mod actions;
mod auto_grab;
mod events;
mod grabs;
mod grip_points;
mod handle;
mod hold;
mod holding_hand;
mod ownership_status;
mod pass;
mod throw;

pub(crate) use actions::{announce, begin, end, let_go};
pub(crate) use events::react;
pub(crate) use grabs::Grabs;
pub(crate) use handle::{GrabClass, GrabHandle};
pub(crate) use ownership_status::{OwnershipStatus, can_be_taken};
pub(crate) use pass::GrabPass;
