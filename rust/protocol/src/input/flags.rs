//! The flags of a sample: keyframe, jump, changed controls.

use super::controls::QuantizedControls;
use crate::{
    bits::{BitReader, BitWriter},
    error::DecodeError,
};

/// The flags of a sample. They are encoded as a single zero bit if they match the expected flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SampleFlags {
    /// Whether the sample is coded without prediction. This applies to the first sample of a batch
    /// and to every jump.
    pub(super) is_keyframe: bool,
    pub(super) is_jump: bool,
    pub(super) controls: QuantizedControls,
}

impl SampleFlags {
    /// The expected flags of the first sample in a batch.
    pub(super) const FIRST: Self = Self {
        is_keyframe: true,
        is_jump: false,
        controls: QuantizedControls::NONE,
    };

    /// Returns the expected flags of the next sample.
    pub(super) const fn expected_next(self) -> Self {
        Self {
            is_keyframe: false,
            is_jump: false,
            controls: self.controls,
        }
    }

    pub(super) fn put(self, expected: Self, writer: &mut BitWriter<'_>) {
        writer.put(u32::from(self != expected), 1);
        if self == expected {
            return;
        }
        if !expected.is_keyframe {
            writer.put(u32::from(self.is_keyframe), 1);
        }
        if self.is_keyframe {
            writer.put(u32::from(self.is_jump), 1);
        }
        self.controls.put(expected.controls, writer);
    }

    #[inline]
    pub(super) fn take(expected: Self, reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        if reader.take(1)? == 0 {
            return Ok(expected);
        }
        let is_keyframe = expected.is_keyframe || reader.take(1)? == 1;
        let is_jump = is_keyframe && reader.take(1)? == 1;
        let controls = QuantizedControls::take(expected.controls, reader)?;
        Ok(Self {
            is_keyframe,
            is_jump,
            controls,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::Controls;

    fn round_trip(flags: SampleFlags, expected: SampleFlags) -> (SampleFlags, u32) {
        let mut bytes = Vec::new();
        let mut writer = BitWriter::new(&mut bytes);
        flags.put(expected, &mut writer);
        let bits = writer.len_bits();
        writer.finish();
        let read = SampleFlags::take(expected, &mut BitReader::new(&bytes));
        (read.unwrap(), bits)
    }

    #[test]
    fn expected_flags_take_one_bit_and_all_flags_round_trip() {
        let pressed = QuantizedControls::new(&Controls {
            buttons: 5,
            ..Controls::default()
        });
        let first = SampleFlags {
            controls: pressed,
            ..SampleFlags::FIRST
        };
        assert_eq!(round_trip(first, SampleFlags::FIRST), (first, 2 + 4 + 16));
        let expected = first.expected_next();
        assert_eq!(round_trip(expected, expected), (expected, 1));
        let jump = SampleFlags {
            is_keyframe: true,
            is_jump: true,
            controls: pressed,
        };
        assert_eq!(round_trip(jump, expected), (jump, 3 + 4));
        let released = SampleFlags {
            controls: QuantizedControls::NONE,
            ..expected
        };
        assert_eq!(round_trip(released, expected), (released, 2 + 4 + 16));
    }
}
