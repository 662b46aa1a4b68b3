//! Applies events from the server to the scene: commits, RPCs and live values.

pub(crate) mod answers;
pub(crate) mod apply;
mod between_rooms;
pub(crate) mod fault;
mod host_role;
pub(crate) mod lifecycle;
pub(crate) mod messages;
pub(crate) mod nodes;
mod players;
pub(crate) mod playout;
mod prefetch;
mod rejections;
mod rejoin;
mod replay;
pub(crate) mod reports;
pub(crate) mod room_lists;
pub(crate) mod rpc_call;
mod script_free;
mod unsent;
