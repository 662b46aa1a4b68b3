//! The results of a commit that differ between players.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Receivers,
    update::{Cause, Update, ViewChange, ViewChanges},
    view::Sight,
};
use synced_world::{Effect, Node, World};

use super::exposure::{Exposure, Transition};

/// The changes of one commit, each with the condition under which a player receives it.
///
/// The rules depend only on the log. Every server therefore builds the same selection, and can
/// replay it to a player who resumes there.
#[derive(Debug)]
pub(crate) struct Selection {
    /// The update without changes.
    header: Update,
    subjects: Vec<(NodeId, Transition)>,
    changes: Vec<(ViewChange, Condition)>,
}

#[derive(Debug, Clone, Copy)]
struct Condition {
    /// The index of the change's node in the subjects, and the test of the player's sight of it.
    sight: Option<(usize, When)>,
    /// The only receiver of a private call.
    player: Option<PlayerId>,
}

/// A test of a player's sight before and after the commit.
#[derive(Debug, Clone, Copy)]
enum When {
    /// The sight has changed to this. The player receives the node's final state.
    Becomes(Sight),
    /// The sight is the same, and at least this. The player receives the individual changes.
    Stays(Sight),
    /// The sight is the same, and exactly this.
    Remains(Sight),
    /// The sight is exactly this afterwards.
    Is(Sight),
    Sees,
}

/// A player's sight of a subject before and after the commit.
pub(super) type SightChange = (Sight, Sight);

impl When {
    fn holds(self, (before, after): SightChange) -> bool {
        match self {
            Self::Becomes(sight) => before != after && after == sight,
            Self::Stays(sight) => before == after && after >= sight,
            Self::Remains(sight) => before == after && after == sight,
            Self::Is(sight) => after == sight,
            Self::Sees => after != Sight::Hidden,
        }
    }
}

impl Selection {
    /// Selects only by the receivers of private calls.
    pub(super) fn of_open(mut update: Update) -> Self {
        let changes = update.changes.drain(..).map(|change| {
            let condition = Condition {
                sight: None,
                player: private_receiver(&change),
            };
            (change, condition)
        });
        Self {
            changes: changes.collect(),
            subjects: Vec::new(),
            header: update,
        }
    }

    /// Selects by sight. `transitions` has each node that the commit names or affects.
    ///
    /// The steps in between could reveal what the final state hides, or name a parent that a player
    /// lacks. Nodes therefore first take their final place, parents before children.
    pub(super) fn new(
        mut update: Update,
        effects: &[Effect],
        transitions: BTreeMap<NodeId, Transition>,
        world: &World,
    ) -> Self {
        let mut results = std::mem::take(&mut update.changes).into_vec();
        drop_uncertain_calls(&mut results, effects, world);
        let mut selection = Self {
            header: update,
            subjects: transitions.into_iter().collect(),
            changes: Vec::new(),
        };
        let moves: BTreeMap<NodeId, bool> = results
            .iter()
            .filter_map(|change| match *change {
                ViewChange::Reparent {
                    node, is_detached, ..
                } => Some((node, is_detached)),
                _ => None,
            })
            .collect();
        // A node that was moved into a despawned subtree is elsewhere on the clients.
        let lost = moves
            .keys()
            .filter(|node| world.node(**node).is_none())
            .map(|node| ViewChange::Despawn(*node));
        let lost: Vec<_> = lost.filter(|despawn| !results.contains(despawn)).collect();
        let respawned = Respawned::find(effects, world);
        let mut take = |test: &dyn Fn(&ViewChange) -> bool| -> Vec<_> {
            results.extract_if(.., |change| test(change)).collect()
        };
        // A node that enters may name the player who joins.
        let first = take(&|change| matches!(change, ViewChange::Player(_) | ViewChange::Host(_)));
        let last = take(&|change| matches!(change, ViewChange::PlayerLeft(_)));
        let late = take(&|change| {
            !matches!(change, ViewChange::Despawn(_))
                && change.node().is_some_and(|node| respawned.contains(node))
        });
        let top_down = selection.top_down(world);

        selection.add_results(first, world);
        for &node in top_down.iter().filter(|node| !respawned.contains(**node)) {
            selection.add_placement(node, moves.get(&node).copied(), world);
        }
        selection.add_departures(&top_down, world);
        selection.add_results(results.into_iter().chain(lost), world);
        let again = top_down.iter().filter(|node| respawned.contains(**node));
        for node in again.filter_map(|node| world.node(*node)) {
            selection.add_entries(node, When::Is);
        }
        selection.add_results(
            late.into_iter()
                .filter(|change| matches!(change, ViewChange::Call { .. })),
            world,
        );
        selection.add_results(last, world);
        selection
    }

    /// Returns the subjects that exist after the commit, parents before children.
    fn top_down(&self, world: &World) -> Vec<NodeId> {
        let existing = self
            .subjects
            .iter()
            .filter(|(_, subject)| subject.after.is_some());
        let mut nodes: Vec<_> = existing.map(|(node, _)| *node).collect();
        nodes.sort_by_cached_key(|node| world.lineage(*node).count());
        nodes
    }

    fn add_entries(&mut self, node: &Node, when: fn(Sight) -> When) {
        for sight in sights_of(node) {
            self.add(
                ViewChange::Enter(Box::new(node.entry_for(sight))),
                when(sight),
            );
        }
    }

    fn add_results(&mut self, changes: impl IntoIterator<Item = ViewChange>, world: &World) {
        changes
            .into_iter()
            .for_each(|change| self.add_result(change, world));
    }

    fn add_placement(&mut self, id: NodeId, is_detached: Option<bool>, world: &World) {
        let Some(node) = world.node(id) else { return };
        if self.has_changed(id) {
            self.add_entries(node, When::Becomes);
        }
        if let Some(is_detached) = is_detached {
            self.add(
                ViewChange::Reparent {
                    node: id,
                    parent: node.parent().clone(),
                    is_detached,
                },
                When::Stays(Sight::Partial),
            );
        }
    }

    fn add_departures(&mut self, top_down: &[NodeId], world: &World) {
        // A node must have left before its former parent is despawned with all descendants.
        for &node in top_down {
            if self.has_changed(node) {
                self.add(ViewChange::Leave(node), When::Becomes(Sight::Hidden));
            }
        }
        // Every game has the authored nodes in its scene, and must remove them even if they are not
        // in its view.
        for index in 0..self.subjects.len() {
            let node = self.subjects[index].0;
            if world.is_despawned(node) {
                self.add(ViewChange::Despawn(node), When::Remains(Sight::Hidden));
            }
        }
    }

    fn add_result(&mut self, change: ViewChange, world: &World) {
        let node = change.node().and_then(|node| world.node(node));
        match (&change, node) {
            (ViewChange::Enter(_) | ViewChange::Reparent { .. }, _) => {}
            (ViewChange::Call { .. } | ViewChange::Despawn(_), _) => self.add(change, When::Sees),
            (ViewChange::Reshape(_), Some(node)) => {
                for sight in sights_of(node) {
                    self.add(
                        ViewChange::Reshape(Box::new(node.entry_for(sight))),
                        When::Remains(sight),
                    );
                }
            }
            (ViewChange::Set { property, .. } | ViewChange::Edit { property, .. }, Some(node))
                if node.visibility().is_owner_only(*property) =>
            {
                self.add(change, When::Stays(Sight::Full))
            }
            // The node may have been hidden before it was written and despawned.
            (_, None) if change.node().is_some() => {}
            _ => self.add(change, When::Stays(Sight::Partial)),
        }
    }

    fn add(&mut self, change: ViewChange, when: When) {
        let sight = change
            .node()
            .and_then(|node| self.index_of(node))
            .map(|index| (index, when));
        let condition = Condition {
            sight,
            player: private_receiver(&change),
        };
        self.changes.push((change, condition));
    }

    fn index_of(&self, node: NodeId) -> Option<usize> {
        self.subjects
            .binary_search_by_key(&node, |(node, _)| *node)
            .ok()
    }

    fn has_changed(&self, node: NodeId) -> bool {
        self.index_of(node).is_some_and(|index| {
            let (_, subject) = &self.subjects[index];
            subject.before != subject.after
        })
    }

    /// Returns each subject with a player's sight of it. A despawned node keeps its last sight.
    ///
    /// `range` is `None` for a replay, because the units that the client holds are unknown. The
    /// client then receives the changes of all units and ignores those that it lacks. A node that
    /// moves to another unit enters again.
    pub(super) fn sights<'a>(
        &'a self,
        player: PlayerId,
        range: Option<&'a BTreeSet<NodeId>>,
    ) -> impl Iterator<Item = (NodeId, SightChange)> + 'a {
        self.subjects
            .iter()
            .map(move |(node, Transition { before, after })| {
                let sight = |exposure: &Option<Exposure>| {
                    exposure.as_ref().map(|exposure| {
                        range.map_or_else(
                            || exposure.sight(player),
                            |range| exposure.sight_within(player, range),
                        )
                    })
                };
                let old = sight(before).unwrap_or(Sight::Hidden);
                let new = sight(after).unwrap_or(old);
                let may_lack = range.is_none()
                    && new != Sight::Hidden
                    && before
                        .as_ref()
                        .zip(after.as_ref())
                        .is_some_and(|(old, new)| old.unit.is_some() && old.unit != new.unit);
                (*node, (if may_lack { Sight::Hidden } else { old }, new))
            })
    }

    /// Fills `chosen` with the indexes of the changes for a player with these `sights`.
    pub(super) fn choose(
        &self,
        player: PlayerId,
        sights: &[(NodeId, SightChange)],
        chosen: &mut Vec<usize>,
    ) {
        let holds = |condition: &Condition| {
            condition.player.is_none_or(|only| only == player)
                && condition
                    .sight
                    .is_none_or(|(index, when)| when.holds(sights[index].1))
        };
        chosen.clear();
        chosen.extend((0..self.changes.len()).filter(|index| holds(&self.changes[*index].1)));
    }

    /// Returns the update with the chosen changes.
    pub(super) fn update(&self, chosen: &[usize]) -> Update {
        Update {
            changes: chosen
                .iter()
                .map(|index| self.changes[*index].0.clone())
                .collect(),
            ..self.header
        }
    }

    /// Returns the nodes that have ceased to be units.
    pub(super) fn former_units(&self) -> impl Iterator<Item = NodeId> + '_ {
        let is_unit = |node: NodeId, exposure: &Option<Exposure>| {
            exposure
                .as_ref()
                .is_some_and(|exposure| exposure.unit == Some(node))
        };
        self.subjects
            .iter()
            .filter(move |(node, subject)| {
                is_unit(*node, &subject.before) && !is_unit(*node, &subject.after)
            })
            .map(|(node, _)| *node)
    }

    /// Whether a player with these `sights` gains sight of a node that existed before the commit.
    pub(super) fn reveals(&self, sights: &[(NodeId, SightChange)]) -> bool {
        let mut pairs = self.subjects.iter().zip(sights);
        pairs.any(|((_, subject), (_, (before, after)))| subject.before.is_some() && before < after)
    }

    pub(super) fn is_proposal_of(&self, player: PlayerId) -> bool {
        matches!(self.header.cause, Cause::Proposal { player: proposer, .. } if proposer == player)
    }

    /// Returns an update that advances the cursor, and reveals nothing else.
    pub(super) fn blank(&self) -> Update {
        Update {
            cause: Cause::Entry,
            changes: ViewChanges::new(),
            ..self.header
        }
    }

    /// Returns the update for a player who has missed the commit, if it concerns that player.
    pub(crate) fn replay(&self, player: PlayerId) -> Option<Update> {
        let mut chosen = Vec::new();
        self.choose(
            player,
            &self.sights(player, None).collect::<Vec<_>>(),
            &mut chosen,
        );
        (!chosen.is_empty() || self.is_proposal_of(player)).then(|| self.update(&chosen))
    }

    /// An estimate of the memory, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let changes = self
            .changes
            .iter()
            .map(|item| size_of_val(item) + item.0.memory_bytes());
        let exposures = self
            .subjects
            .iter()
            .flat_map(|(_, subject)| [&subject.before, &subject.after])
            .flatten();
        size_of::<Self>() + changes.chain(exposures.map(Exposure::bytes)).sum::<usize>()
    }
}

/// The subtrees that a commit has removed and spawned again. They enter only after their removal.
struct Respawned<'a> {
    roots: BTreeSet<NodeId>,
    world: &'a World,
}

impl<'a> Respawned<'a> {
    fn find(effects: &[Effect], world: &'a World) -> Self {
        let roots = effects.iter().filter_map(|effect| match *effect {
            Effect::Despawned { node } => world.node(node).map(Node::id),
            _ => None,
        });
        Self {
            roots: roots.collect(),
            world,
        }
    }

    fn contains(&self, node: NodeId) -> bool {
        !self.roots.is_empty()
            && self
                .world
                .lineage(node)
                .any(|ancestor| self.roots.contains(&ancestor.id()))
    }
}

/// Drops the public calls to nodes that are gone, if the commit may have hidden these nodes first.
/// Their audience is known only from before the commit.
fn drop_uncertain_calls(results: &mut Vec<ViewChange>, effects: &[Effect], world: &World) {
    let may_hide = |effect: &Effect| {
        matches!(
            effect,
            Effect::AudienceChanged { .. } | Effect::Reparented { .. }
        )
    };
    if effects.iter().any(may_hide) {
        let is_gone = |change: &ViewChange| {
            matches!(
                *change,
                ViewChange::Call { node, .. } if world.node(node).is_none()
            )
        };
        results.retain(|change| !is_gone(change) || private_receiver(change).is_some());
    }
}

pub(super) const fn private_receiver(change: &ViewChange) -> Option<PlayerId> {
    match *change {
        ViewChange::Call {
            receivers: Receivers::Player(player),
            ..
        } => Some(player),
        _ => None,
    }
}

/// Returns the sights with which players can see a node.
fn sights_of(node: &Node) -> impl Iterator<Item = Sight> {
    [Sight::Full]
        .into_iter()
        .chain((node.visibility().owner_only != 0).then_some(Sight::Partial))
}
