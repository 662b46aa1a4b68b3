//! What the game itself does with synced nodes: `queue_free()`, `free()`, `remove_child()`,
//! `reparent()` and `replace_by()`.
//!
//! When a node leaves the tree, nobody can tell yet which of these it is. So departures are looked at once a frame, after the game's
//! scripts.

use std::collections::HashSet;

use godot::{classes::Node, prelude::*};
use synced_protocol::id::{NodeId, PlayerId};

use super::{carried::Cargo, pool, report, returning, tree::self_and_ancestors};
use crate::{
    classes::{node::SyncedNode, session::with_state},
    state::{OptimisticChange, Proposal, SessionState},
};

/// A `SyncedNode` that left the tree in this frame.
#[derive(Debug)]
pub(crate) struct Departure {
    id: NodeId,
    node: InstanceId,
    root: Option<Gd<Node>>,
    /// Where it was. If that left the tree, too, a whole level has ended.
    parent: Option<Gd<Node>>,
    path: String,
    /// The path of its root, with a slash at the end.
    root_path: String,
    /// Where its root was in the beginning, if every player's own scene has it.
    home: Option<String>,
    /// Whether every player's own scene has it, and this player controlled it.
    is_let_go: bool,
    may_write: bool,
    /// Whether it is a node of the scene that only the host may despawn, and this player is a
    /// guest.
    is_protected: bool,
    /// Whether its root is that of a scene that a script has opened, such as a level.
    is_opened_scene: bool,
    /// The number of its synced properties.
    listed: usize,
    /// Present for a node of the scene that the session has reparented.
    cargo: Option<Cargo>,
}

/// Why a node left the tree.
enum DepartureCause {
    /// It freed the node, and nothing above it.
    Freed,
    /// The node is back in the tree, maybe elsewhere.
    Moved,
    /// The game keeps the node outside of the tree.
    Removed,
    /// The scene that it was in has ended.
    SceneEnded,
    Other,
}

/// A `SyncedNode` is leaving the tree. `carried_from` is the parent that its root had before
/// the session reparented it.
pub(crate) fn left_tree(
    id: NodeId,
    node: &Gd<SyncedNode>,
    root: Option<Gd<Node>>,
    carried_from: Option<InstanceId>,
) {
    let cargo = carried_from.zip(root.as_ref()).and_then(|(home, root)| {
        let cargo = Cargo::new(root.clone());
        // The session decides whether a spawned scene goes with a despawned carrier.
        if id.is_derived() || !is_below_despawn(root) {
            cargo.unload_before_deletion(home, move || {
                with_state(|state| {
                    state.waiting.departed.retain(|other| other.id != id);
                    state.waiting.unloaded.insert(id);
                });
            });
        }
        id.is_derived().then_some(cargo)
    });
    let is_opened_scene = !id.is_part()
        && id.is_derived()
        && root.as_ref().is_some_and(|root| {
            root.get_owner().is_none() && !root.get_scene_file_path().is_empty()
        });
    let path = node.get_path().to_string();
    let in_tree = |root: &&Gd<Node>| root.is_instance_valid() && root.is_inside_tree();
    let root_path = root.as_ref().filter(in_tree).map(|root| root.get_path());
    let root_path = format!("{}/", root_path.unwrap_or_else(|| node.get_path()));
    with_state(|state| {
        let me = state.connection.me();
        let roles = state.roster.roles(me);
        let left = state.scene.get(id);
        let left = left.and_then(|left| Some((left, left.ownership()?)));
        let departure = Departure {
            id,
            node: node.instance_id(),
            parent: root.as_ref().and_then(|root| root.get_parent()),
            path,
            root_path,
            home: left.and_then(|(left, _)| left.home.clone()),
            root,
            is_opened_scene,
            listed: left.map_or(0, |(left, _)| left.config.properties.len()),
            cargo,
            is_let_go: left
                .is_some_and(|(left, _)| left.spawned_with.is_none() && left.is_held_by(me)),
            may_write: left.is_some_and(|(left, ownership)| {
                let myself = state.connection.myself(roles);
                let policy = left.config.policy;
                let is_collectible = left.spawned_with.is_none()
                    && policy.players_can_despawn
                    && ownership.could_take_and_write(policy);
                is_collectible || ownership.may_write(policy.write, myself)
            }),
            is_protected: left.is_some_and(|(left, _)| {
                left.spawned_with.is_none() && !left.config.policy.players_can_despawn
            }) && !state.connection.is_hosting(),
        };
        state.unregister(id, node);
        if state.connection.is_joined() && state.replicated.contains(id) {
            state.waiting.departed.push(departure);
        }
    });
}

/// Whether the root of a synced node at or above `root` is queued for deletion.
fn is_below_despawn(root: &Gd<Node>) -> bool {
    let mut queued = self_and_ancestors(root).filter(|node| node.is_queued_for_deletion());
    queued.any(|node| with_state(|state| state.directory.id_of(node.instance_id()).is_some()))
}

/// Tells the session what became of the nodes that left the tree.
pub(crate) fn run() {
    let mut departed = with_state(|state| std::mem::take(&mut state.waiting.departed));
    // Each is followed by those that were below it.
    departed.sort_by(|one, other| one.order().cmp(&other.order()));
    let mut ended = Vec::new();
    // The nodes whose fate a despawn decides: the session despawns or detaches them.
    let mut decided = HashSet::new();
    for (index, departure) in departed.iter().enumerate() {
        if decided.contains(&departure.id) {
            continue;
        }
        let below = departed[index + 1..]
            .iter()
            .take_while(|other| other.root_path.starts_with(&departure.root_path));
        match departure.cause() {
            DepartureCause::Freed => {
                let freed = std::iter::once(departure).chain(below.clone());
                for (id, home) in freed.filter_map(|it| Some((it.id, it.home.clone()?))) {
                    returning::remember(id, home);
                }
                decided.extend(departure.despawn(below));
            }
            DepartureCause::Moved => departure.moved(),
            DepartureCause::Removed if departure.may_write && !departure.id.is_derived() => {
                decided.extend(departure.despawn(below.clone()));
                departure.pool(below);
            }
            DepartureCause::Removed => {
                departure.report_removal();
                departure.let_go();
            }
            DepartureCause::SceneEnded if with_state(|state| state.connection.is_hosting()) => {
                ended.push(departure.id);
            }
            DepartureCause::SceneEnded if with_state(|state| departure.is_own_spawn(state)) => {
                departure.despawn(below);
            }
            DepartureCause::SceneEnded | DepartureCause::Other => departure.let_go(),
        }
    }
    with_state(|state| _ = state.propose_end(&ended));
}

/// As [`run`] in the middle of a frame, if each node that left the tree is freed, or is in a
/// spawned scene that was removed from its parent. A removed scene that comes back is spawned
/// again.
pub(crate) fn run_if_final() {
    let is_due = with_state(|state| {
        let departed = &state.waiting.departed;
        let is_removed = |top: Gd<Node>| {
            let is_top = |it: &Departure| {
                !it.id.is_derived() && {
                    let root = it.root.as_ref().map(Gd::instance_id_unchecked);
                    root == Some(top.instance_id())
                }
            };
            !top.is_inside_tree() && departed.iter().rev().any(is_top)
        };
        let is_final = |it: &Departure| {
            let root = it.root.as_ref().filter(|root| root.is_instance_valid());
            root.is_none_or(|root| self_and_ancestors(root).last().is_some_and(is_removed))
        };
        !departed.is_empty() && departed.iter().rev().all(is_final)
    });
    if is_due {
        run();
    }
}

impl Departure {
    /// The root of a spawned scene comes before the other `SyncedNode`s of the same root.
    fn order(&self) -> (&str, bool) {
        (&self.root_path, self.id.is_derived())
    }

    fn cause(&self) -> DepartureCause {
        let is_there = |node: &Gd<Node>| node.is_instance_valid() && node.is_inside_tree();
        let is_back = |state: &mut SessionState| {
            let known = state.scene.get(self.id);
            known.is_some_and(|known| known.node.instance_id_unchecked() == self.node)
        };
        // Below the root of the tree are whole scenes.
        let is_level = |parent: &Gd<Node>| !is_there(parent) || parent.get_parent().is_none();
        if with_state(is_back) {
            DepartureCause::Moved
        } else if self.parent.as_ref().is_none_or(is_level) {
            DepartureCause::SceneEnded
        } else if self
            .root
            .as_ref()
            .is_none_or(|root| !root.is_instance_valid() || root.is_queued_for_deletion())
        {
            DepartureCause::Freed
        } else if !self.root.as_ref().is_some_and(is_there) {
            DepartureCause::Removed
        } else {
            DepartureCause::Other
        }
    }

    /// Whether this player has spawned the node in a session that a player hosts: there it ends with its scene.
    fn is_own_spawn(&self, state: &SessionState) -> bool {
        let replicated = state.replicated.get(self.id);
        let is_own_spawn = replicated
            .is_some_and(|node| node.scene().is_some() && state.connection.is_mine(node.owner()));
        is_own_spawn && state.roster.is_hosted()
    }

    fn let_go(&self) {
        if self.is_let_go {
            with_state(|state| state.propose(Proposal::give(self.id, PlayerId::SERVER)));
        }
    }

    fn moved(&self) {
        let root = with_state(|state| {
            state.waiting.moved.insert(self.id);
            state.directory.root(self.id)
        });
        // The former root may have been freed.
        let former = self.root.as_ref().map(Gd::instance_id_unchecked);
        if root.is_some_and(|root| Some(root.instance_id()) != former) {
            let message = "its root was replaced, but only here: other players keep the old one. To replace a node for everyone, despawn it and spawn another";
            report::error_in(&self.path, message);
        }
    }

    fn report_removal(&self) {
        let advice = if self.is_opened_scene {
            // Every player opens and closes such scenes for themselves.
            return;
        } else if self.id.is_derived() {
            "Only spawned scenes can be removed for everyone and added again. Call despawn(), or sync visible and hide it"
        } else {
            "Call request_ownership() first, or choose another write_access"
        };
        let message = format!("it was removed from the tree, but only here. {advice}");
        report::error_in(&self.path, &message);
    }

    /// Keeps a spawned scene for its return, with the player's own scenes below it. The nodes that
    /// it only carried stay in the game.
    fn pool<'a>(&'a self, below: impl Iterator<Item = &'a Self>) {
        for departure in std::iter::once(self).chain(below) {
            let root = departure
                .root
                .clone()
                .filter(|root| root.is_instance_valid() && !root.is_inside_tree());
            let Some(mut root) = root else { continue };
            if let Some((cargo, parent)) = departure.cargo.as_ref().zip(self.parent.as_ref()) {
                cargo.unload(parent);
            } else if !departure.id.is_derived() {
                let id = departure.id;
                let is_kept = id == self.id
                    || with_state(|state| {
                        let node = state.replicated.get(id);
                        node.is_some_and(|node| node.owner() == state.connection.me())
                    });
                if is_kept {
                    pool::keep(id, &root, departure.listed);
                } else {
                    // It is instantiated again if the session detaches it.
                    root.queue_free();
                }
            }
        }
    }

    /// Despawns the node for everyone, if this player may do that. If so, returns the node and its
    /// descendants, both in the session and here: another player may have just moved one out.
    fn despawn<'a>(&self, below: impl Iterator<Item = &'a Self>) -> Vec<NodeId> {
        if self.may_write && !self.is_protected {
            let mut proposal = Proposal::despawn(self.id);
            let below = below.filter(|other| matches!(other.cause(), DepartureCause::SceneEnded));
            let mut decided: Vec<_> = below.map(|other| other.id).collect();
            let freed = decided.iter().copied().map(OptimisticChange::FreedBelow);
            proposal.changes.extend(freed);
            with_state(|state| {
                state.propose(proposal);
                decided.extend(state.replicated.subtree(self.id));
            });
            return decided;
        }
        if with_state(|state| state.replicated.contains(self.id)) {
            let advice = match (self.is_protected, self.may_write) {
                (true, true) => "It is a node of the scene: enable players_can_despawn",
                (true, false) => {
                    "It is a node of the scene: enable players_can_despawn, and call request_ownership() first or choose another write_access"
                }
                (false, _) => "Call request_ownership() first, or choose another write_access",
            };
            let message = format!(
                "it was freed, but only here, since this player may not despawn it. {advice}"
            );
            report::error_in(&self.path, &message);
        }
        Vec::new()
    }
}
