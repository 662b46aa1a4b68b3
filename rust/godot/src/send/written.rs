//! Sends a script's writes before its next call, spawn or other operation.
//!
//! Godot does not signal property writes, so they are detected by polling. An operation reads only
//! the nodes that it acts on, and is held back until change detection has read all others, once for
//! the whole frame. See `WriteOrder` for the resulting order.

use smallvec::SmallVec;
use synced_protocol::{
    id::NodeId,
    mutation::{Guard, Mutation},
};
use synced_scene::SessionQueries;
use synced_transport::clock;

use super::{change_detection::ChangeDetector, writes};
use crate::{
    engine::variant,
    scene::{confirm, deferred, departure, shift},
    state::{
        Activity, LiveChange, OptimisticChange, PropertyKey, Proposal, SceneNode, SessionHandle,
        SessionState, SyncedProperty, WatchList,
    },
};

/// The nodes whose later writes must not overtake an operation.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Subject<'a> {
    Node(Option<NodeId>),
    /// A node and its descendants, whom the operation may hide from other players.
    Subtree(Option<NodeId>),
    Transaction(&'a Proposal),
}

impl Subject<'_> {
    fn nodes(self, state: &SessionState) -> Vec<NodeId> {
        let (mut nodes, mut tops) = (Vec::new(), Vec::new());
        match self {
            Self::Node(id) => nodes.extend(id),
            Self::Subtree(id) => tops.extend(id),
            Self::Transaction(proposal) => {
                nodes.extend(proposal.changes.iter().map(OptimisticChange::node));
                for guard in &proposal.transaction.guards {
                    if let Guard::VersionIs { node, .. }
                    | Guard::Exists { node }
                    | Guard::OwnerIs { node, .. } = guard
                    {
                        nodes.push(*node);
                    }
                }
                for step in &proposal.transaction.steps {
                    if let Mutation::Reparent { node, .. } = step {
                        tops.push(*node);
                    }
                }
            }
        }
        // The owner of a private node sees its descendants, and the operation may replace it.
        let is_private = |id: &NodeId| {
            let node = state.replicated.get(*id);
            node.is_some_and(|node| !node.visibility().is_public)
                || state.proposals.has(&OptimisticChange::Visibility(*id))
        };
        tops.extend(nodes.iter().copied().filter(is_private));
        if !tops.is_empty() {
            tops.extend(state.proposals.reparented());
            tops.sort_unstable();
            tops.dedup();
            nodes.extend(tops.iter().flat_map(|top| state.replicated.subtree(*top)));
        }
        nodes
    }
}

/// Begins an operation, which arrives after this player's earlier writes, teleports, and despawns
/// of freed and pooled nodes. Runs getters, which may free any node.
pub(crate) fn begin_operation(session: &SessionHandle, subject: Subject<'_>) {
    let subjects = session.with(|state| subject.nodes(state));
    subjects.iter().for_each(|id| deferred::need(session, *id));
    with_list(session, |_| propose_reported(session, &subjects));
    session.with(|state| {
        if let Some(span) = state.begin_operation() {
            subjects
                .iter()
                .for_each(|id| state.write_order.follows(*id, span));
        }
    });
}

/// Sends all earlier writes and operations at once, before a request that concerns every node.
/// Returns the resting nodes that have changed. Runs getters, which may free any node.
pub(crate) fn flush(session: &SessionHandle) -> Vec<NodeId> {
    let mut changed = Vec::new();
    with_list(session, |list| {
        session.with(|state| list.update(&mut state.scene));
        list.scan(&mut changed);
        let polled = session.with(|state| {
            changed.iter().for_each(|id| state.scene.wake(*id));
            list.update(&mut state.scene);
            let is_polled = |id: &NodeId| {
                let node = state.scene.get(*id);
                node.is_some_and(|node| node.config().polls_changes) || changed.contains(id)
            };
            Vec::from_iter(list.active().iter().map(|node| node.id).filter(is_polled))
        });
        propose_reported(session, &polled);
        session.with(|state| {
            state.write_order.forget_spans();
            state.connection.channel().map(|channel| channel.release())
        });
    });
    changed
}

/// Takes the last values of a node that is leaving the tree, which no frame may have read yet. Runs
/// getters.
pub(crate) fn read_leaving(session: &SessionHandle, id: NodeId) {
    deferred::need_if_written(session, id);
    let live = session.with(|state| {
        let stays = state.connection.is_joined()
            && !state.connection.is_leaving()
            && state.replicated.contains(id)
            && !state.lives.is_ending(id)
            && !state.is_despawning(id);
        let was_resting = state.scene.get(id)?.activity() == Activity::Resting;
        stays.then(|| (confirm::held_live_targets(state, id), was_resting))
    });
    let Some((live, was_resting)) = live else {
        return;
    };
    propose_written(session, id, false);
    let mut values: Vec<_> = live
        .into_iter()
        .filter_map(|(property, target)| Some((property, target.read_anywhere()?)))
        .collect();
    session.with(|state| {
        let frame = state.clock.frame_time(clock::now());
        values.retain(|&(property, ref value)| {
            let property = state.scene.property_mut(PropertyKey { node: id, property });
            let live = property.filter(|property| !property.is_suspended());
            live.and_then(SyncedProperty::live_mut)
                .is_some_and(|live| live.read(value, frame, None) != LiveChange::None)
        });
        // Nobody has these values from a stream, and a game that quits runs no further frame.
        if was_resting {
            confirm::propose_settled(state, id, values);
        }
    });
}

/// Has a node read at the end of this frame, and before the next operation.
pub(crate) fn mark_changed(state: &mut SessionState, id: NodeId) {
    let node = state.scene.get(id);
    let Some((node, binding)) = node.zip(node.and_then(SceneNode::binding)) else {
        return;
    };
    // If all writes are reported, the earlier ones were read before the last operation.
    let is_reported =
        |property: &SyncedProperty| property.is_live() || property.target().notifier().is_none();
    if !node.config().polls_changes
        && binding.properties().iter().all(is_reported)
        && let Some(span) = state.span()
    {
        state.write_order.follows(id, span);
    }
    state.scene.recheck(id);
    state.write_order.reported(id);
}

/// Sends what timers, tweens and deferred calls have done after change detection. If the frame has
/// had its scan, their operations wait for the next one. Runs scripts.
pub(crate) fn finish_frame(session: &SessionHandle) {
    let has_operations = session.with(|state| {
        let mut list = state.take_watch_list()?;
        let has_scanned = list.take_scanned();
        state.restore_watch_list(list);
        state.span().filter(|_| !has_scanned)
    });
    if has_operations.is_some() {
        flush(session);
    }
    if ChangeDetector::run_for_moved(session) || has_operations.is_some() {
        session.with(|state| {
            state
                .connection
                .channel()
                .map(|channel| channel.end_frame())
        });
    }
}

/// Proposes a node's writes, before the next events can take the right to them. Runs getters.
pub(crate) fn read_now(session: &SessionHandle, id: NodeId) {
    let list = session.with(|state| {
        state
            .connection
            .is_joined()
            .then(|| state.take_watch_list())?
    });
    if let Some(list) = list {
        propose_written(session, id, false);
        session.with(|state| state.restore_watch_list(list));
    }
}

/// Runs `read` unless a getter has called this, which would then run again without end.
fn with_list(session: &SessionHandle, read: impl FnOnce(&mut WatchList)) {
    shift::follow(session);
    departure::run_if_final(session);
    let list = session.with(|state| {
        let is_joined = state.connection.is_joined();
        is_joined.then(|| state.take_watch_list())?
    });
    if let Some(mut list) = list {
        deferred::bind_written(session);
        read(&mut list);
        session.with(|state| state.restore_watch_list(list));
    }
}

/// Proposes the writes of the nodes that scripts have reported or teleported, and of `others`.
fn propose_reported(session: &SessionHandle, others: &[NodeId]) {
    let (reported, teleported) = session.with(|state| {
        let order = &mut state.write_order;
        (order.take_reported(), order.take_teleported())
    });
    let others = reported.iter().chain(others);
    for &id in others.filter(|id| !teleported.contains(id)) {
        propose_written(session, id, false);
    }
    for id in teleported {
        propose_written(session, id, true);
    }
}

/// Proposes the changed values of one node. Refused writes are left for change detection to report.
fn propose_written(session: &SessionHandle, id: NodeId, has_jumped: bool) {
    let Some(targets) = session.with(|state| {
        let node = state.scene.get(id).filter(|_| state.may_write(id))?;
        let is_read = !state.write_order.is_applying(id);
        Some(node.targets_where(|property| is_read && !property.is_live()))
    }) else {
        return;
    };
    let values: SmallVec<_, 8> = targets
        .into_iter()
        .filter_map(|(property, target)| Some((property, target.read_anywhere()?)))
        .collect();
    let written = session.with(|state| {
        let written = values.iter().filter_map(|(property, value)| {
            let synced = state.scene.get(id)?.binding()?.properties();
            let value = synced
                .get(usize::from(property.0))?
                .is_written(value)
                .then_some(value)?;
            Some((*property, variant::to_value(value, &state.directory).ok()?))
        });
        Vec::from_iter(written)
    });
    if has_jumped || !written.is_empty() {
        writes::propose_with_jumps(session, id, written, clock::now());
    }
}
