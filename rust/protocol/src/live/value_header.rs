//! The header of a live value. It holds the node and property, delta encoded against the previous
//! value.

use bytes::BufMut;

use super::{
    BLOCK_VALUE, BLOCK_VALUE_SAME, Block, BlockKind, NodeRef, VALUE_NODE_SHIFT, VALUE_PACKED,
    VALUE_PROPERTY,
};
use crate::{bytes_io::Reader, error::DecodeError, id::PropertyId, limits::MAX_PROPERTIES};

/// Encodes or decodes the value headers of a datagram. Most nodes have several live properties, so
/// only the first value includes the node reference.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ValueHeaders {
    /// The node and property of the last value.
    before: Option<(NodeRef, PropertyId)>,
}

impl ValueHeaders {
    /// Appends a received block with the shortest header for its new position. Dropping blocks
    /// never makes a datagram longer.
    pub fn put_block(&mut self, block: &Block<'_>, out: &mut impl BufMut) {
        let BlockKind::Value { property, .. } = block.kind else {
            out.put_slice(block.raw);
            return;
        };
        self.put(block.node, property, block.raw[0] & VALUE_PACKED, out);
        out.put_slice(&block.raw[block.header_bytes..]);
    }

    /// Appends a header. `packed` is the value's format code for the tag.
    pub(super) fn put(
        &mut self,
        node: NodeRef,
        property: PropertyId,
        packed: u8,
        out: &mut impl BufMut,
    ) {
        let is_same = self.before.is_some_and(|before| before.0 == node);
        let has_property = property != self.implied_property(is_same);
        let property_flag = if has_property { VALUE_PROPERTY } else { 0 };
        if is_same {
            out.put_u8(BLOCK_VALUE_SAME | property_flag | packed);
        } else {
            out.put_u8(BLOCK_VALUE | node.form() << VALUE_NODE_SHIFT | property_flag | packed);
            node.put(out);
        }
        if has_property {
            out.put_u8(property.0);
        }
        self.before = Some((node, property));
    }

    /// Reads a header after its tag.
    pub(super) fn take(
        &mut self,
        tag: u8,
        reader: &mut Reader<'_>,
    ) -> Result<(NodeRef, PropertyId), DecodeError> {
        let is_same = tag < BLOCK_VALUE;
        let node = match self.before {
            Some((node, _)) if is_same => node,
            None if is_same => return Err(DecodeError::BadTag { what: "block", tag }),
            _ => NodeRef::take((tag & !BLOCK_VALUE) >> VALUE_NODE_SHIFT, reader)?,
        };
        let property = if tag & VALUE_PROPERTY == 0 {
            self.implied_property(is_same)
        } else {
            PropertyId(reader.u8()?)
        };
        if usize::from(property.0) >= MAX_PROPERTIES {
            return Err(DecodeError::OutOfRange { what: "property" });
        }
        self.before = Some((node, property));
        Ok((node, property))
    }

    /// Returns the property that an omitted id implies: the next property for the same node, or
    /// property 0 for a new node.
    fn implied_property(self, is_same: bool) -> PropertyId {
        match self.before {
            Some((_, property)) if is_same => PropertyId(property.0.saturating_add(1)),
            _ => PropertyId(0),
        }
    }
}
