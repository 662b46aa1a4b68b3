//! The subcommands of `synced`.

mod admin_client;
mod api_token;
mod authority;
mod backup;
mod check_update;
pub(crate) mod cluster;
pub(crate) mod maintenance;
pub(crate) mod mods;
pub(crate) mod players;
mod recording;
mod recovery_report;
mod repair;
mod reports;
mod room_health;
mod room_list;
mod room_recovery;
pub(crate) mod rooms;
pub(crate) mod serve;
mod service;
mod set_time;
pub(crate) mod status;
mod status_line;
mod status_warnings;
mod stored_data;
mod table;
mod target;
pub(crate) mod token;
