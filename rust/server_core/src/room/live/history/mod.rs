//! The last seconds of each player's movement and speech, as evidence for reports.
//!
//! Each server records what it relays, including the players of other servers. All times are local
//! times of arrival, which no player can choose.

mod archive;
mod draw;
mod movement;
mod poses;
mod speech;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::{NodeId, PlayerId},
    input::InputFrame,
    message::{LiveEntry, NetworkHash},
    time::Micros,
    voice::Frame,
};
use synced_world::{Node, Player, World};

pub(super) use self::poses::Poses;
use self::{
    archive::{Archive, Excerpt},
    movement::Movement,
    speech::SpeechHistory,
};
use crate::{
    gateway::{attempts::Requester, ledger::Holding},
    reports::Evidence,
    room::io::RoomIo,
};

#[derive(Debug, Default)]
pub(in crate::room) struct History {
    present: BTreeMap<PlayerId, Record>,
    archive: Archive,
}

#[derive(Debug, Default)]
struct Record {
    network: NetworkHash,
    movement: Movement,
    speech: SpeechHistory,
    active_at: Micros,
}

impl History {
    /// Returns whether the tracker is recorded.
    pub(super) fn on_tracker(
        &mut self,
        now: Micros,
        node: NodeId,
        frames: &[InputFrame],
        poses: Poses<'_>,
    ) -> bool {
        let record = self.active(now, poses.player, poses.world);
        record.movement.on_tracker(now, node, frames, poses)
    }

    /// Handles a live value that is relayed, whether or not the server can store it.
    pub(super) fn on_value(
        &mut self,
        now: Micros,
        node: &Node,
        entry: &LiveEntry,
        poses: Poses<'_>,
    ) {
        if node.owner() == poses.player
            && let Some(target) = node.property(entry.property).and_then(poses::moved_by)
        {
            let record = self.active(now, poses.player, poses.world);
            record
                .movement
                .on_value(now, node, entry.property, target, poses.with_arrival(entry));
        }
    }

    /// Handles a frame that listeners may hear. Any other could displace such a frame.
    pub(in crate::room) fn on_speech(
        &mut self,
        now: Micros,
        player: PlayerId,
        frame: &Frame,
        world: &World,
    ) {
        self.active(now, player, world).speech.push(now, frame);
    }

    pub(in crate::room) fn on_left(&mut self, now: Micros, id: PlayerId) {
        if let Some(record) = self.present.remove(&id)
            && let Some(excerpt) = record.excerpt()
        {
            self.archive.add(now, id, None, record.network, excerpt);
        }
    }

    /// Keeps what `author` did before kicking a player, who needs some time to write a report. The
    /// kicked player's `network` pays for it, because the author could use up its own memory.
    pub(in crate::room) fn on_kick(
        &mut self,
        author: PlayerId,
        kicked: PlayerId,
        network: NetworkHash,
        io: &mut RoomIo<'_>,
    ) {
        let (payer, ledger) = (Requester::site_of(network), io.gateway.ledger());
        if self.archive.get(author, Some(kicked)).is_none()
            && let Some(excerpt) = self.present.get(&author).and_then(Record::excerpt)
            && excerpt.bytes() as u64 <= ledger.free_memory(payer)
        {
            ledger.hold(
                io.now,
                io.cluster.id(),
                payer,
                Holding::of_memory(excerpt.bytes()),
            );
            self.archive
                .add(io.now, author, Some(kicked), network, excerpt);
        }
    }

    pub(super) fn retain_existing(&mut self, world: &World) {
        self.present.retain(|id, _| world.player(*id).is_some());
    }

    pub(in crate::room) fn deadline(&self) -> Option<Micros> {
        self.archive.deadline()
    }

    pub(in crate::room) fn expire(&mut self, now: Micros) {
        self.archive.expire(now);
    }

    /// Returns the evidence for a report of `accused`, and the time at which it ends.
    pub(in crate::room) fn evidence(
        &self,
        accused: PlayerId,
        reporter: PlayerId,
    ) -> Option<(Micros, Vec<Arc<Evidence>>)> {
        let archived = [Some(reporter), None]
            .into_iter()
            .find_map(|reporter| self.archive.get(accused, reporter));
        let excerpt = archived
            .cloned()
            .or_else(|| self.present.get(&accused)?.excerpt())?;
        Some((excerpt.until, excerpt.pieces))
    }

    /// Returns the memory of the histories, with the networks that pay for them.
    pub(in crate::room) fn bytes_by_network(&self) -> impl Iterator<Item = (NetworkHash, usize)> {
        self.present
            .values()
            .map(|record| (record.network, record.bytes()))
            .chain(self.archive.bytes_by_site())
    }

    fn active(&mut self, now: Micros, player: PlayerId, world: &World) -> &mut Record {
        let record = self.present.entry(player).or_insert_with(|| Record {
            network: world
                .player(player)
                .map_or(NetworkHash::UNKNOWN, Player::network),
            ..Record::default()
        });
        record.active_at = now;
        record
    }
}

impl Record {
    /// Returns the evidence that ends with the player's last activity, if there is any.
    fn excerpt(&self) -> Option<Excerpt> {
        let mut pieces = self.movement.evidence(self.active_at);
        pieces.extend(self.speech.evidence(self.active_at));
        (!pieces.is_empty()).then(|| Excerpt {
            until: self.active_at,
            pieces: pieces.into_iter().map(Arc::new).collect(),
        })
    }

    fn bytes(&self) -> usize {
        self.movement.bytes() + self.speech.bytes()
    }
}
