//! Lets another thread open and read the engine's microphone.
//!
//! Opening can take most of a second, and each read waits for the mixer. The audio drivers do not
//! care which thread calls them, but gdext allows calls only on the main thread.

#![allow(unsafe_code)]

use std::{ffi::CStr, ptr, slice};

use godot::{
    classes::{AudioServer, Os},
    global::Error,
    obj::EngineEnum,
    prelude::*,
    sys,
};

use super::raw::{find_method, interface};

/// The memory of a String or a packed array. Zeros are an empty one, to which a call can assign.
type Storage = [usize; 2];
const _: () = assert!(size_of::<PackedVector2Array>() <= size_of::<Storage>());

/// A method of a singleton.
#[derive(Debug, Clone, Copy)]
struct Method(sys::GDExtensionObjectPtr, sys::GDExtensionMethodBindPtr);

/// The input methods of `AudioServer`, and the permissions of `OS`. It must be dropped before the
/// engine frees those singletons.
#[derive(Debug)]
pub(crate) struct AudioInput {
    granted_permissions: Method,
    request_permission: Method,
    device_list: Method,
    device: Method,
    set_active: Method,
    buffer_length: Method,
    frames_available: Method,
    frames: Method,
    mix_rate: Method,
    time_to_next_mix: Method,
}

// SAFETY: the drivers guard the state that they share with their own threads. The rest is touched
// only through the game's one `AudioInput`, except for PulseAudio's `device_list`.
unsafe impl Send for AudioInput {}

impl AudioInput {
    /// Looks up the methods by their signature hashes, which are the same in all engine versions.
    pub(crate) fn find() -> Self {
        let (os, server) = (
            Os::singleton().obj_sys(),
            AudioServer::singleton().obj_sys(),
        );
        let of_os = |name, hash| Method(os, find_method("OS", name, hash).0);
        let of_server = |name, hash| Method(server, find_method("AudioServer", name, hash).0);
        Self {
            granted_permissions: of_os("get_granted_permissions", 1_139_954_409),
            request_permission: of_os("request_permission", 2_323_990_056),
            device_list: of_server("get_input_device_list", 2_981_934_095),
            device: of_server("get_input_device", 2_841_200_299),
            set_active: of_server("set_input_device_active", 1_413_768_114),
            buffer_length: of_server("get_input_buffer_length_frames", 2_455_072_627),
            frames_available: of_server("get_input_frames_available", 2_455_072_627),
            frames: of_server("get_input_frames", 2_649_534_757),
            mix_rate: of_server("get_input_mix_rate", 1_740_695_150),
            time_to_next_mix: of_server("get_time_to_next_mix", 1_740_695_150),
        }
    }

    pub(crate) fn granted_permissions(&self) -> Vec<String> {
        // SAFETY: here and below, the types match the method's signature hash.
        unsafe { strings(self.granted_permissions.call(&())) }
    }

    pub(crate) fn request_permission(&self, name: &CStr) {
        let mut text = Storage::default();
        // SAFETY: the name is NUL-terminated, and the String is destroyed once.
        unsafe {
            (interface().string_new_with_utf8_chars)((&raw mut text).cast(), name.as_ptr());
            let _: u8 = self.request_permission.call(&text);
            destroy(text, VariantType::STRING);
        }
    }

    /// With PulseAudio, only the main thread may call this.
    pub(crate) fn device_list(&self) -> Vec<String> {
        // SAFETY: see above.
        unsafe { strings(self.device_list.call(&())) }
    }

    pub(crate) fn device(&self) -> String {
        // SAFETY: see above.
        unsafe {
            let name: Storage = self.device.call(&());
            let copy = string((&raw const name).cast());
            destroy(name, VariantType::STRING);
            copy
        }
    }

    pub(crate) fn set_active(&self, is_active: bool) -> Error {
        // SAFETY: see above.
        let code: i64 = unsafe { self.set_active.call(&u8::from(is_active)) };
        Error::try_from_ord(code as i32).unwrap_or(Error::FAILED)
    }

    pub(crate) fn buffer_length(&self) -> i64 {
        // SAFETY: see above.
        unsafe { self.buffer_length.call(&()) }
    }

    pub(crate) fn frames_available(&self) -> i64 {
        // SAFETY: see above.
        unsafe { self.frames_available.call(&()) }
    }

    /// Appends the next `count` stereo samples, or nothing if there are fewer.
    pub(crate) fn read(&self, count: usize, samples: &mut Vec<Vector2>) {
        let (wanted, element) = (
            count as i64,
            interface().packed_vector2_array_operator_index_const,
        );
        // SAFETY: see above. The engine returns null for an index that is out of bounds, so the
        // array has all `count` elements.
        unsafe {
            let array: Storage = self.frames.call(&wanted);
            if !element((&raw const array).cast(), wanted - 1).is_null() {
                let first = element((&raw const array).cast(), 0);
                samples.extend_from_slice(slice::from_raw_parts(first.cast(), count));
            }
            destroy(array, VariantType::PACKED_VECTOR2_ARRAY);
        }
    }

    pub(crate) fn mix_rate(&self) -> f64 {
        // SAFETY: see above.
        unsafe { self.mix_rate.call(&()) }
    }

    pub(crate) fn time_to_next_mix(&self) -> f64 {
        // SAFETY: see above.
        unsafe { self.time_to_next_mix.call(&()) }
    }
}

impl Method {
    /// # Safety
    /// The types must be the engine's encodings of the method's result, and of its argument if it
    /// has one.
    unsafe fn call<Argument, Result: Default>(self, argument: &Argument) -> Result {
        let (arguments, mut result) = ([ptr::from_ref(argument).cast()], Result::default());
        let call = interface().object_method_bind_ptrcall;
        // SAFETY: the singleton outlives the `AudioInput`, and the caller vouches for the types.
        unsafe { call(self.1, self.0, arguments.as_ptr(), (&raw mut result).cast()) };
        result
    }
}

/// # Safety
/// `array` must be an owned `PackedStringArray`.
unsafe fn strings(array: Storage) -> Vec<String> {
    let element = interface().packed_string_array_operator_index_const;
    // SAFETY: the engine returns null beyond the last element.
    unsafe {
        let all = (0..).map(|index| element((&raw const array).cast(), index));
        let all = all.take_while(|text| !text.is_null());
        let copies = all.map(|text| string(text.cast())).collect();
        destroy(array, VariantType::PACKED_STRING_ARRAY);
        copies
    }
}

/// # Safety
/// `text` must point to a String.
unsafe fn string(text: sys::GDExtensionConstStringPtr) -> String {
    let encode = interface().string_to_utf8_chars;
    // SAFETY: the engine writes at most the given number of bytes.
    unsafe {
        let length = encode(text, ptr::null_mut(), 0);
        let mut bytes = vec![0_u8; length as usize];
        encode(text, bytes.as_mut_ptr().cast(), length);
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// # Safety
/// `value` must be an owned value of this type.
unsafe fn destroy(mut value: Storage, kind: VariantType) {
    // SAFETY: the destructor is that of the value's type.
    unsafe {
        if let Some(destructor) = (interface().variant_get_ptr_destructor)(kind.ord() as _) {
            destructor((&raw mut value).cast());
        }
    }
}
