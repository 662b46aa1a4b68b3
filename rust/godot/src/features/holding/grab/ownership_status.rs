//! Classifies a node's ownership for grabbing.

use synced_protocol::{id::PlayerId, mutation::Transfer};

use crate::state::{NodeHandle, SessionQueries, SessionState};

/// A node's ownership, as seen by this player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OwnershipStatus {
    /// This player owns the node, or there is no session.
    Mine,
    /// This player's ownership request is pending.
    Requested,
    /// This player owns the node, but has proposed giving it away.
    GivenAway,
    /// The node is unowned.
    Free,
    Theirs(PlayerId),
    /// The node is not in the session, or not yet.
    Unknown,
}

impl OwnershipStatus {
    pub(crate) fn of(state: &SessionState, synced: &NodeHandle) -> Self {
        if !state.connection.is_joined() {
            return Self::Mine;
        }
        let Some(id) = synced.class().id() else {
            return Self::Unknown;
        };
        let node = state.scene.get(id);
        let Some(ownership) = node.and_then(|node| node.ownership()) else {
            return Self::Unknown;
        };
        if ownership.is_requested() {
            Self::Requested
        } else if ownership.is_owned_by(state.connection.me()) {
            if state.proposals.gives_away(id) {
                Self::GivenAway
            } else {
                Self::Mine
            }
        } else if ownership.owner() == PlayerId::SERVER || state.is_left_behind(id) {
            Self::Free
        } else {
            Self::Theirs(ownership.owner())
        }
    }
}

/// Whether any player can take the node, even from its current owner.
pub(crate) fn can_be_taken(state: &SessionState, synced: &NodeHandle) -> bool {
    let node = synced.class().id().and_then(|id| state.scene.get(id));
    node.is_some_and(|node| node.config().policy.transfer == Transfer::Always)
}
