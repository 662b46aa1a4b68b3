//! The connection to the session, its rooms and its players.

pub(super) mod connection;
pub(super) mod guest_paths;
pub(super) mod invitation;
pub(super) mod local_session;
pub(super) mod loss;
pub(super) mod peer;
pub(super) mod presence;
pub(super) mod replay;
pub(super) mod room_change;
pub(super) mod room_requests;
pub(super) mod route;
pub(super) mod threads;
pub(super) mod world_saves;
