//! Handles the game's own tree operations on synced nodes: `queue_free()`, `free()`,
//! `remove_child()`, `reparent()` and `replace_by()`.
//!
//! These operations look the same at the moment a node leaves the tree. Each such departure is
//! therefore recorded, and classified once per frame after the game's scripts have run.

use std::collections::HashSet;

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::OnOwnerLeft,
};

use super::{
    advice::{self, Goal},
    attachments::rescue,
    last_values, pool, report, returning, tree,
};
use crate::{
    engine::{hierarchy::self_and_ancestors, pose::GlobalPose},
    state::{Departure, OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Why a node left the tree.
enum DepartureCause {
    /// The game freed the node, but none of its ancestors.
    Freed,
    /// The node is back in the tree, possibly elsewhere.
    Moved,
    /// The game keeps the node outside of the tree.
    Removed,
    /// The node's scene was unloaded.
    SceneEnded,
    Other,
}

/// Records that a `SyncedNode` is leaving the tree. `carried_from` is its root's parent before the
/// session reparented it.
pub(crate) fn left_tree(
    session: &SessionHandle,
    id: NodeId,
    node: &Gd<Node>,
    root: Option<Gd<Node>>,
    carried_from: Option<InstanceId>,
) {
    let rescued = root
        .as_ref()
        .filter(|root| rescue::prepare(session, id, root, carried_from) && id.is_derived());
    let (outlasts_parent, pose) = (rescued.is_some(), rescued.and_then(GlobalPose::of));
    let is_opened_scene = !id.is_part()
        && id.is_derived()
        && root.as_ref().is_some_and(|root| {
            root.get_owner().is_none() && !root.get_scene_file_path().is_empty()
        });
    let path = node.get_path().to_string();
    let in_tree = |root: &&Gd<Node>| root.is_instance_valid() && root.is_inside_tree();
    let root_path = root.as_ref().filter(in_tree).map(|root| root.get_path());
    let root_path = format!("{}/", root_path.unwrap_or_else(|| node.get_path()));
    session.with(|state| {
        let me = state.connection.me();
        let left = state.scene.get(id);
        let left = left.and_then(|left| Some((left, left.ownership()?)));
        let departure = Departure {
            id,
            node: node.instance_id(),
            parent: root.as_ref().and_then(|root| tree::parent_of(state, root)),
            path,
            root_path,
            home: left.and_then(|(left, _)| left.home().map(str::to_owned)),
            root,
            is_opened_scene,
            listed: left.map_or(0, |(left, _)| left.config().properties.len()),
            outlasts_parent,
            pose,
            last_values: last_values::collect(state, id).unwrap_or_default(),
            is_let_go: left
                .is_some_and(|(left, _)| left.spawned_with().is_none() && left.is_held_by(me)),
            may_write: left.is_some_and(|(left, ownership)| {
                let myself = state.myself();
                let policy = left.config().policy;
                let is_collectible = left.spawned_with().is_none()
                    && policy.players_can_despawn
                    && ownership.owner() == PlayerId::SERVER
                    && myself.may_come_to_write(policy);
                is_collectible || left.is_writable_by(myself)
            }),
            is_protected: left.is_some_and(|(left, _)| {
                left.spawned_with().is_none()
                    && !left.config().policy.players_can_despawn
                    && !state.myself().governs(left.config().policy)
            }),
        };
        state.unregister(id, node.instance_id());
        if state.connection.is_joined() && state.replicated.contains(id) {
            state.waiting.add_departure(departure);
        }
    });
}

/// Notifies the session about the nodes that left the tree.
pub(crate) fn run(session: &SessionHandle) {
    let mut departed = session.with(|state| state.waiting.take_departures());
    // Sort so that each node is followed by its former descendants.
    departed.sort_by(|one, other| order(one).cmp(&order(other)));
    // The nodes that are covered by an ancestor's despawn. The session either despawns or detaches
    // them.
    let mut decided = HashSet::new();
    for (index, departure) in departed.iter().enumerate() {
        let restarts = departure.id.is_derived()
            && session.with(|state| state.waiting.is_ending(departure.id));
        if restarts {
            session.with(|state| last_values::keep(state, departure.id, &departure.last_values));
        }
        if restarts || decided.contains(&departure.id) {
            continue;
        }
        let below = departed[index + 1..]
            .iter()
            .take_while(|other| other.root_path.starts_with(&departure.root_path));
        match cause(session, departure) {
            DepartureCause::Freed => {
                let freed = std::iter::once(departure).chain(below.clone());
                for (id, home) in
                    freed.filter_map(|departure| Some((departure.id, departure.home.clone()?)))
                {
                    returning::remember(session, id, home);
                }
                decided.extend(despawn(session, departure, below));
            }
            DepartureCause::Moved => moved(session, departure),
            DepartureCause::Removed if departure.may_write && !departure.id.is_derived() => {
                decided.extend(despawn(session, departure, below.clone()));
                keep_pooled(session, departure, below);
            }
            DepartureCause::Removed => {
                report_removal(session, departure);
                let_go(session, departure);
            }
            DepartureCause::SceneEnded => {
                decided.extend(session.with(|state| leave_behind(state, departure)));
            }
            DepartureCause::Other => let_go(session, departure),
        }
    }
}

/// Calls [`run`] mid-frame if the outcome of every departure is already known: each node is either
/// freed, or inside a spawned scene that was removed from its parent. If such a scene is added
/// back, it is spawned again.
pub(crate) fn run_if_final(session: &SessionHandle) {
    let is_due = session.with(|state| {
        let departed = state.waiting.departures();
        !departed.is_empty()
            && departed
                .iter()
                .rev()
                .all(|departure| is_final(departure, departed))
    });
    if is_due {
        run(session);
    }
}

/// Whether the node is freed, or is in a spawned scene that was removed from its parent.
fn is_final(departure: &Departure, departed: &[Departure]) -> bool {
    let Some(root) = departure
        .root
        .as_ref()
        .filter(|root| root.is_instance_valid())
    else {
        return true;
    };
    let Some(top) = self_and_ancestors(root)
        .last()
        .filter(|top| !top.is_inside_tree())
    else {
        return false;
    };
    let mut spawned = departed
        .iter()
        .rev()
        .filter(|departure| !departure.id.is_derived());
    spawned.any(|departure| {
        departure.root.as_ref().map(Gd::instance_id_unchecked) == Some(top.instance_id())
    })
}

/// The sort key of a departure. If several `SyncedNode`s share a root, the spawned scene's main
/// node sorts first.
fn order(departure: &Departure) -> (&str, bool) {
    (&departure.root_path, departure.id.is_derived())
}

fn cause(session: &SessionHandle, departure: &Departure) -> DepartureCause {
    let is_in_tree = |node: &Gd<Node>| node.is_instance_valid() && node.is_inside_tree();
    let is_back = |state: &mut SessionState| {
        let known = state.scene.get(departure.id);
        known.is_some_and(|known| known.handle().instance_id_unchecked() == departure.node)
    };
    // For the session, each level is a child of the tree's root.
    let is_level = |parent: &Gd<Node>| !is_in_tree(parent) || parent.get_parent().is_none();
    if session.with(is_back) {
        DepartureCause::Moved
    } else if departure.parent.as_ref().is_none_or(is_level) {
        DepartureCause::SceneEnded
    } else if departure
        .root
        .as_ref()
        .is_none_or(|root| !root.is_instance_valid() || root.is_queued_for_deletion())
    {
        DepartureCause::Freed
    } else if !departure.root.as_ref().is_some_and(is_in_tree) {
        DepartureCause::Removed
    } else {
        DepartureCause::Other
    }
}

/// Treats a node of a scene that this player has left as if the player had left the session.
/// Returns the nodes that are despawned with it.
fn leave_behind(state: &mut SessionState, departure: &Departure) -> Vec<NodeId> {
    let id = departure.id;
    let is_going = state.waiting.is_ending(id) || state.is_despawning(id);
    let Some(node) = state.replicated.get(id).filter(|_| !is_going) else {
        return Vec::new();
    };
    let is_own = departure.is_let_go || state.connection.is_mine(node.owner());
    if is_own && node.scene().is_some() && node.spawn().policy.on_owner_left == OnOwnerLeft::Despawn
    {
        state.propose(Proposal::despawn(id));
        // Scene nodes that it carries stay, and must be released.
        let mut below = state.replicated.subtree(id);
        below.retain(|id| id.is_part() || !id.is_derived());
        return below;
    }
    last_values::keep(state, id, &departure.last_values);
    last_values::propose(state, id, &departure.last_values);
    if is_own {
        state.propose(Proposal::give(id, PlayerId::SERVER));
    }
    Vec::new()
}

fn let_go(session: &SessionHandle, departure: &Departure) {
    if departure.is_let_go {
        session.with(|state| state.propose(Proposal::give(departure.id, PlayerId::SERVER)));
    }
}

fn moved(session: &SessionHandle, departure: &Departure) {
    let root = session.with(|state| {
        state.waiting.mark_moved(departure.id);
        state.directory.root(departure.id)
    });
    // The former root may have been freed.
    let former = departure.root.as_ref().map(Gd::instance_id_unchecked);
    if root.is_some_and(|root| Some(root.instance_id()) != former) {
        let message = "the root was replaced only locally: other players keep the old root. To \
            replace a node for everyone, despawn it and spawn another";
        report::error_in(&departure.path, message);
    }
}

fn report_removal(session: &SessionHandle, departure: &Departure) {
    let advice = if departure.is_opened_scene {
        // Each player loads and unloads such scenes independently.
        return;
    } else if departure.id.is_derived() {
        "Only spawned scenes can be removed for everyone and added again. Call despawn(), or \
         sync visible and hide it"
    } else {
        &session.with(|state| advice::for_rights(state, departure.id, Goal::Change))
    };
    let message = format!("the node was removed from the tree only locally. {advice}");
    report::error_in(&departure.path, &message);
}

/// Despawns the node for every player, if this player is allowed to. Returns the nodes that the
/// despawn covers, or an empty list if it is not allowed. The list includes descendants in both the
/// session and the local tree, which differ if another player has just reparented a node.
fn despawn<'a>(
    session: &SessionHandle,
    departure: &Departure,
    below: impl Iterator<Item = &'a Departure>,
) -> Vec<NodeId> {
    if departure.may_write && !departure.is_protected {
        let mut proposal = Proposal::despawn(departure.id);
        let below =
            below.filter(|other| matches!(cause(session, other), DepartureCause::SceneEnded));
        let mut decided: Vec<_> = below.map(|other| other.id).collect();
        let freed = decided.iter().copied().map(OptimisticChange::FreedBelow);
        proposal.changes.extend(freed);
        session.with(|state| {
            state.begin_operation();
            state.propose(proposal);
            decided.extend(state.replicated.subtree(departure.id));
        });
        return decided;
    }
    if session.with(|state| state.replicated.contains(departure.id)) {
        let rights = session.with(|state| advice::for_rights(state, departure.id, Goal::Change));
        let protection = "The node is part of the scene file: enable players_can_despawn";
        let advice = match (departure.is_protected, departure.may_write) {
            (true, true) => protection.to_owned(),
            (true, false) => format!("{protection}. {rights}"),
            (false, _) => rights,
        };
        let message = format!(
            "the node was freed only locally, because this player may not despawn it. {advice}"
        );
        report::error_in(&departure.path, &message);
        let_go(session, departure);
    }
    Vec::new()
}

/// Pools a spawned scene for reuse, along with the spawned scenes below it that this player owns.
/// Scene nodes that were reparented below it are moved out and stay in the tree.
fn keep_pooled<'a>(
    session: &SessionHandle,
    top: &'a Departure,
    below: impl Iterator<Item = &'a Departure>,
) {
    for departure in std::iter::once(top).chain(below) {
        let root = departure
            .root
            .clone()
            .filter(|root| root.is_instance_valid() && !root.is_inside_tree());
        let Some(mut root) = root else { continue };
        if let Some(parent) = top.parent.as_ref().filter(|_| departure.outlasts_parent) {
            rescue::drop_into(session, departure.id, &root, parent, departure.pose);
        } else if !departure.id.is_derived() {
            let id = departure.id;
            let is_kept = id == top.id
                || session.with(|state| {
                    let node = state.replicated.get(id);
                    node.is_some_and(|node| node.owner() == state.connection.me())
                });
            if is_kept {
                pool::keep(session, id, &root, departure.listed);
            } else {
                // The scene is instantiated again if the server detaches it. It must not reenter
                // the tree with a pooled scene that returns in this frame.
                if let Some(mut parent) = root.get_parent() {
                    parent.remove_child(&root);
                }
                root.queue_free();
            }
        }
    }
}
