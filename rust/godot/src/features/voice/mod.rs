//! Voice chat: the microphone, the voice thread, and playback at the speakers' nodes.
//!
//! ```text
//! main thread             | voice thread          | network thread
//! microphone, echo      --|-> Sender  ------------|-> server
//! outputs <- streams    <-|-- Playout per speaker |<- server
//! ```
//! The main thread only copies samples, because the engine's audio classes must be used there.

mod capture;
mod listening;
mod microphone;
mod output;
mod pass;
mod stream;
mod timeline;
mod voices;
mod worker;

pub(crate) use capture::{INPUT_SETTING, is_input_enabled};
pub(crate) use listening::{Listening, Silencing};
pub(crate) use microphone::MicrophoneFault;
pub(crate) use pass::VoicePass;
pub(crate) use voices::{VoiceClass, VoiceConfig, VoiceHandle, VoiceStatus, Voices};
