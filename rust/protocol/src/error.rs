//! Decoding errors.

/// An error in data received from a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input ends early.
    #[error("unexpected end of input")]
    Truncated,
    /// The input has trailing bytes after the value.
    #[error("unexpected trailing bytes")]
    Trailing,
    /// An enum tag is unknown.
    #[error("invalid {what} tag {tag}")]
    BadTag {
        /// The name of the type being decoded.
        what: &'static str,
        /// The unknown tag.
        tag: u8,
    },
    /// A length or number exceeds its limit.
    #[error("{what} exceeds its limit of {limit}")]
    TooLong {
        /// The name of the item that exceeds the limit.
        what: &'static str,
        /// The largest value that is allowed.
        limit: usize,
    },
    /// Values are nested deeper than [`MAX_VALUE_DEPTH`](crate::limits::MAX_VALUE_DEPTH).
    #[error("values are nested too deeply")]
    TooDeep,
    /// A string is not valid UTF-8.
    #[error("string is not valid UTF-8")]
    BadText,
    /// A number is out of range.
    #[error("{what} is out of range")]
    OutOfRange {
        /// The name of the number.
        what: &'static str,
    },
    /// bincode cannot decode the frame.
    #[error("malformed message")]
    BadMessage,
}
