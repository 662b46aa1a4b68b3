//! Starts a session and runs the per-frame passes. Also contains the session's settings and
//! statistics.

pub(crate) mod commands;
pub(crate) mod device_key;
pub(crate) mod frame;
pub(crate) mod mods;
pub(crate) mod monitors;
pub(crate) mod network;
pub(crate) mod network_conditions;
pub(crate) mod options;
pub(crate) mod replay;
pub(crate) mod room_cache;
pub(crate) mod room_change;
pub(crate) mod room_options;
pub(crate) mod saved_world;
pub(crate) mod server_log;
pub(crate) mod settings;
pub(crate) mod statistics;
pub(crate) mod tuning;
