//! Nodes in the hands of this player: `SyncedGrab`.
//!
//! A hold begins at once, before the session has confirmed the ownership. Once a frame, after the hands have moved,
//! [`GrabPass`] follows the answers of the session and puts what is held where its hand is.

mod actions;
mod auto_grab;
mod grabs;
mod handle;
mod hold;
mod motion_history;
mod ownership_status;
mod pass;
mod throw;

pub(crate) use actions::{begin, end, entered, left};
pub(crate) use grabs::Grabs;
pub(crate) use handle::{GrabClass, GrabHandle};
pub(crate) use ownership_status::{OwnershipStatus, can_be_taken, is_free};
pub(crate) use pass::GrabPass;
