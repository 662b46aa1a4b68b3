//! Texts that can be recognized in any frame or datagram.

use synced_protocol::{
    id::{LogIndex, NodeId, PropertyId},
    value::Value,
};

const PREFIX: &str = "SECRET";

/// A unique text, which says where it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Marker {
    /// The operation that wrote the text.
    pub op: u64,
    /// The node that was written or called.
    pub node: NodeId,
    /// The property, or `None` for the argument of a call.
    pub property: Option<PropertyId>,
    /// The log index of the writer's replica. Whatever was hidden by then must protect the text.
    pub since: LogIndex,
}

impl Marker {
    /// Returns the text. It is too short to be sent as a difference.
    #[must_use]
    pub fn value(self) -> Value {
        let property = self
            .property
            .map_or(0, |property| u64::from(property.0) + 1);
        Value::String(format!(
            "{PREFIX}{:x},{:x},{property:x},{:x};",
            self.op, self.node.0, self.since.0
        ))
    }

    /// Finds all markers in `bytes`.
    pub fn find_all(bytes: &[u8]) -> impl Iterator<Item = Self> {
        (0..bytes.len())
            .filter_map(|start| Self::parse(bytes[start..].strip_prefix(PREFIX.as_bytes())?))
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let text = str::from_utf8(bytes.split(|byte| *byte == b';').next()?).ok()?;
        let mut numbers = text
            .split(',')
            .map(|number| u64::from_str_radix(number, 16).ok());
        Some(Self {
            op: numbers.next()??,
            node: NodeId(numbers.next()??),
            property: numbers
                .next()??
                .checked_sub(1)
                .map(|index| PropertyId(index as u8)),
            since: LogIndex(numbers.next()??),
        })
    }
}
