//! Lets another thread feed an `AudioStreamGeneratorPlayback`.
//!
//! The playback is a ring buffer for one writer, which the engine's audio thread reads. The engine
//! does not care which thread writes, but gdext allows calls only on the main thread.

#![allow(unsafe_code)]

use std::{
    ptr,
    sync::{Arc, Mutex, PoisonError},
};

use godot::{classes::AudioStreamGeneratorPlayback, prelude::*, sys};

use super::raw::{find_method, interface};

const CLASS: &str = "AudioStreamGeneratorPlayback";
/// The signature hashes, which identify the methods in all engine versions.
const PUSH_FRAME: i64 = 3_975_407_249;
const GET_FRAMES_AVAILABLE: i64 = 3_905_245_786;

/// Where the main thread puts a generator for the feeding thread. The main thread locks it only to
/// start or stop a playback, and the feeding thread never waits for it.
#[derive(Debug, Default, Clone)]
pub(crate) struct GeneratorSlot(Arc<Mutex<Option<Generator>>>);

/// Keeps a playback alive while it is in a slot. Dropping it empties the slot.
#[derive(Debug)]
pub(crate) struct GeneratorLease {
    slot: GeneratorSlot,
    _playback: Gd<AudioStreamGeneratorPlayback>,
}

/// A playback, as the feeding thread sees it.
#[derive(Debug)]
pub(crate) struct Generator {
    object: sys::GDExtensionObjectPtr,
    push_frame: sys::GDExtensionMethodBindPtr,
    get_frames_available: sys::GDExtensionMethodBindPtr,
    capacity: i64,
}

// SAFETY: both methods touch only the playback's ring buffer, and the slot admits one writer.
unsafe impl Send for Generator {}

impl GeneratorSlot {
    /// Puts an empty playback into the slot, until the result is dropped.
    pub(crate) fn lend(&self, playback: Gd<AudioStreamGeneratorPlayback>) -> GeneratorLease {
        self.set(Some(Generator {
            object: playback.obj_sys(),
            push_frame: find_method(CLASS, "push_frame", PUSH_FRAME).0,
            get_frames_available: find_method(CLASS, "get_frames_available", GET_FRAMES_AVAILABLE)
                .0,
            capacity: playback.get_frames_available().into(),
        }));
        GeneratorLease {
            slot: self.clone(),
            _playback: playback,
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

    /// Appends mono samples, and drops those that do not fit. `push_buffer` would need an array of
    /// the engine, which allocates.
    pub(crate) fn push(&self, samples: &[f32], volume: f32) {
        let call = interface().object_method_bind_ptrcall;
        let mut has_fit = sys::GDExtensionBool::default();
        for sample in samples {
            let frame = Vector2::splat(sample * volume);
            let argument = (&raw const frame).cast();
            // SAFETY: as above, and so does the type of the one argument.
            unsafe {
                call(
                    self.push_frame,
                    self.object,
                    &raw const argument,
                    (&raw mut has_fit).cast(),
                );
            }
        }
    }
}
