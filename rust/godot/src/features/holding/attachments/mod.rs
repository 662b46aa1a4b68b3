//! Applies attachments to the scene. `synced_physics` decides which ones this game shows.

pub(crate) mod holders;
pub(crate) mod mounted;
mod mounting;
mod placement;
mod requests;
pub(crate) mod rescue;
pub(crate) mod resting;
pub(crate) mod sticking;
pub(crate) mod whole;

pub(crate) use mounting::{drop_from_hand, set_dropped, update, update_node};
pub(crate) use placement::{Moment, grip, grips, place, place_node, receive};
pub(crate) use requests::send;
