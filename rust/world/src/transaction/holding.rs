//! The steps that attach and detach nodes, and take them to another level.

use synced_protocol::{
    attachment::{Attachment, Coupling, HolderKind, Mount},
    id::{NodeId, PlayerId},
    mutation::{Limit, OnOwnerLeft, ParentRef, Rejection, Transfer},
    view::Sight,
};

use super::TransactionExecutor;
use crate::{attachments, effect::Effect, node::Node, permissions::not_owner, player::Player};

impl TransactionExecutor<'_> {
    pub(super) fn authorize_attach(
        &self,
        node: NodeId,
        wanted: &Attachment,
        beside: PlayerId,
    ) -> Result<(), Rejection> {
        let (proposer, mount) = (self.proposer, &wanted.mount);
        self.check_player(proposer.player)?;
        if mount.player != proposer.player {
            return Err(Rejection::ForeignId(node));
        }
        let target = self.get_current(node)?;
        // The node's next declaration would end the hold.
        if target.round().is_vacant() && self.tree.format().includes(24) {
            return Err(Rejection::RoundEnded(node));
        }
        let policy = target.policy();
        if !proposer.has_access(policy.write, policy, proposer.player) {
            proposer.may_write(target)?;
        }
        let joins = self.applied(wanted, target, beside).mount.player != proposer.player;
        if !joins || policy.transfer != Transfer::WhenFree {
            self.authorize_transfer(target, proposer.player)?;
        }
        // A node in transit is in nobody else's reach, and only a hand takes it to a level.
        if attachments::is_in_transit(self.tree, node)
            && (joins || !mount.is_hand() || target.owner() != proposer.player)
        {
            return Err(Rejection::OutOfReach(node));
        }
        self.authorize_holder(node, mount)
    }

    /// Checks that no other player has to bear a node without consent. A socket is such consent,
    /// unless it is on a scene that stands for its owner.
    fn authorize_holder(&self, node: NodeId, mount: &Mount) -> Result<(), Rejection> {
        let (proposer, anchor) = (self.proposer, mount.holder.anchor);
        let is_towed = mount.coupling == Coupling::Towed;
        let is_well_formed = if mount.is_hand() {
            mount.holder.path.is_empty() && !is_towed
        } else {
            mount.has_frame()
                && !(mount.is_streamed || mount.is_pulled() || mount.second_hand.is_some())
                && (!is_towed || mount.kind == HolderKind::Node)
        };
        if !is_well_formed {
            return Err(Rejection::OutOfReach(node));
        }
        if anchor == NodeId::ROOT {
            return Ok(());
        }
        let holder = self.get_current(anchor)?;
        // The node would stay behind, and could end with its level.
        if attachments::is_in_transit(self.tree, anchor) {
            return Err(Rejection::OutOfReach(node));
        }
        // Each game checks the consent, and a towed node has no effect on its holder.
        if is_towed {
            let is_personal = self.get(node)?.policy().on_owner_left == OnOwnerLeft::Despawn;
            return is_personal.then_some(()).ok_or(Rejection::OutOfReach(node));
        }
        // Its mover could throw such a node at any holder, so a refusal would protect nobody.
        if mount.is_fixed_to_node() && self.get(node)?.policy().sticks {
            return Ok(());
        }
        if mount.is_hand() {
            proposer.may_govern(holder)?;
        } else {
            proposer.may_call(holder)?;
        }
        let needs_consent = |above: &&Node| {
            let is_personal = above.policy().on_owner_left == OnOwnerLeft::Despawn;
            above.owner() != PlayerId::SERVER && (is_personal || mount.kind == HolderKind::Node)
        };
        // A passenger needs no consent of the driver for its own hands and holsters.
        let foreign = self
            .tree
            .lineage(anchor)
            .take_while(|above| above.owner() != proposer.player);
        foreign
            .filter(needs_consent)
            .try_for_each(|above| proposer.may_write(above))
    }

    pub(super) fn authorize_detach(&self, node: NodeId, player: PlayerId) -> Result<(), Rejection> {
        self.check_player(self.proposer.player)?;
        if player == self.proposer.player {
            self.get(node).map(drop)
        } else {
            self.proposer.may_govern(self.get_current(node)?)
        }
    }

    /// Checks that only its holder takes a node out of all levels.
    pub(super) fn authorize_transit(
        &self,
        node: &Node,
        parent: &ParentRef,
    ) -> Result<(), Rejection> {
        // A node that is dropped returns to its level, which must not be transit again.
        if parent
            .left_level()
            .is_some_and(|level| level.split('/').next() == Some(ParentRef::TRANSIT))
        {
            return Err(Rejection::OutOfReach(node.id()));
        }
        let is_carried = node.attachment().is_some_and(|held| {
            held.mount.is_hand()
                && held.mount.player == self.proposer.player
                && held.partner.is_none()
        });
        let is_transit = parent.left_level().or(node.parent().left_level()).is_some();
        if is_transit && (!is_carried || self.proposer.is_deferred) {
            Err(not_owner(node))
        } else {
            Ok(())
        }
    }

    /// Returns the result of a request. A hand takes over from an absent one instead of joining it,
    /// because the proposer may not have known of the absence.
    fn applied(&self, wanted: &Attachment, node: &Node, beside: PlayerId) -> Attachment {
        let is_absent = self.players.get(&beside).is_some_and(Player::is_absent);
        let beside = if is_absent { PlayerId::SERVER } else { beside };
        wanted.applied_to(node.attachment(), beside)
    }

    pub(super) fn attach(
        &mut self,
        node: NodeId,
        wanted: &Attachment,
        beside: PlayerId,
    ) -> Result<(), Rejection> {
        let mount = &wanted.mount;
        attachments::check_support(self.tree, node, mount.holder.anchor)?;
        if mount.kind == HolderKind::Socket
            && let Some(content) = self.tree.content_of(&mount.holder)
            && content != node
        {
            if !self.yields_seat(content) {
                return Err(Rejection::SocketFull(node));
            }
            attachments::set(self.tree, content, None, self.effects)?;
        }
        if mount.coupling == Coupling::Towed {
            self.check_sole_tow(node, mount)?;
        }
        let attachment = self.applied(wanted, self.tree.get(node)?, beside);
        if attachment.mount.player == mount.player {
            self.transfer(node, mount.player)?;
        }
        attachments::set(self.tree, node, Some(attachment), self.effects)
    }

    /// Limits a player to one towed node per holder, whose owner pays for visiting them.
    fn check_sole_tow(&mut self, node: NodeId, mount: &Mount) -> Result<(), Rejection> {
        for other in Vec::from_iter(self.tree.held_by(mount.holder.anchor)) {
            self.tree.touch(1)?;
            let is_rival = |held: &Attachment| {
                held.mount.coupling == Coupling::Towed && held.mount.player == mount.player
            };
            if other != node && self.tree.get(other)?.attachment().is_some_and(is_rival) {
                return Err(Rejection::SocketFull(node));
            }
        }
        Ok(())
    }

    pub(super) fn detach(&mut self, node: NodeId, player: PlayerId) -> Result<(), Rejection> {
        match self.tree.get(node)?.attachment() {
            Some(held) if player == PlayerId::SERVER && !held.mount.is_hand() => {
                attachments::set(self.tree, node, None, self.effects)
            }
            _ => attachments::let_go(self.tree, node, player, self.effects),
        }
    }

    /// Takes the contents of a node along into or out of transit. Those that the proposer could not
    /// pick up are dropped.
    pub(super) fn move_contents(
        &mut self,
        top: NodeId,
        parent: &ParentRef,
    ) -> Result<(), Rejection> {
        let (proposer, mut dropped) = (self.proposer, Vec::new());
        let taken = attachments::contents(self.tree, top, |tree, content| {
            let may_move = match content.owner() {
                PlayerId::SERVER => proposer.may_come_to_write(content.policy()),
                owner => owner == proposer.player && proposer.may_write(content).is_ok(),
            };
            let follows = may_move
                && !content.id().is_part()
                && content
                    .attachment()
                    .is_some_and(|held| held.partner.is_none())
                && tree
                    .lineage(content.id())
                    .all(|above| proposer.sight(above) != Sight::Hidden);
            dropped.extend((!follows).then_some(content.id()));
            follows
        })?;
        for node in dropped {
            attachments::set(self.tree, node, None, self.effects)?;
        }
        let is_uninvited = self.tree.get(top)?.is_uninvited();
        for node in taken {
            self.tree.check_parent(node, parent.anchor)?;
            self.tree.charge_reveal(node)?;
            self.tree.reparent(node, parent.clone())?;
            self.tree.set_uninvited(node, is_uninvited)?;
            self.effects.push(Effect::Detached {
                node,
                ancestor: top,
                parent: Box::new(parent.clone()),
            });
        }
        Ok(())
    }

    /// Rejects a parent through which a node would support itself. The part of an intent cannot
    /// fail, so the node drops what it holds instead. The proposer has no rights to the parent.
    pub(super) fn prevent_cycle(&mut self, node: NodeId, anchor: NodeId) -> Result<(), Rejection> {
        if self
            .tree
            .lineage(anchor)
            .all(|above| above.attachment().is_none())
        {
            return Ok(());
        }
        match attachments::check_support(self.tree, node, anchor) {
            Err(Rejection::WouldCycle(_) | Rejection::TooLarge(Limit::TreeDepth))
                if self.proposer.is_deferred =>
            {
                let mut holders = self.tree.subtree(node)?.nodes.into_iter();
                holders
                    .try_for_each(|holder| attachments::drop_from(self.tree, holder, self.effects))
            }
            result => result,
        }
    }
}
