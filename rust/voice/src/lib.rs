//! Speech processing: from microphone samples to encoded frames, and back to samples.
//!
//! A [`Sender`] turns a microphone's samples into frames, and one [`Playout`] per remote speaker
//! turns frames into samples. Neither reads a clock: all times are arguments, on the local clock.
//!
//! The delay from mouth to ear, apart from the devices and the network:
//!
//! | Stage | Milliseconds |
//! |---|---|
//! | Resampling from 44.1 kHz | 0.7 |
//! | Echo cancellation, if enabled | 5 |
//! | Noise suppression and speech detection | 13.5 |
//! | Filling a frame | 20 |
//! | The codec's lookahead | 6.5 |
//! | The jitter buffer's margin | 3 |
//! | Waiting for error correction, only while frames get lost | 18 |
//! | Binaural rendering by a [`Spatializer`] | 1.2 |

mod binaural;
mod error;
mod limiter;
mod loudness;
mod playout;
mod sender;
pub mod timeline;
mod units;

pub use binaural::{Hrtf, RenderLoad, Spatializer};
pub use error::VoiceError;
pub use playout::Playout;
pub use sender::{Activation, BITRATES, DEFAULT_BITRATE, NoiseModel, Sender, SenderSettings};
pub use units::SAMPLE_RATE;
