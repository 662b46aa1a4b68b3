//! Speaks into the microphones of real Godot processes, and records what they play.

mod recording;
mod sound_server;

pub use recording::Recording;
pub use sound_server::{Recorder, SoundServer};
