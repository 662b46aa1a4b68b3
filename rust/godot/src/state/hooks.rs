//! How the layers below the features reach holding, bodies and contacts, whose state they cannot
//! name.

use std::{any::Any, fmt::Debug};

use godot::prelude::*;
use synced_client::{ReceivedMessage, event::MethodCall};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, SpawnerId},
    time::Micros,
    value::Value,
};
use synced_scene::{Answer, OptimisticChange, PropertyKey};

use super::nodes::handles::SpawnerHandle;

/// A change of the session that the features follow at once.
#[derive(Debug, Clone, Copy)]
pub(crate) enum News<'a> {
    /// A node has got an instance in the tree.
    Registered(NodeId),
    Bound(NodeId),
    /// This player has spawned a node.
    Spawned(NodeId),
    /// The second node replaces the first, which has left its level.
    Renamed(NodeId, NodeId),
    /// A node has left the tree, the view or the session.
    Forgotten(NodeId),
    /// The log has a pose for a node whose holder places it.
    PoseConfirmed(NodeId),
    AttachmentChanged,
    Despawning(NodeId, ClientSeq),
    Decided(ClientSeq, Answer, &'a [OptimisticChange]),
    CommitEnded(LogIndex),
    CommitsSkipped,
    /// This player is about to report its whereabouts.
    Reporting,
    PlayerRestarted(PlayerId),
    /// A message about a body or a contact.
    Touch(&'a ReceivedMessage),
}

/// What the features do for the session's state `S`. No method runs a script.
pub(crate) trait Hooks<S>: Debug {
    /// The state of each feature, before the first session.
    fn initial_states(&self) -> Vec<Box<dyn Any>>;
    fn hear(&self, state: &mut S, news: News<'_>);
    /// Returns `false` for a value that is no feature's.
    fn takes_live_value(
        &self,
        state: &mut S,
        at: PropertyKey,
        stamp: Micros,
        value: &Value,
    ) -> bool;
    /// Returns `false` for a call of a script's method.
    fn takes_call(&self, state: &mut S, call: &MethodCall) -> bool;
    /// Returns the nodes that the caller must free.
    fn end_session(&self, state: &mut S, has_lost_host: bool) -> Vec<Gd<Node>>;
    /// Whether a node has a holder, or is about to.
    fn is_attached(&self, state: &S, id: NodeId) -> bool;
    /// Whether a node is a tracker, or moves with one as a descendant or an attachment.
    fn follows_tracker(&self, state: &S, id: NodeId) -> bool;
    /// See [`synced_scene::Game::is_stowed`].
    fn is_stowed(&self, state: &S, id: NodeId) -> bool;
    /// See [`synced_scene::Game::followed_player`].
    fn followed_player(&self, state: &S, id: NodeId) -> Option<PlayerId>;
    /// The spawner of a closed level, outside the tree.
    fn found_spawner<'a>(&self, state: &'a S, id: SpawnerId) -> Option<&'a SpawnerHandle>;
}

/// The features' hooks and states. They are borrowed with the session's state, because the hooks
/// run within its methods.
#[derive(Debug, Default)]
pub(crate) struct FeatureLink<S: 'static> {
    hooks: Option<&'static dyn Hooks<S>>,
    states: Vec<Box<dyn Any>>,
}

#[expect(
    clippy::expect_used,
    reason = "the hooks and their states are fixed at the start"
)]
impl<S> FeatureLink<S> {
    pub(super) fn new(hooks: &'static dyn Hooks<S>) -> Self {
        Self {
            hooks: Some(hooks),
            states: hooks.initial_states(),
        }
    }

    pub(super) const fn hooks(&self) -> &'static dyn Hooks<S> {
        self.hooks.expect("a session's state is created with hooks")
    }

    pub(crate) fn get<T: Any>(&self) -> &T {
        let found = self.states.iter().find_map(|state| state.downcast_ref());
        found.expect("the hooks list every feature's state")
    }

    pub(crate) fn get_mut<T: Any>(&mut self) -> &mut T {
        let found = self
            .states
            .iter_mut()
            .find_map(|state| state.downcast_mut());
        found.expect("the hooks list every feature's state")
    }
}
