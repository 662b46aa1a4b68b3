//! Tells other rooms when the records behind their mirrors differ.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{GroupId, NodeId, ServerId},
    intent::MessageBody,
    player_data::{SectionRef, SectionValues},
    time::Micros,
};

use super::{WATCH_INTERVAL, data_room, digest::digest_of, expiry, record};
use crate::{cluster::outbox::Route, room::context::LeaderContext};

/// A watch outlasts two lost repetitions.
const WATCH_TIME: Micros = Micros(3 * WATCH_INTERVAL.0);

/// The unanswered watches of a data room. The next leader gets them again from their senders.
#[derive(Debug, Default)]
pub(in crate::room) struct Watchers {
    /// The watches by record, and by the room and the id of the mirror.
    watches: BTreeMap<NodeId, BTreeMap<(GroupId, NodeId), Watch>>,
    /// The local time at which the last watch ends.
    until: Micros,
    sweep_at: Micros,
}

#[derive(Debug)]
struct Watch {
    section: SectionRef,
    server: ServerId,
    until: Micros,
}

impl Watchers {
    /// Whether a player whose record is in this room is probably playing.
    pub(in crate::room) fn is_watched(&self, now: Micros) -> bool {
        now < self.until
    }

    /// Whether the player of a record is probably playing.
    pub(in crate::room) fn watches(&self, now: Micros, record: NodeId) -> bool {
        let watches = self.watches.get(&record);
        watches.is_some_and(|watches| watches.values().any(|watch| now < watch.until))
    }

    pub(in crate::room) fn add(
        &mut self,
        (room, server): (GroupId, ServerId),
        section: SectionRef,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let (now, record) = (context.io.now, record::id_of(section.identity));
        self.until = now + WATCH_TIME;
        expiry::renew(record, context);
        if self.sweep_at <= now {
            self.sweep_at = self.until;
            self.watches.retain(|_, watches| {
                watches.retain(|_, watch| now < watch.until);
                !watches.is_empty()
            });
        }
        let (key, watches) = (
            (room, section.mirror),
            self.watches.entry(record).or_default(),
        );
        let watch = Watch {
            section,
            server,
            until: self.until,
        };
        if watch.answer(record, room, context) {
            watches.remove(&key);
        } else {
            watches.insert(key, watch);
        }
    }

    /// Answers the watches of a record that may have changed, or was unlocked.
    pub(in crate::room) fn review(&mut self, record: NodeId, context: &mut LeaderContext<'_, '_>) {
        if let Some(watches) = self.watches.get_mut(&record) {
            watches.retain(|&(room, _), watch| !watch.answer(record, room, context));
        }
    }
}

impl Watch {
    /// Sends the committed values if they differ. Returns whether it did.
    fn answer(&self, record: NodeId, room: GroupId, context: &mut LeaderContext<'_, '_>) -> bool {
        // The home runs its part first, so a mirror can be ahead of a locked record.
        if [context.world, context.latest()]
            .iter()
            .any(|world| world.intents().locks_properties(record))
        {
            return false;
        }
        let stored = record::read(context.world, &self.section);
        if self.section.known == Some(digest_of(stored.iter().copied())) {
            return false;
        }
        let answer = SectionValues {
            section: self.section.clone(),
            values: stored.into_iter().map(Option::<&_>::cloned).collect(),
        };
        let body = MessageBody::Section(Box::new(answer));
        data_room::send(room, Route::Server(self.server), body, context.io);
        true
    }
}
