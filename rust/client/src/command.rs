//! Commands from the game to the session.

use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId},
    mutation::Transaction,
    time::Micros,
    value::Value,
};

use crate::{feed::TrackerFeed, teleport::TeleportMark};

/// A command from the game to the session.
#[derive(Debug)]
pub enum SessionCommand {
    /// Propose a transaction. The game numbers its proposals itself, from 1 after each
    /// [`SessionEvent::Joined`](crate::event::SessionEvent::Joined) that is not resumed, so that it can show the outcome before any answer.
    Propose {
        /// One more than that of the proposal before.
        seq: ClientSeq,
        /// The transaction.
        transaction: Box<Transaction>,
    },
    /// A property that this player owns has a new live value.
    SetLive {
        /// The node.
        node: NodeId,
        /// The property.
        property: PropertyId,
        /// When it changed, in local time.
        at: Micros,
        /// The last teleport of the node.
        mark: TeleportMark,
        /// The value.
        value: Value,
    },
    /// Stop sending live values of a node: it came to rest, was despawned, or changed its owner.
    ForgetLive {
        /// The node.
        node: NodeId,
    },
    /// Send the samples of a tracked controller of this player. All times in them are local.
    AttachTracker {
        /// The node that follows the controller.
        node: NodeId,
        /// Where the capture thread puts its samples.
        feed: TrackerFeed,
    },
    /// Stop sending samples for this node.
    DetachTracker {
        /// The node.
        node: NodeId,
    },
    /// Subscribe to the live data of a node, or unsubscribe. All nodes are subscribed at first.
    Interest {
        /// The node.
        node: NodeId,
        /// Whether to receive its live data.
        wanted: bool,
    },
    /// The game's frame has ended: no further commands follow before the next one.
    EndFrame,
    /// Leave the session for good.
    Leave,
}
