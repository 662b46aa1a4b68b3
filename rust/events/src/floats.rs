//! Writes floats to JSON, which has no numbers for infinity and NaN.

use serde::{Serialize, Serializer};

/// Serializes a float that is not finite as `"inf"`, `"-inf"` or `"nan"`, as Godot prints it.
pub(crate) struct Floats<'a, T: ?Sized>(pub(crate) &'a T);

/// A float, or nested lists of floats.
pub(crate) trait FloatData {
    fn write<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error>;
}

impl<T: FloatData + ?Sized> Serialize for Floats<'_, T> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        self.0.write(out)
    }
}

impl FloatData for f64 {
    fn write<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match *self {
            Self::INFINITY => out.serialize_str("inf"),
            Self::NEG_INFINITY => out.serialize_str("-inf"),
            number if number.is_nan() => out.serialize_str("nan"),
            number => out.serialize_f64(number),
        }
    }
}

impl FloatData for f32 {
    fn write<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        if self.is_finite() {
            out.serialize_f32(*self)
        } else {
            f64::from(*self).write(out)
        }
    }
}

impl<T: FloatData> FloatData for [T] {
    fn write<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_seq(self.iter().map(Floats))
    }
}

impl<T: FloatData, const N: usize> FloatData for [T; N] {
    fn write<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        self[..].write(out)
    }
}
