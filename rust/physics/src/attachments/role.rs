//! What a game does with an attached node.

use synced_protocol::{
    attachment::{Attachment, Mount},
    id::PlayerId,
};

/// The part that one game has in an attachment. The default is that for a free node.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Role {
    /// Whether the node is frozen, and placed in its holder's frame.
    pub is_placed: bool,
    /// Whether the node's pose is neither sent nor received as a property.
    pub is_suspended: bool,
    /// Whether the body's state machine pauses. It runs in its owner's hand, to report contacts.
    pub is_seated: bool,
    /// Whether this game streams the changes of the offset.
    pub is_measured: bool,
}

impl Role {
    /// Returns the part of the player `me`.
    #[must_use]
    pub fn of(attachment: &Attachment, me: PlayerId) -> Self {
        let is_own = |mount: &&Mount| mount.needs_owner() && mount.player == me;
        let (first, own) = (&attachment.mount, attachment.mounts().find(is_own));
        let leads = is_own(&first);
        let is_suspended = !first.is_streamed || own.is_some() && !leads;
        Self {
            is_placed: own.map_or(!first.is_streamed, |own| !own.is_loose),
            is_suspended,
            is_seated: is_suspended && !(leads && first.is_hand()),
            is_measured: leads && first.is_loose && !first.is_streamed,
        }
    }
}
