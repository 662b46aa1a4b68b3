//! Commands from the game to the session.

use std::sync::mpsc::Sender;

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    identity::SignedToken,
    mutation::Transaction,
    player_report::{ReportOutcome, ReportReason},
    presence::AwayReport,
    time::Micros,
    value::Value,
    view::Observers,
    voice::VoiceSettings,
};
use synced_world::World;

use crate::{
    feed::TrackerFeed, messages::OutgoingMessage, teleport::TeleportMark, voice::VoiceFeed,
};

/// A command from the game to the session.
#[derive(Debug)]
pub enum SessionCommand {
    /// Propose a transaction. The game assigns sequence numbers itself, so that it can apply the
    /// change before the server responds. Numbering restarts at 1 after each
    /// [`SessionEvent::Joined`](crate::event::SessionEvent::Joined) that is not a resume.
    ///
    /// Only one transaction between rooms is sent at a time. A second one waits for the outcome of
    /// the first, and all later proposals wait behind it. The session fills in the token.
    Propose {
        /// The sequence number, which is one more than that of the previous proposal.
        seq: ClientSeq,
        /// The guards and steps, which apply together or not at all.
        transaction: Box<Transaction>,
    },
    /// A property that this player owns has a new live value.
    SetLive {
        /// The node that this player streams.
        node: NodeId,
        /// A property of that node on the live lane.
        property: PropertyId,
        /// The local time of the change.
        at: Micros,
        /// The last teleport of the node.
        mark: TeleportMark,
        /// The value that replaces any earlier one that has not been sent.
        value: Value,
    },
    /// Report where a streamed node is, so that servers can send distant players less detail. Send
    /// it about every [`POSITION_INTERVAL`](crate::limits::POSITION_INTERVAL). A node without a
    /// position counts as close to everyone.
    SetPosition {
        /// The streamed node whose position is reported.
        node: NodeId,
        /// The global position, in meters. It is ignored unless it is finite.
        position: [f32; 3],
    },
    /// Stop sending a node's live values, because it came to rest, was despawned or changed owner.
    ForgetLive {
        /// The node that this player no longer streams.
        node: NodeId,
    },
    /// Send the samples of one of this player's tracked controllers. Their timestamps are in local
    /// time.
    AttachTracker {
        /// The node that follows the controller.
        node: NodeId,
        /// The ring buffers that the capture thread writes to.
        feed: TrackerFeed,
    },
    /// Stop sending samples for this node.
    DetachTracker {
        /// The node whose tracker is removed.
        node: NodeId,
    },
    /// Subscribe to or unsubscribe from a node's live data. Players are subscribed to all nodes by
    /// default.
    Interest {
        /// The node whose live data is wanted or not.
        node: NodeId,
        /// Whether to receive the node's live data.
        wanted: bool,
    },
    /// Send a message to other players.
    Send(OutgoingMessage),
    /// Exchange frames of speech through these ring buffers, instead of any earlier ones.
    AttachVoice(VoiceFeed),
    /// Set whom the player hears. Settings that are not valid are ignored.
    SetVoice(Box<VoiceSettings>),
    /// Report whether the player is away from the game. An away player hands over the host role.
    SetAway(AwayReport),
    /// Report that the game is being suspended, or runs again. The player is absent meanwhile, and
    /// the session has no connection.
    SetSuspended(bool),
    /// Report another player to the operator.
    ReportPlayer {
        /// The reported player, who may have left recently.
        player: PlayerId,
        /// The text that the operator is shown.
        reason: Box<ReportReason>,
        /// Receives the outcome. It is closed instead if the session has already ended.
        answer: Sender<ReportOutcome>,
    },
    /// Set the positions from which the player looks. This may be sent every frame.
    Observe(Observers),
    /// Replace the player's token, for later connections and later transactions between rooms.
    SetToken(SignedToken),
    /// Start or stop the collection for a debugger.
    Inspect(bool),
    /// The game's frame has ended. No more commands follow until the next frame.
    EndFrame,
    /// Send a copy of the world to this channel, as soon as all earlier proposals are decided or
    /// the session ends. Replaces an unanswered request. Without a world, the channel is closed.
    CopyWorld(Sender<World>),
    /// Leave the session permanently. Proposals that cannot be sent yet are dropped.
    Leave,
}
