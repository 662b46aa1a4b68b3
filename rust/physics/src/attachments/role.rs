//! What a game does with an attached node.

use synced_client::playout::ValueStream;
use synced_protocol::{
    attachment::{Attachment, Coupling, Mount},
    id::PlayerId,
    input::Pose,
    time::Micros,
};

/// The part that one game has in an attachment.
#[derive(Debug, Default)]
pub enum Role {
    /// The node is synced like one without a holder.
    #[default]
    Free,
    /// The node is in a socket or in another player's hand, or this player is its rigid partner.
    Placed {
        /// The offsets of a loose mount.
        received: Option<Box<ValueStream>>,
    },
    /// The node is fixed to this player's leading hand.
    Carried {
        /// Whether other games cannot follow that hand.
        is_streamed: bool,
    },
    /// This game's scripts move the node, whose offset is streamed.
    Moved {
        /// Whether the holder is a hand.
        is_in_hand: bool,
        /// `None` until the end of the first frame.
        measured: Option<Measurement>,
    },
    /// This game's scripts move the node, but another player's hand leads.
    Supported,
    /// The body is a part of a mechanism, which hands pull.
    Pulled,
    /// The node has lost its holder, and blends to its confirmed pose.
    Returning {
        /// That pose, relative to the parent.
        to: Pose,
    },
}

/// The last look at a node that this game moves in its holder's frame.
#[derive(Debug, Clone, Copy)]
pub struct Measurement {
    /// The node's pose in shared space.
    pub node: Pose,
    /// The holder's pose in shared space.
    pub holder: Pose,
    /// The local time of the last streamed offset, until that is proposed.
    pub streamed_at: Option<Micros>,
}

impl Role {
    /// Returns the part of the player `me`.
    #[must_use]
    pub fn of(attachment: &Attachment, me: PlayerId) -> Self {
        let is_own = |mount: &&Mount| mount.needs_owner() && mount.player == me;
        let (first, own) = (&attachment.mount, attachment.mounts().find(is_own));
        let (leads, is_streamed) = (is_own(&first), first.is_streamed);
        match own.unwrap_or(first).coupling {
            Coupling::Pulled => Self::Pulled,
            Coupling::Rigid if leads => Self::Carried { is_streamed },
            _ if is_streamed && (leads || own.is_none()) => Self::Free,
            _ if leads => Self::Moved {
                is_in_hand: first.is_hand(),
                measured: None,
            },
            Coupling::Loose | Coupling::Towed if own.is_some() => Self::Supported,
            _ => Self::Placed { received: None },
        }
    }

    /// Whether the node is frozen, and placed in its holder's frame.
    #[must_use]
    pub const fn is_placed(&self) -> bool {
        matches!(
            self,
            Self::Placed { .. } | Self::Carried { .. } | Self::Returning { .. }
        )
    }

    /// Whether the node's pose is neither sent nor received as a property.
    #[must_use]
    pub const fn is_suspended(&self) -> bool {
        !matches!(
            self,
            Self::Free | Self::Pulled | Self::Carried { is_streamed: true }
        )
    }

    /// Whether the body's state machine pauses. It runs in its owner's hand, to report contacts.
    #[must_use]
    pub const fn is_seated(&self) -> bool {
        match self {
            Self::Moved { is_in_hand, .. } => !*is_in_hand,
            role => matches!(role, Self::Placed { .. } | Self::Supported),
        }
    }
}
