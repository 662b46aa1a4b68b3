//! The games, servers and files of earlier releases, against the current ones.

mod baseline;
mod files;
mod scene;
mod transcripts;
