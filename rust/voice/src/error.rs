//! The errors of speech processing.

/// Why speech cannot be processed.
#[derive(Debug, thiserror::Error)]
pub enum VoiceError {
    /// An audio device has this unsupported sample rate, in hertz.
    #[error("the audio device's sample rate of {0} Hz is not supported; set it to 48000 Hz")]
    SampleRate(u32),
    /// A noise model or a set of head-related responses cannot be read.
    #[error("the file is missing, damaged or of another format")]
    Data,
    /// The binaural renderer has rejected its configuration.
    #[error("binaural rendering failed: {0}")]
    Renderer(#[from] sofar::render::Error),
    /// The [`RenderLoad`](crate::RenderLoad) is too high.
    #[error("this device is too slow for binaural rendering")]
    TooSlow,
    /// libopus could not be set up, which happens only without free memory.
    #[error("the voice codec could not be started: {0}")]
    Codec(#[from] opus::Error),
}
