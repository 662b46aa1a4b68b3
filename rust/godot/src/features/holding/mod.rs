//! What hands, sockets and joints do with nodes. [`phases`] has the order within a frame.

pub(crate) mod attach;
pub(crate) mod attachments;
pub(crate) mod grab;
mod grip_detection;
mod hidden_holders;
pub(crate) mod mechanisms;
pub(crate) mod news;
mod offsets;
pub(crate) mod phases;
pub(crate) mod sockets;
pub(crate) mod state;
pub(crate) mod travel;
