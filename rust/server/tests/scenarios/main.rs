//! Scenarios of the `synced` program, in processes of its own.

#![cfg(unix)]
#![expect(clippy::panic, clippy::unwrap_used, reason = "so a test fails")]

mod support;

mod configuration;
mod creating;
mod mods;
mod operating;
mod recovering;
mod serving;
mod tokens;
