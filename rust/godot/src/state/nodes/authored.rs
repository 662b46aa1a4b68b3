//! The state that the scene's own nodes had before a session changed them.

use std::{
    cell::RefCell,
    collections::{HashMap, HashSet, VecDeque},
    mem,
    rc::Rc,
};

use godot::prelude::*;
use synced_protocol::{id::NodeId, value::Value, view::Visibility};
use synced_scene::IdHasher;

use super::handles::NodeHandle;
use crate::engine::{property::PropertyTarget, raw::EngineValue};

/// Whose state the scene shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum AuthoredStage {
    /// The game's own.
    #[default]
    Own,
    /// That of the running session.
    InSession,
    /// That of a session which has ended. It must be replaced.
    Due,
    /// That of a session whose hosting game is gone. This game may continue it as the next host.
    Orphaned,
}

/// A property of an [`AuthoredNode`].
#[derive(Debug)]
pub(crate) struct AuthoredValue {
    /// The position in the node's list.
    pub index: usize,
    pub target: PropertyTarget,
    pub is_global: bool,
    /// It names nodes by their ids, which outlast a despawn. `Err` has a value that cannot be sent.
    pub value: Result<Value, EngineValue>,
    /// The value when the session ended. Any other was assigned by a script since.
    pub last: Option<EngineValue>,
}

/// A scene node as it was before the session.
#[derive(Debug)]
pub(crate) struct AuthoredNode {
    pub node: NodeHandle,
    pub root: Gd<Node>,
    pub parent: Gd<Node>,
    pub parent_path: NodePath,
    /// The root's position among its siblings.
    pub index: i32,
    /// The root's local transform, or null if it has none.
    pub transform: Variant,
    pub visibility: Visibility,
    pub values: Vec<AuthoredValue>,
}

#[derive(Debug, Default)]
pub(crate) struct AuthoredScene {
    stage: AuthoredStage,
    /// By `SyncedNode` and not by id, because a game can keep a level outside the tree.
    nodes: HashMap<InstanceId, AuthoredNode, IdHasher>,
    /// The number of nodes at which the freed ones are dropped.
    prune_at: usize,
    /// The scene nodes that were in the tree when the session began.
    initial: HashSet<NodeId>,
    /// Whether this game hosts the state of an orphaned session.
    is_continued: bool,
    /// The work between two sessions that is left for later frames, in its order.
    chores: VecDeque<Chore>,
}

/// A step from one session's scene to the next one's.
#[derive(Debug)]
pub(crate) enum Chore {
    /// Free a scene that was spawned in the last session.
    Free(Gd<Node>),
    /// Leave the values alone that scripts have assigned since.
    Compare(Rc<RefCell<AuthoredNode>>),
    RestoreDespawned,
    RestoreParent(Rc<RefCell<AuthoredNode>>),
    RestoreValues(Rc<RefCell<AuthoredNode>>),
    /// List the nodes for the next session.
    Begin,
    Record(NodeId),
}

impl AuthoredScene {
    pub(crate) const fn stage(&self) -> AuthoredStage {
        self.stage
    }

    pub(crate) const fn set_stage(&mut self, stage: AuthoredStage) {
        self.stage = stage;
    }

    pub(crate) const fn chores(&mut self) -> &mut VecDeque<Chore> {
        &mut self.chores
    }

    /// Whether the next session's events must wait until the scene is prepared.
    pub(crate) fn holds_events(&self) -> bool {
        matches!(self.chores.back(), Some(Chore::Begin | Chore::Record(_)))
    }

    /// Whether the scene still shows parts of a session that has ended, and is about to be reset.
    pub(crate) fn is_restoring(&self) -> bool {
        self.stage == AuthoredStage::Due
            || matches!(self.chores.back(), Some(Chore::RestoreValues(_)))
    }

    pub(crate) fn begin(&mut self, initial: &[NodeId]) {
        self.is_continued = self.stage == AuthoredStage::Orphaned;
        self.stage = AuthoredStage::InSession;
        self.initial = initial.iter().copied().collect();
        self.chores
            .extend(initial.iter().copied().map(Chore::Record));
    }

    /// Gives up an orphaned session. Returns whether there was one.
    pub(crate) fn abandon(&mut self) -> bool {
        let is_orphaned = self.stage == AuthoredStage::Orphaned;
        if is_orphaned {
            self.stage = AuthoredStage::Due;
        }
        is_orphaned
    }

    pub(crate) fn is_initial(&self, id: NodeId) -> bool {
        self.initial.contains(&id)
    }

    /// Whether this host has the node's values from the last session, which its guests lack.
    pub(crate) fn is_continued(&self, id: NodeId) -> bool {
        self.is_continued && self.is_initial(id)
    }

    /// Whether the state of a node has yet to be recorded.
    pub(crate) fn lacks(&self, node: &NodeHandle) -> bool {
        self.stage == AuthoredStage::InSession
            && !self.nodes.contains_key(&node.instance_id_unchecked())
    }

    /// The recorded values of a node.
    pub(crate) fn values(&self, node: &NodeHandle) -> &[AuthoredValue] {
        self.nodes
            .get(&node.instance_id_unchecked())
            .map_or(&[], |node| &node.values)
    }

    pub(crate) fn insert(&mut self, node: AuthoredNode) {
        if self.nodes.len() > self.prune_at {
            self.nodes.retain(|id, _| id.lookup_validity());
            self.prune_at = 2 * self.nodes.len();
        }
        self.nodes.insert(node.node.instance_id_unchecked(), node);
    }

    pub(crate) fn remove(&mut self, node: &NodeHandle) -> Option<AuthoredNode> {
        self.nodes.remove(&node.instance_id_unchecked())
    }

    pub(crate) fn take(&mut self) -> Vec<AuthoredNode> {
        mem::take(&mut self.nodes).into_values().collect()
    }
}
