//! Caches who sees each node that is not open to everyone.
//!
//! The world has only the state after a commit. The cache still has the state before it, so the two
//! together tell which nodes enter and leave each view.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    view::{Sight, Team, Visibility},
};
use synced_world::{Node, World};

/// The conditions under which players receive a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Exposure {
    /// `None` if the rules hide nothing.
    rule: Option<Arc<Rule>>,
    /// The outermost node with a radius that contains the node. It comes into range as a unit.
    pub(super) unit: Option<NodeId>,
}

/// The sight of each player by the rules.
#[derive(Debug, PartialEq, Eq)]
struct Rule {
    usual: Sight,
    owner_only: u64,
    /// The players who see more than that, in ascending order.
    exceptions: Vec<(PlayerId, Sight)>,
}

/// The exposure of a node that everyone receives.
pub(super) static OPEN: Exposure = Exposure {
    rule: None,
    unit: None,
};

impl Exposure {
    /// Computes the exposure of a node whose parent has the exposure `parent`.
    fn of(node: &Node, parent: &Self, world: &World) -> Self {
        let visibility = node.visibility();
        let is_below_hidden = parent
            .rule
            .as_ref()
            .is_some_and(|rule| rule.usual == Sight::Hidden);
        let rule =
            (is_below_hidden || !visibility.is_public || visibility.owner_only != 0).then(|| {
                let usual = if is_below_hidden || !visibility.is_public {
                    Sight::Hidden
                } else {
                    Sight::Partial
                };
                let seers = world
                    .players()
                    .filter(|(player, _)| parent.sight(*player) != Sight::Hidden);
                let sights = seers.map(|(player, _)| (player, world.own_sight(player, node)));
                Arc::new(Rule {
                    usual,
                    owner_only: visibility.owner_only,
                    exceptions: sights.filter(|(_, sight)| *sight != usual).collect(),
                })
            });
        Self {
            rule,
            unit: parent
                .unit
                .or_else(|| visibility.radius().map(|_| node.id())),
        }
    }

    /// Returns a player's sight by the rules.
    pub(super) fn sight(&self, player: PlayerId) -> Sight {
        let Some(rule) = &self.rule else {
            return Sight::Full;
        };
        let found = rule
            .exceptions
            .binary_search_by_key(&player, |(player, _)| *player);
        found.map_or(rule.usual, |index| rule.exceptions[index].1)
    }

    /// Returns the sight of a player who has these units in range.
    pub(super) fn sight_within(&self, player: PlayerId, range: &BTreeSet<NodeId>) -> Sight {
        if self.unit.is_some_and(|unit| !range.contains(&unit)) {
            Sight::Hidden
        } else {
            self.sight(player)
        }
    }

    pub(super) fn is_owner_only(&self, property: PropertyId) -> bool {
        self.rule.as_ref().is_some_and(|rule| {
            Visibility {
                owner_only: rule.owner_only,
                ..Visibility::OPEN
            }
            .is_owner_only(property)
        })
    }

    /// The memory that a copy keeps alive, in bytes.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>()
            + self
                .rule
                .as_ref()
                .map_or(0, |rule| size_of_val(rule.exceptions.as_slice()))
    }
}

/// The exposure of a node before and after a commit, or `None` where the node does not exist.
#[derive(Debug, Clone)]
pub(super) struct Transition {
    pub(super) before: Option<Exposure>,
    pub(super) after: Option<Exposure>,
}

/// The exposures that are not [`OPEN`].
#[derive(Debug, Default)]
pub(super) struct Exposures {
    nodes: BTreeMap<NodeId, Exposure>,
    /// The nodes whose own rules withhold something. The sight of any other node follows its
    /// parent.
    ruled: BTreeSet<NodeId>,
    /// The private nodes that a team sees.
    for_teams: BTreeSet<NodeId>,
}

impl Exposures {
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    pub(super) fn get(&self, node: NodeId) -> &Exposure {
        self.nodes.get(&node).unwrap_or(&OPEN)
    }

    /// Returns the nodes whose own rules now show a player more or less than the cache says.
    /// `is_team_change` skips those that cannot depend on the team, which can change at any rate.
    pub(super) fn outdated_for<'a>(
        &'a self,
        player: PlayerId,
        is_team_change: bool,
        world: &'a World,
    ) -> impl Iterator<Item = NodeId> + 'a {
        let nodes = if is_team_change {
            &self.for_teams
        } else {
            &self.ruled
        };
        let is_outdated = move |node: &&Node| {
            self.get(node.parent().anchor).sight(player) != Sight::Hidden
                && self.get(node.id()).sight(player) != world.own_sight(player, node)
        };
        nodes
            .iter()
            .filter_map(|node| world.node(*node))
            .filter(is_outdated)
            .map(Node::id)
    }

    /// Recomputes the nodes in `transitions`, and fills in their `after`. Adds each descendant
    /// whose exposure changes with them.
    pub(super) fn update(&mut self, transitions: &mut BTreeMap<NodeId, Transition>, world: &World) {
        // Parents come first, because a node's exposure depends on that of its parent.
        let mut queue: BTreeSet<_> = transitions
            .keys()
            .map(|node| (world.lineage(*node).count(), *node))
            .collect();
        while let Some((depth, id)) = queue.pop_first() {
            let after = world
                .node(id)
                .map(|node| Exposure::of(node, self.get(node.parent().anchor), world));
            let rules = world.node(id).map_or(&Visibility::OPEN, Node::visibility);
            for (nodes, is_member) in [
                (&mut self.ruled, !rules.is_public || rules.owner_only != 0),
                (
                    &mut self.for_teams,
                    !rules.is_public && rules.team != Team::NONE,
                ),
            ] {
                if is_member {
                    nodes.insert(id);
                } else {
                    nodes.remove(&id);
                }
            }
            let before = self.set(id, after.clone().unwrap_or_default());
            if after.as_ref().is_some_and(|after| *after != before) {
                queue.extend(world.children(id).map(|child| (depth + 1, child)));
            } else if !transitions.contains_key(&id) {
                continue;
            }
            transitions
                .entry(id)
                .or_insert(Transition {
                    before: Some(before),
                    after: None,
                })
                .after = after;
        }
    }

    /// Returns the previous exposure.
    fn set(&mut self, node: NodeId, exposure: Exposure) -> Exposure {
        let before = if exposure == OPEN {
            self.nodes.remove(&node)
        } else {
            self.nodes.insert(node, exposure)
        };
        before.unwrap_or_default()
    }
}
