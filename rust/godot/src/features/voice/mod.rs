//! Voice chat: the microphone, the voice thread, and playback at the speakers' nodes.
//!
//! ```text
//! main thread             | voice thread          | network thread
//! microphone, echo      --|-> Sender  ------------|-> server
//! audio players, volumes -|-> Playout per speaker |<- server
//! ```
//! The microphone's samples come from a thread of their own, in `input`.
//! The voice thread writes to the audio players' generators, so a long frame does not affect them.

mod capture;
mod data;
mod ears;
mod input;
mod listening;
mod output;
mod pass;
mod shutter;
mod stream;
mod voices;
mod worker;

pub(crate) use capture::{INPUT_SETTING, is_input_enabled};
pub(crate) use input::MicrophoneFault;
pub(crate) use listening::Listening;
pub(crate) use pass::VoicePass;
pub(crate) use voices::{VoiceClass, VoiceConfig, VoiceHandle, VoiceStatus, Voices};
