//! Replaces an authored node that leaves its level with a spawned scene.
//!
//! The level then has its own node again in its next round, unless that is saved.

use std::collections::BTreeMap;

use synced_protocol::{
    id::NodeId,
    mutation::{Origin, ParentRef, Rejection},
    whereabouts::SceneKey,
};

use super::TransactionExecutor;
use crate::{attachments, effect::Effect, node::Node, permissions::not_owner};

/// The new id of each node that is replaced.
type NewIds = BTreeMap<NodeId, NodeId>;

impl TransactionExecutor<'_> {
    /// Replaces the authored nodes that the steps have moved into transit. No step follows, because
    /// it would name the former ids.
    pub(super) fn take_authored(&mut self) -> Result<(), Rejection> {
        let moved = self.effects[self.first_effect..]
            .iter()
            .filter_map(|effect| match *effect {
                Effect::Reparented { node } | Effect::Detached { node, .. } => Some(node),
                _ => None,
            });
        let (mut ids, mut order) = (NewIds::new(), Vec::new());
        for top in moved.collect::<Vec<_>>() {
            let is_due = self.tree.node(top).is_some_and(|node| {
                node.origin() == Origin::Authored && node.parent().left_level().is_some()
            });
            if is_due && !ids.contains_key(&top) {
                self.list_taken(top, &mut ids, &mut order)?;
            }
        }
        for &former in &order {
            self.insert_successor(former, &ids)?;
        }
        for &former in order.iter().rev() {
            self.remove_taken(former, &ids)?;
        }
        Ok(())
    }

    /// Lists a node and the descendants that were declared below it, parents first.
    fn list_taken(
        &mut self,
        top: NodeId,
        ids: &mut NewIds,
        order: &mut Vec<NodeId>,
    ) -> Result<(), Rejection> {
        let scene = top.taken_at(self.version);
        for id in self.tree.subtree(top)?.nodes {
            let node = self.tree.get(id)?;
            // A game finds a part in the file of its scene, and not in that of another one that
            // is taken with it.
            let is_at_home = ids.get(&node.home()).is_some_and(|new| {
                [scene, node.home().as_part_of(scene)].contains(new)
                    || !self.tree.format().includes(24)
            });
            let is_part = node.origin() == Origin::Authored
                && !node.round().is_vacant()
                && is_at_home
                && ids.contains_key(&node.parent().anchor);
            if id == top || is_part {
                self.authorize_taking(node)?;
                ids.insert(
                    id,
                    if id == top {
                        scene
                    } else {
                        id.as_part_of(scene)
                    },
                );
                order.push(id);
            }
        }
        Ok(())
    }

    /// The level loses the node, so the proposer must be able to carry it off on its own. No game
    /// can do without the root of its level.
    fn authorize_taking(&self, node: &Node) -> Result<(), Rejection> {
        let is_level =
            node.home() == NodeId::ROOT && SceneKey::of(node.name()) == node.round().level;
        if is_level {
            Err(Rejection::OutOfReach(node.id()))
        } else if self.proposer.may_come_to_write(node.policy()) || self.proposer.owns(node) {
            Ok(())
        } else {
            // The part may be hidden, so the reason names the node that the proposer holds.
            Err(not_owner(
                self.tree.lineage(node.id()).last().unwrap_or(node),
            ))
        }
    }

    fn insert_successor(&mut self, former: NodeId, ids: &NewIds) -> Result<(), Rejection> {
        let (mut entry, id) = (self.tree.get(former)?.entry(), ids[&former]);
        let rename = |anchor: &mut NodeId| *anchor = *ids.get(anchor).unwrap_or(anchor);
        entry.spawn.node = id;
        entry.spawn.origin = if id.is_part() {
            Origin::Part
        } else {
            Origin::taken(former)
        };
        rename(&mut entry.spawn.parent.anchor);
        entry.moved_from = None;
        if let Some(held) = &mut entry.attachment {
            rename(&mut held.mount.holder.anchor);
        }
        self.tree.check_unused(id)?;
        let mut node = Node::from_entry(entry, self.tree.scratch())?;
        node.set_dormant(
            self.tree.get(former)?.dormant().to_vec(),
            self.tree.scratch(),
        )?;
        // Each round can yield another scene, so it counts toward the quota of its taker.
        node.set_creator(self.proposer.network);
        self.tree.insert(node)?;
        self.tree.charge_reveal(id)?;
        self.effects.push(Effect::Spawned { node: id });
        Ok(())
    }

    /// Hands the children and the contents of a node over to its successor, and despawns it.
    fn remove_taken(&mut self, former: NodeId, ids: &NewIds) -> Result<(), Rejection> {
        let anchor = ids[&former];
        for node in self.tree.children(former).collect::<Vec<_>>() {
            let parent = ParentRef {
                anchor,
                ..self.tree.get(node)?.parent().clone()
            };
            self.tree.reparent(node, parent.clone())?;
            self.effects.push(Effect::Detached {
                node,
                ancestor: former,
                parent: Box::new(parent),
            });
        }
        let contents = self.tree.held_by(former).filter(|id| !ids.contains_key(id));
        for node in contents.collect::<Vec<_>>() {
            let mut held = self.tree.get(node)?.attachment().cloned();
            if let Some(held) = &mut held {
                held.partner.take_if(|hand| hand.holder.anchor == former);
                if held.mount.holder.anchor == former {
                    held.mount.holder.anchor = anchor;
                }
            }
            attachments::set(self.tree, node, held, self.effects)?;
        }
        let node = self.tree.get(former)?;
        let (tombstone, creator) = (node.tombstone(), node.creator());
        self.tree.remove(former);
        self.tree.add_tombstone(tombstone, creator);
        self.effects.push(Effect::Despawned { node: former });
        Ok(())
    }
}
