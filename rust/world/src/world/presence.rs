//! Players who are away or absent.

use std::collections::BTreeSet;

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{OnOwnerLeft, Rejection},
    presence::Presence,
};

use crate::{
    absence::Possession,
    attachments,
    effect::{ApplyOutcome, Effect},
    node::Node,
    player::Player,
    secrets::Seals,
    tree::Tree,
    world::World,
};

impl World {
    /// Whether a player is in the session, but its game is suspended or silent.
    #[must_use]
    pub fn is_absent(&self, player: PlayerId) -> bool {
        self.player(player).is_some_and(Player::is_absent)
    }

    /// Changes a player's presence. An absent player gives up only what others would wait for.
    pub(super) fn change_presence(
        &mut self,
        player: PlayerId,
        presence: Presence,
        effects: &mut Vec<Effect>,
    ) -> Result<ApplyOutcome, Rejection> {
        let known = self.player(player);
        if known.ok_or(Rejection::PlayerMissing(player))?.presence == presence {
            return Ok(ApplyOutcome::Duplicate);
        }
        self.change_player(player, |known| known.presence = presence);
        effects.push(Effect::PresenceChanged { player });
        self.review_levels(effects);
        if presence == Presence::Absent {
            self.leave_partners(player, effects);
            self.stop_simulating(player, |_, _| true, effects)?;
        }
        Ok(ApplyOutcome::Applied)
    }

    /// Frees the hands and the seat of a player whose game has restarted. That game has lost the
    /// state of its scripts, and only the other players know where its hands were.
    pub(super) fn end_holds(&mut self, player: PlayerId, effects: &mut Vec<Effect>) {
        self.leave_partners(player, effects);
        let is_in_hand = |world: &Self, node: &Node| {
            node.owner() == player
                && node.policy().on_owner_left == OnOwnerLeft::Release
                && node.attachment().is_some_and(|held| held.mount.is_hand())
                && Possession::of(node).is_left_behind(|id| world.node(id).map(Possession::of))
        };
        self.detach_where(is_in_hand, effects, |tree, seals, node, effects| {
            seals.seal(tree, node, effects);
            attachments::change_owner(tree, node, PlayerId::SERVER, false, effects)
        });
        let is_seated = |world: &Self, node: &Node| {
            node.owner() == player
                && node.attachment().is_some_and(|held| held.mount.is_loose())
                && Possession::of(node).is_seated(|id| world.node(id).map(Possession::of))
        };
        self.detach_where(is_seated, effects, |tree, _, node, effects| {
            attachments::set(tree, node, None, effects)
        });
    }

    /// Takes a player's hands off the nodes that a second player holds too.
    fn leave_partners(&mut self, player: PlayerId, effects: &mut Vec<Effect>) {
        let is_shared = |_: &Self, node: &Node| {
            node.attachment()
                .is_some_and(|held| held.partner.is_some() && held.hand_of(player).is_some())
        };
        self.detach_where(is_shared, effects, |tree, seals, node, effects| {
            if tree.get(node)?.owner() == player {
                seals.seal(tree, node, effects);
            }
            attachments::let_go(tree, node, player, effects)
        });
    }

    /// Runs `detach` on some attached nodes. The entry must not fail, so a node stays attached if
    /// an intent locks it, or if `detach` fails.
    fn detach_where(
        &mut self,
        is_wanted: impl Fn(&Self, &Node) -> bool,
        effects: &mut Vec<Effect>,
        detach: impl Fn(&mut Tree, Seals<'_>, NodeId, &mut Vec<Effect>) -> Result<(), Rejection>,
    ) {
        let wanted = self.attached_nodes().filter(|id| {
            !self.intents.locks_properties(*id)
                && self.node(*id).is_some_and(|node| is_wanted(self, node))
        });
        for node in BTreeSet::from_iter(wanted) {
            let (savepoint, effects_before) = (self.tree.savepoint(), effects.len());
            let (players, version) = (&self.players, self.log_index);
            let result =
                detach(&mut self.tree, Seals { players, version }, node, effects).map(|()| 0);
            _ = self.finish(savepoint, result, effects, effects_before);
        }
    }
}
