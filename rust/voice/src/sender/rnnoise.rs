//! Bindings to RNNoise (<https://gitlab.xiph.org/xiph/rnnoise>), a neural noise suppressor.

#![allow(unsafe_code)]

use std::{
    ffi::{c_int, c_void},
    ptr::NonNull,
    sync::Arc,
};

use crate::{
    error::VoiceError,
    units::{BLOCK_SAMPLES, Block, PCM_SCALE},
};

/// The delay of [`Denoiser::apply`].
pub(super) const DELAY_SAMPLES: usize = 2 * BLOCK_SAMPLES;
/// Later samples have too little weight in RNNoise's window to be estimated.
pub(super) const PREVIEW_SAMPLES: usize = BLOCK_SAMPLES * 3 / 4;

unsafe extern "C" {
    fn synced_rnnoise_create(weights: *const u32, bytes: c_int) -> *mut c_void;
    fn synced_rnnoise_preview(state: *const c_void, output: *mut f32, samples: c_int);
    fn rnnoise_process_frame(state: *mut c_void, output: *mut f32, input: *const f32) -> f32;
    fn rnnoise_destroy(state: *mut c_void);
}

/// The weights of the network that suppresses noise and detects speech. Clones share them.
#[derive(Clone)]
pub struct NoiseModel {
    /// Words have the alignment that the network's floats need.
    weights: Arc<[u32]>,
}

impl NoiseModel {
    /// Reads a file that RNNoise's `dump_weights_blob` has written. The file must be a part of the
    /// game, because RNNoise checks only the sizes of its arrays, and trusts their contents.
    ///
    /// # Errors
    /// If the file lacks a layer, or has one of another size.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, VoiceError> {
        let words = bytes.as_chunks().0.iter().copied();
        let weights = words.map(u32::from_ne_bytes).collect();
        let model = Self { weights };
        Denoiser::new(&model).map(|_| model)
    }
}

pub(super) struct Denoiser {
    state: NonNull<c_void>,
    /// The state points into the weights.
    _model: NoiseModel,
}

impl Denoiser {
    pub(super) fn new(model: &NoiseModel) -> Result<Self, VoiceError> {
        let bytes = c_int::try_from(size_of_val(&*model.weights)).or(Err(VoiceError::Data))?;
        // SAFETY: the weights have this length, and outlive the state.
        let state = unsafe { synced_rnnoise_create(model.weights.as_ptr(), bytes) };
        Ok(Self {
            state: NonNull::new(state).ok_or(VoiceError::Data)?,
            _model: model.clone(),
        })
    }

    /// Removes the noise, and returns the probability that the sound has speech.
    pub(super) fn apply(&mut self, block: &mut Block) -> f32 {
        let input = block.map(|sample| sample * PCM_SCALE);
        // SAFETY: the state is alive, and both arrays have the length of RNNoise's frames.
        let probability = unsafe {
            rnnoise_process_frame(self.state.as_ptr(), block.as_mut_ptr(), input.as_ptr())
        };
        *block = block.map(|sample| sample / PCM_SCALE);
        probability
    }

    /// Estimates the first samples that the next call of [`Self::apply`] will return.
    pub(super) fn preview(&self) -> [f32; PREVIEW_SAMPLES] {
        let mut samples = [0.0; PREVIEW_SAMPLES];
        // SAFETY: the state is alive, and the array is shorter than RNNoise's frames.
        unsafe {
            synced_rnnoise_preview(
                self.state.as_ptr(),
                samples.as_mut_ptr(),
                PREVIEW_SAMPLES as c_int,
            );
        }
        samples.map(|sample| sample / PCM_SCALE)
    }
}

impl Drop for Denoiser {
    fn drop(&mut self) {
        // SAFETY: RNNoise has allocated the state, which is not used again.
        unsafe { rnnoise_destroy(self.state.as_ptr()) }
    }
}
