//! Removes the nodes of a round that has ended.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::ParentRef,
    mutation::{Origin, Policy, Rejection},
    versions::Format,
    whereabouts::{Round, SceneKey},
};

use crate::{
    attachments,
    despawn::{Fate, Tombstones, despawn},
    effect::Effect,
    node::Node,
    permissions::Proposer,
    secrets::Seals,
    shares::Amount,
    tree::Tree,
};

/// Hashing this many bytes of paths counts as one touched node.
const HASHED_BYTES_PER_NODE: usize = 1_024;

/// The end of a level's rounds, or of a nested scene.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RoundEnd<'a> {
    /// The scene, and the last round that ends.
    pub(crate) last: Round,
    /// The level that contains the scene.
    pub(crate) level: SceneKey,
    /// The nodes that need a role which this host lacks stay as they are.
    pub(crate) host: Proposer<'a>,
    pub(crate) seals: Seals<'a>,
}

impl RoundEnd<'_> {
    /// Removes the nodes, children first. An authored node that cannot go becomes
    /// [vacant](Round::VACANT).
    pub(crate) fn run(self, tree: &mut Tree, effects: &mut Vec<Effect>) -> Result<(), Rejection> {
        // A player can report any level.
        if self.level == SceneKey::of(ParentRef::TRANSIT) {
            return Ok(());
        }
        for top in self.tops(tree)? {
            tree.touch(1)?;
            let nodes = tree.subtree(top)?.nodes;
            self.end_scenes(&nodes, tree, effects)?;
            for node in nodes.into_iter().rev() {
                self.end_authored(node, tree, effects)?;
            }
        }
        tree.visit(tree.count_tombstones())?;
        let returning = tree
            .tombstones(NodeId(0)..)
            .filter(|node| tree.tombstone(*node).level == self.last.level);
        for node in returning.collect::<Vec<_>>() {
            tree.clear_tombstone(node);
            effects.push(Effect::Despawned { node });
        }
        Ok(())
    }

    /// Returns the topmost nodes that are in the scene now. Those that were carried out stay.
    fn tops(self, tree: &mut Tree) -> Result<Vec<NodeId>, Rejection> {
        let mut stack: Vec<_> = tree.tops_of(self.level).map(|id| (id, 0)).collect();
        let (mut tops, mut path) = (Vec::new(), String::new());
        let mut hashed_bytes = 0;
        while let Some((id, anchor_length)) = stack.pop() {
            let node = tree.get(id)?;
            path.truncate(anchor_length);
            let mut names = node
                .parent()
                .path
                .split_terminator('/')
                .chain([node.name()]);
            let is_inside = names.any(|name| {
                path.extend([if path.is_empty() { "" } else { "/" }, name]);
                hashed_bytes += path.len();
                SceneKey::of(&path) == self.last.level
            });
            let is_below = names.next().is_some();
            drop(names);
            // A spawned scene lasts until it is despawned, or the scene around it ends.
            if is_inside && (is_below || id.is_derived()) {
                tops.push(id);
            } else if !is_inside && node.origin() == Origin::Authored {
                stack.extend(tree.children(id).map(|child| (child, path.len())));
            }
            tree.touch(hashed_bytes / HASHED_BYTES_PER_NODE)?;
            hashed_bytes %= HASHED_BYTES_PER_NODE;
        }
        Ok(tops)
    }

    /// Despawns the spawned scenes among `nodes`. Parents go first, so that a node that stays is
    /// detached only once.
    fn end_scenes(
        self,
        nodes: &[NodeId],
        tree: &mut Tree,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let saved_parts = nodes
            .iter()
            .filter_map(|id| tree.node(*id))
            .filter(|node| node.id().is_part() && node.policy().saved != 0);
        let saved_scenes: BTreeSet<_> = saved_parts.map(Node::home).collect();
        let format = tree.format();
        let fate = |node: &Node| match node.origin() {
            Origin::Part => Fate::GoesUnlessCarried,
            _ if !self.covers(node, format)
                || self.is_needed(node)
                || saved_scenes.contains(&node.id()) =>
            {
                Fate::Stays
            }
            _ => Fate::Goes,
        };
        for &id in nodes.iter().filter(|id| !id.is_derived()) {
            if tree.node(id).map(fate) == Some(Fate::Goes) {
                despawn(tree, id, Tombstones::Omit, Amount::default(), fate, effects)?;
            }
        }
        Ok(())
    }

    fn end_authored(
        self,
        id: NodeId,
        tree: &mut Tree,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Rejection> {
        let Some(node) = tree
            .node(id)
            .filter(|node| node.origin() == Origin::Authored && self.covers(node, tree.format()))
        else {
            return Ok(());
        };
        let is_needed = self.is_needed(node);
        attachments::drop_from(tree, id, effects)?;
        let node = tree.get(id)?;
        if !is_needed && tree.children(id).next().is_none() {
            tree.remove(id);
            effects.push(Effect::Despawned { node: id });
        } else if !node.round().is_vacant() {
            // The new shape has the values.
            self.seals.seal(tree, id, &mut Vec::new());
            tree.replace(tree.get(id)?.vacated()?)?;
            effects.push(Effect::Reshaped { node: id });
        }
        Ok(())
    }

    /// Whether a node has saved values, or belongs to the next round.
    fn is_needed(self, node: &Node) -> bool {
        let Round { level, number } = node.round();
        node.policy().saved != 0
            || node.origin() == Origin::Authored && node.dormant().iter().any(|kept| kept.is_saved)
            || (level, number) == (self.last.level, self.last.number + 1)
    }

    fn covers(self, node: &Node, format: Format) -> bool {
        let policy = node.policy();
        let is_disposable = match node.origin() {
            Origin::Scene { .. } => true,
            // In later formats, an authored node that leaves its level becomes a scene.
            Origin::Authored if !format.includes(22) => node
                .properties()
                .iter()
                .all(|property| property.lane().is_live()),
            Origin::Authored | Origin::Part | Origin::PlayerData => false,
        };
        let is_litter = is_disposable
            && node.owner() == PlayerId::SERVER
            && policy.follows_level()
            && policy.saved == 0;
        ([self.level, SceneKey::NONE].contains(&node.round().level) || is_litter)
            && policy.saved != Policy::SAVED_NODE
            && self.host.governs(policy)
    }
}
