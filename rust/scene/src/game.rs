//! What the logic asks of a game. No method may run a script.

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, SpawnerId},
    mutation::Mutation,
    time::Micros,
    whereabouts::{SceneKey, Whereabouts},
};

use crate::{
    engine::Tree,
    level_state::LevelState,
    life::table::Lives,
    proposals::{PendingProposals, Proposal},
    replicated::ReplicatedNodes,
    roster::SessionRoster,
};

/// How far a game is connected.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub enum LinkStatus {
    /// The game has no session.
    #[default]
    Idle,
    /// The game waits for the session's world.
    Connecting,
    /// The game is in the session, and connected.
    Up,
    /// The game is in the session, and has lost its connection.
    Reconnecting,
}

/// A game's place in its session.
#[derive(Debug, Default, Clone, Copy)]
pub struct Link {
    /// This player, or [`PlayerId::SERVER`] without an id.
    pub me: PlayerId,
    /// The state of the connection.
    pub status: LinkStatus,
    /// Whether the game runs the server.
    pub is_hosting: bool,
    /// Whether the session is a recording.
    pub is_replaying: bool,
}

impl Link {
    /// Whether the game may propose.
    #[must_use]
    pub const fn is_joined(self) -> bool {
        matches!(self.status, LinkStatus::Up | LinkStatus::Reconnecting)
    }

    /// Whether `player` is this player, and not the server.
    #[must_use]
    pub fn is_mine(self, player: PlayerId) -> bool {
        player == self.me && player != PlayerId::SERVER
    }
}

/// One player's game: the session's state, the engine's tree, and the features that keep data about
/// nodes.
pub trait Game: Tree {
    /// The state of each node.
    fn lives(&self) -> &Lives<Self>;
    /// Like [`Self::lives`].
    fn lives_mut(&mut self) -> &mut Lives<Self>;
    /// The session's nodes.
    fn replicated(&self) -> &ReplicatedNodes;
    /// Like [`Self::replicated`].
    fn replicated_mut(&mut self) -> &mut ReplicatedNodes;
    /// This player's levels.
    fn levels(&self) -> &LevelState;
    /// Like [`Self::levels`].
    fn levels_mut(&mut self) -> &mut LevelState;
    /// This player's undecided proposals.
    fn proposals(&self) -> &PendingProposals;
    /// The session's players.
    fn roster(&self) -> &SessionRoster;
    /// This player's place in the session.
    fn link(&self) -> Link;
    /// The local time.
    fn now(&self) -> Micros;

    /// Sends a proposal, and adds it to [`Self::proposals`]. Returns `None` without a session.
    fn propose(&mut self, proposal: Proposal) -> Option<ClientSeq>;
    /// Like [`Self::propose`], for an operation that must follow this frame's earlier writes.
    fn propose_operation(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        self.propose(proposal)
    }
    /// Appends the steps that give a declared node its location and its audience.
    fn add_placement(&mut self, _id: NodeId, _steps: &mut Vec<Mutation>) {}
    /// Drops what syncs an instance with the session.
    fn unbind(&mut self, id: NodeId);
    /// Drops the features' data about a node that is about to leave [`Self::replicated`]. With
    /// `keeps_owner`, scripts can still read the node's owner.
    fn forget(&mut self, _id: NodeId, _keeps_owner: bool) {}
    /// Hands the features' data about an authored node over to the scene that replaces it.
    fn rename(&mut self, _former: NodeId, _id: NodeId) {}

    /// The open level with this file.
    fn level_of_file(&self, file: &str) -> Option<SceneKey>;
    /// Where this player is, without rounds and a destination.
    fn whereabouts(&self) -> Whereabouts;
    /// Proposes what must precede a report of [`Self::whereabouts`].
    fn before_report(&mut self) {}

    /// Whether a spawner is in the tree, or else was [found](crate::TreeCommand::Search) in a file.
    fn has_spawner(&self, spawner: SpawnerId, or_found: bool) -> bool;
    /// The player whom a node follows out of its level by itself, and not as a descendant.
    fn followed_player(&self, _id: NodeId) -> Option<PlayerId> {
        None
    }
    /// Whether this game's server is about to correct what a guest has declared.
    fn is_under_review(&self, _id: NodeId) -> bool {
        false
    }
    /// Whether another player carries a node whose place nobody knows yet.
    fn is_stowed(&self, _id: NodeId) -> bool {
        false
    }
}
