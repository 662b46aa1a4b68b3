//! Optional script arguments: arrays and dictionaries that are empty by default.

#![allow(unsafe_code)]

use std::ops::Deref;

use godot::{
    meta::{GodotConvert, GodotImmutable},
    prelude::*,
};

/// An `Array` of any element type that is empty by default.
#[derive(Debug, Clone, GodotConvert)]
#[godot(transparent)]
pub(crate) struct OptionalArray(AnyArray);

/// A `Dictionary` that is empty by default.
#[derive(Debug, Clone, GodotConvert)]
#[godot(transparent)]
pub(crate) struct OptionalDictionary(VarDictionary);

impl Default for OptionalArray {
    fn default() -> Self {
        Self(VarArray::new().into_read_only().upcast_any_array())
    }
}

impl Default for OptionalDictionary {
    fn default() -> Self {
        Self(VarDictionary::new().into_read_only())
    }
}

// SAFETY: the only default that this crate registers is the empty, read-only array above, which
// cannot be modified. Its reference count is atomic.
unsafe impl GodotImmutable for OptionalArray {}

// SAFETY: same as for `OptionalArray`.
unsafe impl GodotImmutable for OptionalDictionary {}

impl Deref for OptionalArray {
    type Target = AnyArray;

    fn deref(&self) -> &AnyArray {
        &self.0
    }
}

impl Deref for OptionalDictionary {
    type Target = VarDictionary;

    fn deref(&self) -> &VarDictionary {
        &self.0
    }
}
