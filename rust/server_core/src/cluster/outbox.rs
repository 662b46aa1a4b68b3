//! The messages that rooms have written to other rooms, until the server routes them.

use synced_protocol::{
    id::{GroupId, ServerId},
    intent::TransactionMessage,
};

/// How a message finds its server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    /// The message goes to the server that most likely leads the room.
    Leader,
    /// The message is a repetition, so the members take turns. They forward it to their leader.
    AnyMember,
    Server(ServerId),
}

#[derive(Debug)]
pub(crate) struct OutgoingMessage {
    pub(crate) room: GroupId,
    pub(crate) route: Route,
    pub(crate) message: TransactionMessage,
}
