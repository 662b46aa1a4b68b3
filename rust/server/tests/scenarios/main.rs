//! Runs the `synced` program as a child process.

#![cfg(target_os = "linux")]
#![expect(clippy::panic, clippy::unwrap_used, reason = "so a test fails")]

mod support;

mod api;
mod audit;
mod backups;
mod configuration;
mod creating;
mod hostile_text;
mod keeping;
mod mods;
mod operating;
mod player_data;
mod privacy;
mod recovering;
mod reports;
mod rooms;
mod serving;
mod setting_time;
mod stored_data;
mod tokens;
