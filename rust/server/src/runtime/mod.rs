//! Starts, supervises and stops a server.

pub(crate) mod admin_file;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub(crate) mod allocator;
mod announcement;
mod api;
pub(crate) mod certificates;
mod cluster_member;
pub(crate) mod cluster_store;
mod deployment;
mod disk;
mod disk_metrics;
mod export;
mod feed_readers;
mod game_servers;
mod leaderless;
pub(crate) mod logging;
mod mod_files;
mod monitored_server;
pub(crate) mod name_lookup;
pub(crate) mod scene_rules;
pub(crate) mod signals;
mod standalone;
pub(crate) mod start;
mod stats_file;
mod stop_requests;
mod supervisor;
pub(crate) mod watched_file;
#[cfg(windows)]
pub(crate) mod windows_timer;
pub(crate) mod world_dir;
pub(crate) mod world_keys;
