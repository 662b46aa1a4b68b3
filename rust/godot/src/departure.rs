//! What the game itself does with synced nodes: `queue_free()`, `free()`, `remove_child()` and `reparent()`.
//!
//! When a node leaves the tree, nobody can tell yet which of these it is. So departures are looked at once a frame, after the game's
//! scripts.

use godot::{classes::Node, prelude::*};
use synced_protocol::id::{NodeId, PlayerId};

use crate::{
    classes::{SyncedNode, with_state},
    propose, report, returning,
    state::{OptimisticChange, SessionState},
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
    /// Whether it is a node of the scene that only the host may despawn, and this player is a guest.
    is_protected: bool,
}

/// Why a node left the tree.
enum DepartureCause {
    /// It freed the node, and nothing above it.
    Freed,
    /// The node is back in the tree, maybe elsewhere.
    Moved,
    /// The scene that it was in has ended.
    SceneEnded,
    Other,
}

/// A `SyncedNode` is leaving the tree.
pub(crate) fn left_tree(id: NodeId, node: &Gd<SyncedNode>, root: Option<Gd<Node>>) {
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
            is_let_go: left
                .is_some_and(|(left, _)| left.spawned_with.is_none() && left.is_held_by(me)),
            may_write: left.is_some_and(|(left, ownership)| {
                let myself = state.connection.myself(roles);
                ownership.may_write(left.config.policy.write, myself)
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

/// Tells the session what became of the nodes that left the tree.
pub(crate) fn run() {
    let mut departed = with_state(|state| std::mem::take(&mut state.waiting.departed));
    // Each is followed by those that were below it.
    departed.sort_by(|one, other| one.root_path.cmp(&other.root_path));
    let mut ended = Vec::new();
    for (index, departure) in departed.iter().enumerate() {
        let below = departed[index + 1..]
            .iter()
            .take_while(|other| other.root_path.starts_with(&departure.root_path));
        match departure.cause() {
            DepartureCause::Freed => {
                let freed = std::iter::once(departure).chain(below.clone());
                for (id, home) in freed.filter_map(|it| Some((it.id, it.home.clone()?))) {
                    returning::remember(id, home);
                }
                departure.despawn(below);
            }
            DepartureCause::Moved => {
                with_state(|state| _ = state.waiting.moved.insert(departure.id))
            }
            DepartureCause::SceneEnded if with_state(|state| state.connection.is_hosting()) => {
                ended.push(departure.id);
            }
            DepartureCause::SceneEnded if with_state(|state| departure.is_own_spawn(state)) => {
                departure.despawn(below);
            }
            DepartureCause::SceneEnded | DepartureCause::Other if departure.is_let_go => {
                with_state(|state| state.propose(propose::give(departure.id, PlayerId::SERVER)));
            }
            DepartureCause::SceneEnded | DepartureCause::Other => {}
        }
    }
    with_state(|state| _ = state.propose_end(&ended));
}

impl Departure {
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

    /// The node is taken away for everyone, if this player may do that.
    fn despawn<'a>(&self, below: impl Iterator<Item = &'a Self>) {
        if self.may_write && !self.is_protected {
            let mut proposal = propose::despawn(self.id);
            let below = below.filter(|other| matches!(other.cause(), DepartureCause::SceneEnded));
            let below = below.map(|other| OptimisticChange::FreedBelow(other.id));
            proposal.changes.extend(below);
            with_state(|state| state.propose(proposal));
        } else if with_state(|state| state.replicated.contains(self.id)) {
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
    }
}
