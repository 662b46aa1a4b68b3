//! The games, servers and files of earlier releases, against the current ones.

#![expect(clippy::unwrap_used, reason = "so a test fails")]

mod baseline;
mod files;
mod scene;
mod transcripts;
