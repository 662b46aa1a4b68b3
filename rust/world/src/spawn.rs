//! Validates and applies spawns.

use std::iter;

use synced_protocol::{
    id::PlayerId,
    mutation::{Origin, Rejection, Spawn},
};

use crate::{effect::Effect, node::Node, transaction::TransactionExecutor};

impl TransactionExecutor<'_> {
    pub(crate) fn spawn(&mut self, spawn: &Spawn) -> Result<(), Rejection> {
        self.tree.check_unused(spawn.node)?;
        check_id(spawn)?;
        self.check_owner(spawn)?;
        self.tree.check_parent(spawn.node, spawn.parent.anchor)?;
        self.check_origin(spawn)?;
        let versions = iter::repeat(self.version);
        let mut node = Node::build(spawn.clone(), versions, self.tree.scratch())?;
        node.set_creator(self.proposer.network);
        self.tree.insert(node)?;
        self.effects.push(Effect::Spawned { node: spawn.node });
        Ok(())
    }

    /// An authored node belongs to the server unless the player hosts: the first player who loads the scene spawns it for
    /// everyone.
    fn check_owner(&self, spawn: &Spawn) -> Result<(), Rejection> {
        let (node, owner) = (spawn.node, spawn.owner);
        if owner == PlayerId::SERVER {
            return Ok(());
        }
        if owner != self.proposer.player {
            return Err(Rejection::NotOwner { node, owner });
        }
        if spawn.origin == Origin::Authored && !self.proposer.hosts {
            return Err(Rejection::ServerOnly(node));
        }
        Ok(())
    }

    fn check_origin(&mut self, spawn: &Spawn) -> Result<(), Rejection> {
        match spawn.origin {
            Origin::Authored => Ok(()),
            Origin::Part => self.check_part(spawn),
            Origin::Scene { .. } => self.use_counter(spawn),
        }
    }

    /// A player adds parts only to own scenes, and only with own ids: the ids of another player's
    /// future parts are predictable.
    fn check_part(&self, spawn: &Spawn) -> Result<(), Rejection> {
        let player = self.proposer.player;
        let parent = self.tree.get(spawn.parent.anchor)?.id();
        let is_in_own_scene = parent.spawner() == Some(player) || parent.is_part_spawned_by(player);
        if is_in_own_scene && spawn.node.is_part_spawned_by(player) {
            Ok(())
        } else {
            Err(Rejection::ForeignId(spawn.node))
        }
    }

    fn use_counter(&mut self, spawn: &Spawn) -> Result<(), Rejection> {
        let own = spawn.node.spawner() == Some(self.proposer.player);
        let counter = spawn.node.counter();
        if !own || counter <= self.spawn_counter {
            return Err(Rejection::ForeignId(spawn.node));
        }
        self.spawn_counter = counter;
        Ok(())
    }
}

/// Checks that the id has the kind that the origin requires.
pub(crate) fn check_id(spawn: &Spawn) -> Result<(), Rejection> {
    let fits = match spawn.origin {
        Origin::Authored => spawn.node.is_derived() && !spawn.node.is_part(),
        Origin::Part => spawn.node.is_part(),
        Origin::Scene { .. } => spawn.node.spawner().is_some(),
    };
    if fits {
        Ok(())
    } else {
        Err(Rejection::ForeignId(spawn.node))
    }
}
