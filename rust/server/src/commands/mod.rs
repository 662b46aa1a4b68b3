//! The subcommands of `synced`.

mod admin_client;
pub(crate) mod api_token;
mod authority;
pub(crate) mod backup;
pub(crate) mod check_update;
pub(crate) mod cluster;
pub(crate) mod maintenance;
pub(crate) mod mods;
pub(crate) mod players;
pub(crate) mod recording;
mod recovery_report;
pub(crate) mod repair;
mod reports;
mod room_health;
mod room_list;
mod room_recovery;
pub(crate) mod rooms;
pub(crate) mod serve;
mod service;
pub(crate) mod status;
mod status_line;
pub(crate) mod stored_data;
mod table;
mod target;
pub(crate) mod token;
