//! The events that the gateway passes on to the room.

use bytes::Bytes;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    link::ConnectionId,
    live::{LiveDatagram, Positions},
    message::{Hello, JoinKeyHash, LateReport, RoomQuery},
    messaging::Packets,
    mutation::{Rejection, Transaction},
    player_report::PlayerReport,
    presence::AwayReport,
    push::{Ack, ValueCheck, ValuesDatagram},
    room::RoomCode,
    sketch::{Occasion, SketchCells},
    time::Micros,
    voice::{Speech, VoiceSettings},
};

/// The progress of a client's handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionState {
    /// The client has not sent its first frame.
    AwaitingHello,
    /// The client is not a player of this server, and receives only leader updates.
    Watching,
    /// The client waits until the join of its player is committed.
    AwaitingJoin(JoinKeyHash),
    /// The client waits for a snapshot, or until this server's log reaches the client's cursor.
    Joining(PlayerId),
    /// The client was welcomed and receives every commit.
    Joined(PlayerId),
    /// The client's session has ended. It can only report, until the connection is closed.
    Departed(PlayerId),
}

impl ConnectionState {
    /// Whether the client is a player of this server, or is becoming one.
    pub(crate) const fn is_player(self) -> bool {
        !matches!(
            self,
            Self::AwaitingHello | Self::Watching | Self::Departed(_)
        )
    }

    pub(crate) const fn player(self) -> Option<PlayerId> {
        match self {
            Self::Joining(player) | Self::Joined(player) => Some(player),
            _ => None,
        }
    }

    pub(crate) const fn is_joined(self) -> bool {
        matches!(self, Self::Joined(_))
    }
}

/// A client message that has passed the gateway's checks.
#[derive(Debug)]
pub(crate) enum ClientEvent {
    /// The client asks to join or to resume.
    Hello(ConnectionId, Box<Hello>),
    /// The client asks for the leader updates of a room, or of the default room.
    Watch(ConnectionId, Option<RoomCode>),
    ListRooms(ConnectionId, Box<RoomQuery>),
    /// A watching client needs a leader update.
    LeaderQuery(ConnectionId),
    /// The player leaves the session.
    Leave(ConnectionId),
    /// The player reports whether it is away.
    Away(PlayerId, AwayReport),
    /// The player's game is being suspended.
    Suspend(ConnectionId),
    /// The observers of the player have moved.
    Observed(ConnectionId),
    /// The player wants the live data of a node again.
    Subscribed(ConnectionId, NodeId),
    Sketch(ConnectionId, SketchCells),
    /// The player's world differs from its view.
    Repair(ConnectionId, Occasion),
    /// The player has new settings for voice, which are valid.
    Voice(ConnectionId, PlayerId, VoiceSettings),
    Report(ConnectionId, PlayerId, Box<PlayerReport>),
    /// Its token is not verified yet.
    LateReport(ConnectionId, Box<LateReport>),
    Proposal(Proposal),
}

/// A proposal of a connected player.
#[derive(Debug)]
pub(crate) struct Proposal {
    pub(crate) connection: ConnectionId,
    pub(crate) player: PlayerId,
    pub(crate) seq: ClientSeq,
    /// The number of proposals up to `seq` that the frame holds, which is more than one in a
    /// bundle.
    pub(crate) count: u64,
    /// The transaction and its frame, or the limit that the proposal exceeds.
    pub(crate) content: Result<(Transaction, Bytes), Rejection>,
}

/// A client datagram that has passed the gateway's rate limits.
#[derive(Debug)]
pub(crate) enum ClientDatagram<'a> {
    Ping {
        sent_at: Micros,
    },
    Live {
        player: PlayerId,
        live: LiveDatagram<'a>,
    },
    Positions(Positions<'a>),
    Values(PlayerId, ValuesDatagram<'a>),
    Ack(Ack),
    Check(PlayerId, ValueCheck<'a>),
    /// Its sender is verified, but it has not been charged yet.
    Messages(Packets<'a>),
    Speech(Speech),
}
