//! The states and events of a hold by this player's hand.
//!
//! ```text
//!          grab               Granted
//! Free -----------> Requested --------> Held --- release, Lost or Denied ---> Free
//!                    |      '-- Denied --> Free
//!            release '--> Letting --- Granted or Denied ---> Free
//! ```

use synced_protocol::id::{ClientSeq, PlayerId};

/// How far this player's hold of a node has come. A node that `is_borrowed` is owned only while
/// the hold lasts.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hold {
    #[default]
    Free,
    /// The hand has the node, and the log has yet to decide on that.
    Requested { is_borrowed: bool },
    /// The log has the hand as the holder or the partner, or nobody else could have the node.
    Held { is_borrowed: bool },
    /// The hand has let go before the answer to its grab.
    Letting { grab: ClientSeq },
}

/// What has become of this player's hold. A proposed grab ends in `Granted` or `Denied`, unless
/// the next grab or the end of the session comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldEvent {
    /// The grab is final. The hand may have let go already.
    Granted,
    /// This player has the node instead, or [`PlayerId::SERVER`] for any other refusal.
    Denied(PlayerId),
    /// The hold has ended without a rival: by a release, a socket, or the end of the hand.
    Lost,
    /// The node has arrived in another level or session, and waits for its hand. The event
    /// repeats until a hand takes the node.
    Resumed,
}

impl Hold {
    /// Returns `None` unless the hand has the node.
    pub(super) const fn is_borrowed(self) -> Option<bool> {
        match self {
            Self::Requested { is_borrowed } | Self::Held { is_borrowed } => Some(is_borrowed),
            Self::Free | Self::Letting { .. } => None,
        }
    }
}
