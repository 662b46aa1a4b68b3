//! What the proposer's round means for the steps of its transaction.

use synced_protocol::{
    id::NodeId,
    mutation::{Access, Origin, Rejection, Spawn},
    whereabouts::{Round, SceneKey},
};

use super::TransactionExecutor;
use crate::{
    attachments,
    effect::Effect,
    node::{Node, check_name},
};

impl TransactionExecutor<'_> {
    /// Returns the proposer's round in a level that players are in, and the current one.
    fn rounds(&self, level: SceneKey) -> Option<(u64, u64)> {
        let current = self.levels.get(&level)?.round;
        // The part of an intent must still run after a restart.
        let player = self
            .players
            .get(&self.proposer.player)
            .filter(|_| !self.proposer.is_deferred);
        let own = player.and_then(|player| player.whereabouts()?.scene(level));
        Some((own.map_or(current, |scene| scene.round.number), current))
    }

    /// Returns the round of a new node, unless that round has ended.
    pub(super) fn round_for(&self, spawn: &Spawn) -> Result<Round, Rejection> {
        if self.levels.is_empty() {
            return Ok(Round::default());
        }
        let level = spawn.level(|anchor| Some(self.tree.node(anchor)?.round().level));
        let is_lasting = spawn.origin == Origin::Part
            || spawn.origin != Origin::Authored && spawn.policy.saved != 0;
        match self.rounds(level) {
            Some((own, current)) if own < current && !is_lasting => {
                Err(Rejection::RoundEnded(spawn.node))
            }
            Some((number, _)) => Ok(Round { level, number }),
            None => Ok(Round {
                level,
                number: Round::UNKNOWN,
            }),
        }
    }

    /// Returns a node that the proposer sees. An authored node has the same id in each round, so a
    /// change that was meant for its predecessor is rejected.
    pub(super) fn get_current(&self, id: NodeId) -> Result<&Node, Rejection> {
        let node = self.get(id)?;
        match self.rounds(node.round().level) {
            Some((own, current)) if own < current.min(node.round().number) => {
                Err(Rejection::RoundEnded(id))
            }
            _ => Ok(node),
        }
    }

    /// Whether a spawn declares an existing node for another round.
    pub(super) fn is_renewal(&self, spawn: &Spawn) -> bool {
        let is_outdated = |node: &Node| {
            let Round { level, number } = node.round();
            let is_ahead = self
                .rounds(level)
                .is_some_and(|(own, current)| own > current && own != number);
            node.round().is_vacant() || is_ahead && self.get(node.id()).is_ok()
        };
        spawn.origin == Origin::Authored
            && self.is_declaration
            && !self.proposer.is_deferred
            && self.tree.node(spawn.node).is_some_and(is_outdated)
    }

    /// Gives a vacant node the declared state. Any other node keeps its state, and will become
    /// vacant instead of being removed, so that it can anchor spawns for the next round.
    pub(super) fn renew(&mut self, spawn: &Spawn) -> Result<(), Rejection> {
        let known = self.tree.get(spawn.node)?;
        let level = known.round().level;
        let (number, current) = self.rounds(level).unwrap_or_default();
        if number < current {
            return Err(Rejection::RoundEnded(spawn.node));
        }
        let (id, round) = (spawn.node, Round { level, number });
        if !known.round().is_vacant() {
            self.effects.push(Effect::RoundChanged { node: id });
            return self.tree.set_round(id, round);
        }
        let mut node = known
            .clone()
            .renewed(spawn, self.version, self.tree.scratch())?;
        node.set_round(round);
        if node.policy().saved == 0 && self.tree.children(id).next().is_none() {
            node.set_audience(None)?;
        }
        let may_move = self.proposer.may_come_to_write(node.policy())
            && spawn.parent.anchor == node.home()
            && !attachments::is_in_transit(self.tree, id);
        if may_move && *node.parent() != spawn.parent {
            check_name(&spawn.parent.path)?;
            self.tree.check_parent(id, spawn.parent.anchor)?;
            self.prevent_cycle(id, spawn.parent.anchor)?;
            node.set_parent(spawn.parent.clone());
        }
        self.tree.replace(node)?;
        self.effects.push(Effect::Reshaped { node: spawn.node });
        Ok(())
    }

    pub(super) fn authorize_end(&self, round: Round) -> Result<(), Rejection> {
        let is_ordered = self
            .players
            .get(&self.host)
            .is_some_and(|host| host.has_ordered(round));
        let is_over = self
            .rounds(round.level)
            .is_some_and(|(_, current)| round.number < current);
        if round.number != Round::UNKNOWN && !round.level.is_nested() && (is_ordered || is_over) {
            return Ok(());
        }
        self.proposer.may_use(Access::Server, NodeId::ROOT)
    }
}
