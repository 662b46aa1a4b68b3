//! Applies events from the server to the scene: commits, RPCs and live values.

mod answers;
pub(crate) mod apply;
mod between_rooms;
mod contacts;
pub(crate) mod fault;
mod host_role;
pub(crate) mod lifecycle;
pub(crate) mod messages;
mod nodes;
pub(crate) mod playout;
mod prefetch;
mod rejections;
pub(crate) mod reparent_limit;
mod replay;
pub(crate) mod reports;
pub(crate) mod room_lists;
pub(crate) mod rpc_call;
mod script_free;
mod view;
