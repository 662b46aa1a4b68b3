//! Speech processing: from microphone samples to encoded frames, and back to samples.
