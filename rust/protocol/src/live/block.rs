//! A decoded block of a live datagram.

use crate::{id::NodeId, input::Pose, time::Micros};

/// The smallest unit of a datagram that a server relays or drops.
#[derive(Debug)]
pub struct Block<'a> {
    /// The node that the data belongs to.
    pub node: NodeId,
    /// The type of the data, with its payload.
    pub kind: BlockKind<'a>,
    /// The encoded block, including its tag.
    pub raw: &'a [u8],
}

/// The content of a block.
#[derive(Debug)]
pub enum BlockKind<'a> {
    /// Controller samples.
    Input {
        /// The encoded batch, for [`decode_batch`](crate::input::decode_batch).
        batch: &'a [u8],
    },
    /// The aim pose of a tracked controller.
    Aim {
        /// The time at which the sender sampled it, in session time.
        stamp: Micros,
        /// The aim pose, relative to the grip pose in the samples.
        aim: Pose,
    },
    /// Fingers, the body, the face or the gaze.
    Detail {
        /// The time at which the detail was measured, in session time.
        stamp: Micros,
        /// The encoded detail, for [`decode_detail`](crate::input::decode_detail).
        packed: &'a [u8],
    },
}
