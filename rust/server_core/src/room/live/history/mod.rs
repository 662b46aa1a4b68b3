//! The last seconds of each player's movement and speech, as evidence for reports.
//!
//! Each server records what it relays, including the players of other servers. All times are local
//! times of arrival, which no player can choose.

mod movement;
mod poses;
mod speech;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::InputFrame,
    message::NetworkHash,
    time::Micros,
    voice::Frame,
};
use synced_world::{Node, Player, World};

pub(super) use self::poses::Poses;
use self::{movement::Movement, speech::SpeechHistory};
use crate::reports::Evidence;

/// How long a player who has left can be reported.
const DEPARTED_TIME: Micros = Micros::from_secs(120);
/// The maximum number of such players per room.
const DEPARTED_MAX: usize = 128;

#[derive(Debug, Default)]
pub(in crate::room) struct History {
    present: BTreeMap<PlayerId, Record>,
    /// The earliest departure first.
    departed: Vec<Departed>,
}

#[derive(Debug, Default)]
struct Record {
    movement: Movement,
    speech: SpeechHistory,
    active_at: Micros,
}

#[derive(Debug)]
struct Departed {
    id: PlayerId,
    player: Player,
    record: Record,
    expires_at: Micros,
}

impl History {
    /// Returns whether the tracker is recorded.
    pub(super) fn on_tracker(
        &mut self,
        now: Micros,
        node: NodeId,
        newest: &InputFrame,
        poses: Poses<'_>,
    ) -> bool {
        let record = self.active(now, poses.player);
        record.movement.on_tracker(now, node, newest, poses)
    }

    /// Handles a live value that is already stored.
    pub(super) fn on_value(
        &mut self,
        now: Micros,
        node: &Node,
        property: PropertyId,
        poses: Poses<'_>,
    ) {
        if node.owner() == poses.player
            && let Some(target) = node.property(property).and_then(poses::moved_by)
        {
            let record = self.active(now, poses.player);
            record.movement.on_value(now, node, target, poses);
        }
    }

    /// Handles a frame that listeners may hear. Any other could displace such a frame.
    pub(in crate::room) fn on_speech(&mut self, now: Micros, player: PlayerId, frame: &Frame) {
        self.active(now, player).speech.push(now, frame);
    }

    /// Handles a departure that the world has yet to apply.
    pub(in crate::room) fn on_leaving(&mut self, now: Micros, id: PlayerId, world: &World) {
        let mut record = self.present.remove(&id).unwrap_or_default();
        let Some(player) = world.player(id).cloned() else {
            return;
        };
        // Nobody is left who could make a report, and an empty room must have no deadline.
        if world.players().len() == 1 {
            self.departed = Vec::new();
            return;
        }
        record.movement.shrink();
        record.speech.shrink();
        // Brief visits must not displace a player who has done something.
        if self.departed.len() == DEPARTED_MAX
            && let Some(least) =
                (0..DEPARTED_MAX).min_by_key(|it| self.departed[*it].record.bytes())
        {
            self.departed.remove(least);
        }
        self.departed.push(Departed {
            id,
            player,
            record,
            expires_at: now + DEPARTED_TIME,
        });
    }

    pub(super) fn retain_existing(&mut self, world: &World) {
        self.present.retain(|id, _| world.player(*id).is_some());
    }

    pub(in crate::room) fn deadline(&self) -> Option<Micros> {
        Some(self.departed.first()?.expires_at)
    }

    pub(in crate::room) fn expire(&mut self, now: Micros) {
        if self.deadline().is_some_and(|at| at <= now) {
            self.departed.retain(|it| now < it.expires_at);
        }
    }

    pub(in crate::room) fn departed_player(&self, id: PlayerId) -> Option<&Player> {
        Some(&self.find_departed(id)?.player)
    }

    /// Returns the time of a player's last activity, and the evidence that ends with it.
    pub(in crate::room) fn evidence(&self, id: PlayerId) -> Option<(Micros, Vec<Arc<Evidence>>)> {
        let departed = || Some(&self.find_departed(id)?.record);
        let record = self.present.get(&id).or_else(departed)?;
        let mut pieces = record.movement.evidence(record.active_at);
        pieces.extend(record.speech.evidence(record.active_at));
        (!pieces.is_empty()).then(|| (record.active_at, pieces.into_iter().map(Arc::new).collect()))
    }

    /// Returns the memory of each player's history, with the player's network.
    pub(in crate::room) fn bytes_by_network<'a>(
        &'a self,
        world: &'a World,
    ) -> impl Iterator<Item = (NetworkHash, usize)> {
        let present = self.present.iter();
        present
            .filter_map(|(id, record)| Some((world.player(*id)?, record)))
            .chain(self.departed.iter().map(|it| (&it.player, &it.record)))
            .map(|(player, record)| (player.network(), record.bytes()))
    }

    fn find_departed(&self, id: PlayerId) -> Option<&Departed> {
        self.departed.iter().find(|it| it.id == id)
    }

    fn active(&mut self, now: Micros, player: PlayerId) -> &mut Record {
        let record = self.present.entry(player).or_default();
        record.active_at = now;
        record
    }
}

impl Record {
    fn bytes(&self) -> usize {
        self.movement.bytes() + self.speech.bytes()
    }
}
