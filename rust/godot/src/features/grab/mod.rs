//! Implements `SyncedGrab`: nodes held by this player's hands.
//!
//! A hold starts immediately, before the session has confirmed ownership. Once per frame, after the
//! hands have moved, [`GrabPass`] processes the session's responses and moves held nodes to their
//! hands.

mod actions;
mod auto_grab;
mod carry_over;
mod grabs;
mod handle;
mod hold;
mod holding_hand;
mod motion_history;
mod ownership_status;
mod pass;
mod throw;

pub(crate) use actions::{begin, end, let_go};
pub(crate) use carry_over::CarriedHolds;
pub(crate) use grabs::Grabs;
pub(crate) use handle::{GrabClass, GrabHandle};
pub(crate) use holding_hand::Trigger;
pub(crate) use ownership_status::{OwnershipStatus, can_be_taken, is_free};
pub(crate) use pass::GrabPass;
