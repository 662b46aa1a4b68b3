//! The routes for operating servers, rooms and players.

pub(crate) mod events;
pub(crate) mod internal;
pub(crate) mod maintenance;
pub(crate) mod players;
pub(crate) mod recording;
pub(crate) mod reports;
pub(crate) mod rooms;
pub(crate) mod servers;
pub(crate) mod stored_data;
pub(crate) mod worlds;
