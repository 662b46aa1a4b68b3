//! The errors of speech processing.

/// Why speech cannot be processed.
#[derive(Debug, thiserror::Error)]
pub enum VoiceError {
    /// An audio device has this unsupported sample rate, in hertz.
    #[error("the audio device's sample rate of {0} Hz is not supported; set it to 48000 Hz")]
    SampleRate(u32),
    /// libopus could not be set up, which happens only without free memory.
    #[error("the voice codec could not be started: {0}")]
    Codec(#[from] opus::Error),
}
