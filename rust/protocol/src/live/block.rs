//! A decoded block of a live datagram.

use super::NodeRef;
use crate::{id::PropertyId, input::Pose, time::Micros, value::Value};

/// The smallest unit of a datagram that a server relays or drops.
#[derive(Debug)]
pub struct Block<'a> {
    /// The node.
    pub node: NodeRef,
    /// The content.
    pub kind: BlockKind<'a>,
    /// The encoded block, including its tag. A value that follows another value may omit its node
    /// and property. If the server drops the preceding value, [`ValueHeaders`](super::ValueHeaders)
    /// restores them.
    pub raw: &'a [u8],
    /// The length of a value's header.
    pub(super) header_bytes: usize,
    /// The encoded timestamp block for a value. It must precede the value, and applies until the
    /// next timestamp block.
    pub stamp_block: &'a [u8],
}

/// The content of a block.
#[derive(Debug)]
pub enum BlockKind<'a> {
    /// Controller samples.
    Input {
        /// The encoded batch, for [`decode_batch`](crate::input::decode_batch).
        batch: &'a [u8],
    },
    /// A live value.
    Value {
        /// The property.
        property: PropertyId,
        /// The time at which the sender sampled it, in session time.
        stamp: Micros,
        /// The value.
        value: Value,
    },
    /// The aim pose of a tracked controller.
    Aim {
        /// The time at which the sender sampled it, in session time.
        stamp: Micros,
        /// The aim pose, relative to the grip pose in the samples.
        aim: Pose,
    },
    /// The joints of a tracked hand.
    Joints {
        /// The time at which the joints were measured, in session time.
        stamp: Micros,
        /// The encoded joints, for [`decode_joints`](crate::input::decode_joints).
        packed: &'a [u8],
    },
}
