//! The players who exchange objects. They watch each other's hands at any distance.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};
use synced_world::World;

/// How long two players stay partners after an exchange.
const LIFETIME: Micros = Micros::from_secs(10);
/// The number of partners of one player. A game of doubles has three.
const PARTNERS_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct Partners {
    /// The last player who has owned or simulated each node.
    handlers: BTreeMap<NodeId, PlayerId>,
    /// The latest partners of each player, each with the end of its lifetime.
    partners: BTreeMap<PlayerId, [(PlayerId, Micros); PARTNERS_MAX]>,
}

impl Partners {
    /// Records that a player owns or simulates a node.
    pub(super) fn on_handled(&mut self, now: Micros, node: NodeId, player: PlayerId) {
        if player == PlayerId::SERVER {
            return;
        }
        let Some(former) = self
            .handlers
            .insert(node, player)
            .filter(|former| *former != player)
        else {
            return;
        };
        self.partners
            .retain(|_, partners| partners.iter().any(|(_, until)| now < *until));
        for (one, other) in [(former, player), (player, former)] {
            let slots = self.partners.entry(one).or_default().iter_mut();
            if let Some(slot) = slots.min_by_key(|(known, until)| (*known != other, *until)) {
                *slot = (other, now + LIFETIME);
            }
        }
    }

    pub(super) fn of(&self, now: Micros, player: PlayerId) -> [Option<PlayerId>; PARTNERS_MAX] {
        let partners = self.partners.get(&player).copied().unwrap_or_default();
        partners.map(|(partner, until)| (now < until).then_some(partner))
    }

    pub(super) fn remove_node(&mut self, node: NodeId) {
        self.handlers.remove(&node);
    }

    pub(super) fn retain_existing(&mut self, world: &World) {
        self.handlers.retain(|node, _| world.node(*node).is_some());
    }
}
