//! Lets another thread feed an `AudioStreamGeneratorPlayback`.
//!
//! The playback is a ring buffer for one writer, which the engine's audio thread reads. The engine
//! does not care which thread writes, but gdext allows calls only on the main thread.

#![allow(unsafe_code)]

use std::{
    iter, ptr,
    sync::{Arc, Mutex, PoisonError},
};

use godot::{
    classes::AudioStreamGeneratorPlayback,
    prelude::*,
    sys::{self, GodotFfi as _},
};

use super::raw::{find_method, interface};

const CLASS: &str = "AudioStreamGeneratorPlayback";
/// The signature hashes, which identify the methods in all engine versions.
const PUSH_BUFFER: i64 = 1_361_156_557;
const GET_FRAMES_AVAILABLE: i64 = 3_905_245_786;
/// `push_buffer` takes a whole array, and resizing one allocates. Samples are therefore split among
/// arrays of these lengths. One call for each sample would add a third to the thread's time.
const CHUNK_LENGTHS: [usize; 4] = [64, 16, 4, 1];

/// Where the main thread puts a generator for the feeding thread. The main thread locks it only to
/// start or stop a playback, and the feeding thread never waits for it.
#[derive(Debug, Default, Clone)]
pub(crate) struct GeneratorSlot(Arc<Mutex<Option<Generator>>>);

/// Keeps a playback alive while it is in a slot. Dropping it empties the slot.
#[derive(Debug)]
pub(crate) struct GeneratorLease {
    slot: GeneratorSlot,
    _playback: Gd<AudioStreamGeneratorPlayback>,
    _arrays: Vec<PackedVector2Array>,
}

/// A playback, as the feeding thread sees it.
#[derive(Debug)]
pub(crate) struct Generator {
    object: sys::GDExtensionObjectPtr,
    push_buffer: sys::GDExtensionMethodBindPtr,
    get_frames_available: sys::GDExtensionMethodBindPtr,
    capacity: i64,
    chunks: Vec<Chunk>,
}

/// One of the lease's arrays, and its elements.
#[derive(Debug)]
struct Chunk {
    array: sys::GDExtensionConstTypePtr,
    frames: *mut [Vector2],
}

// SAFETY: both methods touch only the ring buffer and a chunk, and the slot admits one writer.
unsafe impl Send for Generator {}

impl GeneratorSlot {
    /// Puts an empty playback into the slot, until the result is dropped.
    pub(crate) fn lend(&self, playback: Gd<AudioStreamGeneratorPlayback>) -> GeneratorLease {
        let mut arrays: Vec<PackedVector2Array> = CHUNK_LENGTHS
            .iter()
            .map(|&length| iter::repeat_n(Vector2::ZERO, length).collect())
            .collect();
        let chunks = arrays.iter_mut().map(|array| Chunk {
            frames: array.as_mut_slice(),
            array: array.sys(),
        });
        self.set(Some(Generator {
            object: playback.obj_sys(),
            push_buffer: find_method(CLASS, "push_buffer", PUSH_BUFFER).0,
            get_frames_available: find_method(CLASS, "get_frames_available", GET_FRAMES_AVAILABLE)
                .0,
            capacity: playback.get_frames_available().into(),
            chunks: chunks.collect(),
        }));
        GeneratorLease {
            slot: self.clone(),
            _playback: playback,
            _arrays: arrays,
        }
    }

    /// Calls `feed` with the slot's content, unless the main thread is replacing it.
    pub(crate) fn try_with(&self, feed: impl FnOnce(Option<&Generator>)) {
        if let Ok(generator) = self.0.try_lock() {
            feed(generator.as_ref());
        }
    }

    fn set(&self, generator: Option<Generator>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = generator;
    }
}

impl Drop for GeneratorLease {
    fn drop(&mut self) {
        self.slot.set(None);
    }
}

impl Generator {
    /// The number of samples that wait to be mixed.
    pub(crate) fn queued(&self) -> usize {
        let mut available = 0_i64;
        // SAFETY: the lease keeps the object alive while it is in the slot, whose lock the caller
        // holds. The result's type matches the signature hash.
        unsafe {
            (interface().object_method_bind_ptrcall)(
                self.get_frames_available,
                self.object,
                ptr::null(),
                (&raw mut available).cast(),
            );
        }
        usize::try_from(self.capacity - available).unwrap_or(0)
    }

    /// Appends stereo samples, and drops those that do not fit.
    pub(crate) fn push(&self, mut samples: &[[f32; 2]], volume: f32) {
        let mut has_fit = sys::GDExtensionBool::default();
        for chunk in &self.chunks {
            while let Some(part) = samples.split_off(..chunk.frames.len()) {
                // SAFETY: the lease keeps the array alive and never touches it. The engine keeps
                // no reference to it between calls.
                let frames = unsafe { &mut *chunk.frames };
                for (frame, sample) in frames.iter_mut().zip(part) {
                    *frame = Vector2::from_array(*sample) * volume;
                }
                // SAFETY: as in `queued`, and the argument's type also matches the signature hash.
                unsafe {
                    (interface().object_method_bind_ptrcall)(
                        self.push_buffer,
                        self.object,
                        &raw const chunk.array,
                        (&raw mut has_fit).cast(),
                    );
                }
            }
        }
    }
}
