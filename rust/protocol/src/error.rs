//! Decoding errors.

use std::fmt;

/// An error in data received from a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DecodeError {
    /// The input ends early.
    Truncated,
    /// The input has trailing bytes after the value.
    Trailing,
    /// An enum tag is unknown.
    BadTag {
        /// The name of the type being decoded.
        what: &'static str,
        /// The unknown tag.
        tag: u8,
    },
    /// A length or number exceeds its limit.
    TooLong {
        /// The name of the item that exceeds the limit.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// Values are nested deeper than [`MAX_VALUE_DEPTH`](crate::limits::MAX_VALUE_DEPTH).
    TooDeep,
    /// A string is not valid UTF-8.
    BadText,
    /// A number is out of range.
    OutOfRange {
        /// The name of the number.
        what: &'static str,
    },
    /// bincode cannot decode the frame.
    BadMessage,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated => f.write_str("unexpected end of input"),
            Self::Trailing => f.write_str("unexpected trailing bytes"),
            Self::BadTag { what, tag } => write!(f, "invalid {what} tag {tag}"),
            Self::TooLong { what, limit } => {
                write!(f, "{what} exceeds its limit of {limit}")
            }
            Self::TooDeep => f.write_str("values are nested too deeply"),
            Self::BadText => f.write_str("string is not valid UTF-8"),
            Self::OutOfRange { what } => write!(f, "{what} is out of range"),
            Self::BadMessage => f.write_str("malformed message"),
        }
    }
}

impl std::error::Error for DecodeError {}
