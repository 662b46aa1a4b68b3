//! Admits contacts to the log.

use synced_protocol::{
    contact::{self, Contact, ContactKind, Witness},
    id::{NodeId, PlayerId},
    mutation::Rejection,
};

use super::TransactionExecutor;
use crate::{effect::Effect, permissions::not_owner, tree::Tree};

impl TransactionExecutor<'_> {
    /// Checks that the contact's round goes on, and that the proposer moves the striker, or can be
    /// a referee. Which referee decides depends on the scene too, so each game checks that.
    pub(super) fn authorize_contact(&self, contact: &Contact) -> Result<(), Rejection> {
        let (claim, player) = (&contact.claim, self.proposer.player);
        let striker = claim.striker.collider.anchor;
        if self.proposer.is_deferred || !claim.is_well_formed() {
            return Err(Rejection::OutOfReach(striker));
        }
        // A leader that still appends an earlier format knows a round that its followers lack.
        let level = self.levels.get(&claim.round.level);
        if self.tree.format().includes(24)
            && level.is_some_and(|level| level.round != claim.round.number)
        {
            return Err(Rejection::RoundEnded(striker));
        }
        if let Witness::Referee { .. } = contact.witness {
            let is_referee = [self.host, claim.target.player].contains(&player)
                || self.levels.values().any(|level| level.referee == player);
            return (is_referee && claim.kind != ContactKind::Touch)
                .then_some(())
                .ok_or(Rejection::ServerOnly(NodeId::ROOT));
        }
        let body = self.get(striker)?;
        let mover = match body.owner() {
            PlayerId::SERVER => body.simulator().player,
            owner => owner,
        };
        (body.is_body() && mover == player && claim.kind != ContactKind::Shot)
            .then_some(())
            .ok_or_else(|| not_owner(body))
    }

    pub(super) fn contact(&mut self, contact: &Contact) -> Result<(), Rejection> {
        let claim = &contact.claim;
        if claim.kind == ContactKind::Touch {
            let body = claim.striker.collider.anchor;
            touch(self.tree, body, self.proposer.player, self.effects)?;
        }
        // A hidden node counts as gone, or the result would tell the proposer that it exists.
        let mut sides = claim.sides().into_iter();
        let node = sides.find_map(|side| self.get(side.collider.anchor).ok());
        let effect = Effect::Contacted {
            node: node.map(|node| node.id()),
            cause: node.map_or(PlayerId::SERVER, |node| {
                let owner = if node.is_gift() {
                    PlayerId::SERVER
                } else {
                    node.owner()
                };
                contact::cause(node.id(), owner, node.last_toucher())
            }),
        };
        self.effects.push(effect);
        Ok(())
    }
}

/// Makes a player the last toucher of a body.
pub(crate) fn touch(
    tree: &mut Tree,
    node: NodeId,
    player: PlayerId,
    effects: &mut Vec<Effect>,
) -> Result<(), Rejection> {
    if tree.get(node)?.last_toucher() != player {
        tree.set_last_toucher(node, player)?;
        effects.push(Effect::ToucherChanged { node });
    }
    Ok(())
}
