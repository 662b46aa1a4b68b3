//! Optional script arguments: arrays and dictionaries that are empty by default, and enums.

#![allow(unsafe_code)]

use std::ops::Deref;

use godot::{
    meta::{GodotConvert, GodotImmutable, conv::ByValue, shape::GodotShape},
    prelude::*,
};

/// An `Array` of any element type that is empty by default.
#[derive(Debug, Clone, GodotConvert)]
#[godot(transparent)]
pub(crate) struct OptionalArray(AnyArray);

/// A `Dictionary` that is empty by default.
#[derive(Debug, Clone, GodotConvert)]
#[godot(transparent)]
pub(crate) struct OptionalDictionary(pub VarDictionary);

/// A `MultiplayerPeer.TransferMode`. A script can pass any integer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TransferModeValue(pub i64);

impl TransferModeValue {
    pub(crate) const RELIABLE: Self = Self(2);
}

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

// SAFETY: an integer shares no state.
unsafe impl GodotImmutable for TransferModeValue {}

impl GodotConvert for TransferModeValue {
    type Via = i64;

    fn godot_shape() -> GodotShape {
        super::enums::shape("MultiplayerPeer.TransferMode")
    }
}

impl ToGodot for TransferModeValue {
    type Pass = ByValue;

    fn to_godot(&self) -> i64 {
        self.0
    }
}

impl FromGodot for TransferModeValue {
    fn try_from_godot(value: i64) -> Result<Self, ConvertError> {
        Ok(Self(value))
    }
}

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
