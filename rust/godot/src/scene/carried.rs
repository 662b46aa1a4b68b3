//! Keeps a carried node in place when its carrier is despawned or freed.
//!
//! The session detaches such a node, but knows no geometry: the confirmed transform is still
//! relative to the carrier. So every player assumes the transform that keeps the node in place, and
//! one player proposes it. If no new transform is confirmed, all return to the old one, which late
//! joiners see.

use std::collections::BTreeMap;

use godot::{
    classes::{Node, object::ConnectFlags},
    prelude::*,
};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    mutation::{Guard, Mutation, Transaction},
    time::Micros,
    value::Value,
};
use synced_transport::clock;

use super::{confirmed_write::set_confirmed, tree::self_and_ancestors};
use crate::{
    classes::session::with_state,
    engine::{
        pose::{self, GlobalPose},
        variant,
    },
    state::{OptimisticChange, PropertyKey, Proposal, SessionState},
};

/// The time for which a player waits for another player to propose the transform.
const PATIENCE: Micros = Micros::from_secs(1);

/// The detached nodes whose new transform is not confirmed yet.
#[derive(Debug, Default)]
pub(crate) struct DetachedNodes(BTreeMap<NodeId, DetachedNode>);

#[derive(Debug)]
struct DetachedNode {
    /// The global transform, until the node is bound and its local values can be assumed.
    pose: Option<GlobalPose>,
    /// The confirmed values that the assumed ones replace.
    replaced: Vec<(PropertyId, Value, LogIndex)>,
    due_at: Micros,
    has_proposed: bool,
}

/// Follows the session's detaching of a node; `reparent` moves it to its new parent.
pub(crate) fn detach(id: NodeId, reparent: impl FnOnce()) {
    let root = with_state(|state| state.directory.root(id));
    let pose = root.as_ref().and_then(GlobalPose::of);
    reparent();
    if pose.is_none() {
        return;
    }
    with_state(|state| {
        let earlier = state.waiting.detached.0.remove(&id);
        let node = DetachedNode {
            pose,
            replaced: earlier.map(|node| node.replaced).unwrap_or_default(),
            due_at: clock::now() + PATIENCE,
            has_proposed: false,
        };
        state.waiting.detached.0.insert(id, node);
    });
    advance(id, DetachedNode::assume_pose);
}

/// Proposes or gives up assumed transforms. Runs between commits, when owners are final.
pub(crate) fn run() {
    let detached: Vec<_> = with_state(|state| {
        let channel = state.connection.channel();
        let is_final = channel.is_some_and(|channel| !channel.is_within_departure());
        let ids = state.waiting.detached.0.keys().copied();
        ids.take_while(|_| is_final).collect()
    });
    for id in detached {
        advance(id, |node, id| node.assume_pose(id) && node.settle(id));
    }
}

/// Runs a step that may run scripts, and keeps the node if the step returns true.
fn advance(id: NodeId, step: impl FnOnce(&mut DetachedNode, NodeId) -> bool) {
    if let Some(mut node) = with_state(|state| state.waiting.detached.0.remove(&id))
        && step(&mut node, id)
    {
        with_state(|state| state.waiting.detached.0.insert(id, node));
    }
}

impl DetachedNode {
    /// Returns false if the node needs no further attention.
    fn assume_pose(&mut self, id: NodeId) -> bool {
        let Some(pose) = self.pose else { return true };
        if with_state(|state| state.proposals.has(&OptimisticChange::Reparent(id))) {
            // That proposal has its own values.
            return false;
        }
        let bound = with_state(|state| {
            let node = state.scene.alive(id).filter(|it| it.binding().is_some())?;
            let listed = &node.config.properties;
            let mut targets = state.targets(id);
            targets
                .retain(|(property, _)| pose::is_local_of_root(&listed[usize::from(property.0)].0));
            Some((node.root.clone(), targets))
        });
        let Some((root, targets)) = bound else {
            return clock::now() < self.due_at;
        };
        self.pose = None;
        pose.apply(&root);
        let is_first = self.replaced.is_empty();
        for (property, target) in targets {
            let (at, kept) = (PropertyKey { node: id, property }, target.get());
            let replaced = with_state(|state| {
                let kept = variant::to_value(&kept, &state.directory).ok()?;
                let replaced = (
                    property,
                    state.replicated.value(at)?.clone(),
                    version(state, at)?,
                );
                state.confirm_value(at, kept, replaced.2);
                Some(replaced)
            });
            self.replaced.extend(replaced.filter(|_| is_first));
        }
        true
    }

    /// Returns false if the node needs no further attention.
    fn settle(&mut self, node: NodeId) -> bool {
        if self.pose.is_some() {
            return true;
        }
        let is_due = clock::now() >= self.due_at;
        let is_waiting = with_state(|state| {
            self.replaced.retain(|(property, _, replaced)| {
                let property = *property;
                version(state, PropertyKey { node, property }) == Some(*replaced)
            });
            if self.replaced.is_empty() {
                return false;
            }
            if !self.has_proposed
                && (is_due || state.is_first_choice(node))
                && let Some(transaction) = self.transaction(state, node)
            {
                self.has_proposed = true;
                let changes = vec![OptimisticChange::Rest(node)];
                state.propose(Proposal {
                    transaction,
                    changes,
                });
            }
            !is_due || state.proposals.has(&OptimisticChange::Rest(node))
        });
        if !is_waiting {
            self.give_up(node);
        }
        is_waiting
    }

    /// The transaction that confirms the assumed values, if this player may write them.
    fn transaction(&self, state: &SessionState, node: NodeId) -> Option<Transaction> {
        let (me, known) = (state.connection.me(), state.replicated.get(node)?);
        let (owner, policy) = (known.owner(), known.spawn().policy);
        if ![me, PlayerId::SERVER].contains(&owner) {
            return None;
        }
        let mut guards = vec![Guard::OwnerIs { node, owner }];
        let mut properties = Vec::new();
        for &(property, _, version) in &self.replaced {
            let assumed = state.replicated.value(PropertyKey { node, property })?;
            properties.push((property, assumed.clone()));
            guards.push(Guard::VersionIs {
                node,
                property,
                version,
            });
        }
        let set = Mutation::SetProperties { node, properties };
        let myself = state.connection.myself(state.roster.roles(me));
        let ownership = state.scene.get(node)?.ownership()?;
        let steps = if ownership.may_write(policy.write, myself) {
            vec![set]
        } else if ownership.could_take_and_write(policy) {
            let give = |to| Mutation::TransferOwnership { node, to };
            vec![give(me), set, give(PlayerId::SERVER)]
        } else {
            return None;
        };
        Some(Transaction { guards, steps })
    }

    /// Shows the confirmed values again where no new ones have arrived.
    fn give_up(&mut self, node: NodeId) {
        for (property, value, version) in self.replaced.drain(..) {
            let at = PropertyKey { node, property };
            if let Some(write) = with_state(|state| state.confirm_value(at, value, version)) {
                let read_back = set_confirmed(&write, at);
                with_state(|state| state.read_back(read_back));
            }
        }
    }
}

fn version(state: &SessionState, at: PropertyKey) -> Option<LogIndex> {
    let versions = state.replicated.get(at.node)?.versions();
    versions.get(usize::from(at.property.0)).copied()
}

/// A node that the session has reparented, and that leaves the tree with its carrier. It must not
/// be freed with the carrier.
#[derive(Debug, Clone)]
pub(crate) struct Cargo {
    root: Gd<Node>,
    pose: Option<GlobalPose>,
}

impl Cargo {
    /// Notes where a root is that is leaving the tree.
    pub(crate) fn new(root: Gd<Node>) -> Self {
        let pose = GlobalPose::of(&root);
        Self { root, pose }
    }

    /// If the root leaves because an ancestor is queued for deletion, unloads it right before that
    /// ancestor frees its children. `home` is the parent that the root has in its scene.
    pub(crate) fn unload_before_deletion(&self, home: InstanceId, unloaded: impl Fn() + 'static) {
        let queued = self_and_ancestors(&self.root).filter(|node| node.is_queued_for_deletion());
        let mut queued: Vec<_> = queued.collect();
        let Some(topmost) = queued.last().filter(|_| queued[0] != self.root) else {
            return;
        };
        // The root ends with the scene that it comes from.
        let home = Gd::<Node>::try_from_instance_id(home).ok();
        let Some(home) = home.filter(|home| self_and_ancestors(home).all(|node| node != *topmost))
        else {
            return;
        };
        // Without a session, the node's id is derived from its path again.
        let is_offline = with_state(|state| state.connection.is_offline());
        let parent = topmost.get_parent().filter(|_| !is_offline).unwrap_or(home);
        let mut carrier = queued.swap_remove(0);
        let cargo = self.clone();
        let unload = Callable::from_fn("unload", move |_| {
            if cargo.unload(&parent) {
                unloaded();
            }
        });
        carrier.connect_flags("tree_exited", &unload, ConnectFlags::ONE_SHOT);
    }

    /// Moves the root from outside of the tree to `parent`, at its former global transform. Returns
    /// whether it did.
    pub(crate) fn unload(&self, parent: &Gd<Node>) -> bool {
        let is_possible = self.root.is_instance_valid()
            && !self.root.is_inside_tree()
            && parent.is_instance_valid()
            && parent.is_inside_tree();
        if is_possible {
            if let Some(mut holder) = self.root.get_parent() {
                holder.remove_child(&self.root);
            }
            parent.clone().add_child(&self.root);
            if let Some(pose) = self.pose {
                pose.apply(&self.root);
            }
        }
        is_possible
    }
}
