//! The handle through which every layer reaches the session.

use std::fmt::Debug;

use godot::prelude::*;
use synced_protocol::{contact::ConfirmedContact, id::NodeId};
use synced_scene::{LifeEvent, TreeCommand, Work};

use super::{
    nodes::handles::{ClassCasts, NodeHandle, SpawnerHandle},
    session_state::SessionState,
    shared::Shared,
};
use crate::engine::error_log;

/// Like [`Hooks`](super::Hooks), for the occasions on which the features run scripts.
pub(crate) trait ScriptHooks: Debug {
    /// Prepares the rescue of a node that is leaving the tree. `home` is its parent from before the
    /// session reparented it. Returns whether the node is a traveler.
    fn rescue(
        &self,
        session: &SessionHandle,
        id: NodeId,
        root: &Gd<Node>,
        home: Option<InstanceId>,
    ) -> bool;
    fn grab_rejected(&self, session: &SessionHandle, id: NodeId);
    fn despawn_proposed(&self, session: &SessionHandle, id: NodeId);
    fn contact_confirmed(&self, session: &SessionHandle, contact: &ConfirmedContact);
}

/// The session's state and the signals of `SyncedSession`.
///
/// The classes create a handle at each entry point and pass it down. Cloning does not allocate.
#[derive(Debug, Clone)]
pub(crate) struct SessionHandle {
    state: Shared<SessionState>,
    /// The `SyncedSession` singleton, or one of its [parts](Self::part).
    object: Gd<Object>,
    casts: ClassCasts,
    ensure: fn(),
    execute: fn(&Self, TreeCommand<SessionState>),
    hooks: &'static dyn ScriptHooks,
}

impl SessionHandle {
    pub(crate) const fn new(
        state: Shared<SessionState>,
        object: Gd<Object>,
        casts: ClassCasts,
        ensure: fn(),
        execute: fn(&Self, TreeCommand<SessionState>),
        hooks: &'static dyn ScriptHooks,
    ) -> Self {
        Self {
            state,
            object,
            casts,
            ensure,
            execute,
            hooks,
        }
    }

    /// Borrows the state for the duration of `f`.
    ///
    /// `f` must not run a script, so it must not access properties, add nodes, emit signals or
    /// report errors.
    pub(crate) fn with<R>(&self, f: impl FnOnce(&mut SessionState) -> R) -> R {
        self.state.with(f)
    }

    pub(crate) const fn hooks(&self) -> &'static dyn ScriptHooks {
        self.hooks
    }

    /// Starts the implicit session if there is no other, so that a script's request can be decided.
    /// Runs scripts, which may free any node.
    pub(crate) fn ensure(&self) {
        (self.ensure)();
    }

    /// Passes an event to the nodes' state machine, and executes the resulting commands. Returns
    /// the number of engine nodes that those have freed. Runs scripts.
    pub(crate) fn report(&self, event: LifeEvent<'_, SessionState>) -> usize {
        self.finish(self.with(|state| synced_scene::handle(state, event)))
    }

    /// The second half of [`Self::report`].
    pub(crate) fn finish(&self, mut work: Work<SessionState>) -> usize {
        while let Some(command) = self.with(|state| synced_scene::poll(state, &mut work)) {
            self.execute(command);
        }
        work.freed()
    }

    pub(crate) fn execute(&self, command: TreeCommand<SessionState>) {
        (self.execute)(self, command);
    }

    /// Runs scripts that make the same changes on every client. The nodes that they copy or rename
    /// are not reported as local changes.
    pub(crate) fn as_shared_code<T>(&self, run: impl FnOnce() -> T) -> T {
        let before = self.with(|state| state.scene.set_runs_shared_code(true));
        let result = run();
        self.with(|state| state.scene.set_runs_shared_code(before));
        result
    }

    /// Emits a signal of `SyncedSession`. May run scripts.
    pub(crate) fn emit(&self, signal: &str, arguments: &[Variant]) {
        self.object.clone().emit_signal(signal, arguments);
    }

    /// Whether the game handles a signal of `SyncedSession`.
    pub(crate) fn is_handled(&self, signal: &str) -> bool {
        error_log::is_handled(&self.object, signal)
    }

    /// A handle whose signals are those of an object of `SyncedSession`, such as `replay`.
    pub(crate) fn part(&self, property: &str) -> Self {
        let object = self.object.get(property).try_to();
        Self {
            object: object.unwrap_or_else(|_| self.object.clone()),
            ..self.clone()
        }
    }

    /// The game's function for opening a level. It is invalid if there is none.
    pub(crate) fn level_loader(&self) -> Callable {
        let loader = self.object.get("level_loader").try_to();
        loader.unwrap_or_else(|_| Callable::invalid())
    }

    /// Casts a node to `SyncedNode`.
    pub(crate) fn as_node(&self, node: &Gd<Node>) -> Option<NodeHandle> {
        (self.casts.node)(node)
    }

    /// Casts a node to `SyncedSpawner`.
    pub(crate) fn as_spawner(&self, node: &Gd<Node>) -> Option<SpawnerHandle> {
        (self.casts.spawner)(node)
    }
}
