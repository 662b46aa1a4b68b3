//! Loads a room's mirrors, and keeps them current while other devices write their records.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    identity::PlayerIdentity,
    intent::MessageBody,
    message::{Change, NetworkHash},
    player_data::{SectionRef, SectionValues},
    time::Micros,
};
use synced_world::World;

use super::{
    WATCH_INTERVAL, data_room,
    digest::digest_of,
    mirror::{Mirror, is_on_devices},
};
use crate::{
    cluster::outbox::Route,
    room::{
        context::{LeaderContext, append},
        io::RoomIo,
    },
    timers::{Timers, earliest},
};

/// The first delay after which the request for a mirror's first values is repeated. A data room
/// drops messages while it elects its leader.
const LOAD_INTERVAL_MIN: Micros = Micros::from_millis(2);

/// The schedule of a leader's watches.
#[derive(Debug)]
pub(in crate::room) struct MirrorRefresh {
    watches: BTreeMap<NodeId, Schedule>,
    timers: Timers<NodeId>,
    /// The players who have just joined, and whose data rooms are woken again.
    preloads: Timers<PlayerIdentity>,
}

#[derive(Debug, Clone, Copy)]
struct Schedule {
    /// When the mirror last changed, and when its watch is sent next.
    since: Micros,
    due: Micros,
}

impl MirrorRefresh {
    pub(in crate::room) fn new(world: &World, now: Micros) -> Self {
        let mut refresh = Self {
            watches: BTreeMap::new(),
            timers: Timers::new(),
            preloads: Timers::new(),
        };
        for mirror in world
            .players()
            .flat_map(|(player, _)| world.mirrors_of(player))
        {
            refresh.schedule(
                mirror.id(),
                Schedule {
                    since: now,
                    due: now,
                },
            );
        }
        refresh
    }

    pub(in crate::room) fn deadline(&self) -> Option<Micros> {
        earliest([self.timers.deadline(), self.preloads.deadline()])
    }

    pub(in crate::room) fn run_timers(&mut self, context: &mut LeaderContext<'_, '_>) {
        let now = context.io.now;
        while let Some(identity) = self.preloads.pop_due(now) {
            wake(identity, context.io);
        }
        while let Some(id) = self.timers.pop_due(now) {
            if let Some(Schedule { since, .. }) =
                self.watches.get(&id).filter(|watch| watch.due <= now)
            {
                self.send(id, *since, context);
            }
        }
    }

    /// Loads the room with the record of a joining player, so that its election overlaps the join.
    pub(in crate::room) fn preload(
        &mut self,
        identity: PlayerIdentity,
        network: NetworkHash,
        io: &mut RoomIo<'_>,
    ) {
        if let Some(room) = data_room::find(identity, io)
            && data_room::admit_load(room, network, io).is_ok()
        {
            wake(identity, io);
            // A message starts the election, once the replicas have been read from their disks.
            for intervals in [1, 4] {
                self.preloads
                    .set(io.now + Micros(intervals * LOAD_INTERVAL_MIN.0), identity);
            }
        }
    }

    /// Watches the record of a mirror that is new, has changed, or may be outdated.
    pub(in crate::room) fn watch(&mut self, id: NodeId, context: &mut LeaderContext<'_, '_>) {
        self.send(id, context.io.now, context);
    }

    /// Gives a mirror the values of its record, unless it has changed since it asked for them.
    pub(in crate::room) fn on_values(
        &mut self,
        answer: SectionValues,
        context: &mut LeaderContext<'_, '_>,
    ) {
        let id = answer.section.mirror;
        // Like a player's entry, this one waits for session time, which a recovery has set back.
        if context.io.cluster.is_synced()
            && context.log.speculate(context.world, context.io)
            && !context.latest().intents().locks_properties(id)
            && let Some(mirror) = Mirror::find(context.latest(), id)
            && mirror.section() == Some(answer.section)
        {
            let (player, seq) = (PlayerId::SERVER, ClientSeq::default());
            let transaction = mirror.load(answer.values).into();
            append(
                Change::Transaction {
                    player,
                    seq,
                    transaction,
                },
                context,
            );
            // The commit renews the watch. A world that is too full rejects the entry instead.
            let (since, due) = (context.io.now, context.io.now + WATCH_INTERVAL);
            self.schedule(id, Schedule { since, due });
        }
    }

    fn send(&mut self, id: NodeId, since: Micros, context: &mut LeaderContext<'_, '_>) {
        let mirror = Mirror::find(context.latest(), id).filter(|_| !is_on_devices(context.io));
        let Some(section) = mirror.and_then(Mirror::section) else {
            self.watches.remove(&id);
            return;
        };
        let (age, io) = (context.io.now.since(since), &mut *context.io);
        let delay = match section.known {
            Some(_) => WATCH_INTERVAL,
            None => Micros(age.0 / 2).clamp(LOAD_INTERVAL_MIN, WATCH_INTERVAL),
        };
        self.schedule(
            id,
            Schedule {
                since,
                due: io.now + delay,
            },
        );
        // The server that led the data room last may be cut off from the others.
        let route = if section.known.is_none() && age > WATCH_INTERVAL {
            Route::AnyMember
        } else {
            Route::Leader
        };
        match data_room::find(section.identity, io) {
            Some(room) => {
                data_room::send(room.id, route, MessageBody::Watch(Box::new(section)), io)
            }
            None => data_room::create(section.identity, io),
        }
    }

    fn schedule(&mut self, id: NodeId, schedule: Schedule) {
        self.watches.insert(id, schedule);
        self.timers.set(schedule.due, id);
    }
}

/// Sends each replica of an identity's data room a watch of nothing, which loads the replica.
fn wake(identity: PlayerIdentity, io: &mut RoomIo<'_>) {
    let Some(room) = data_room::find(identity, io) else {
        return;
    };
    let nothing = Box::new(SectionRef {
        mirror: NodeId::ROOT,
        identity,
        keys: Vec::new(),
        known: Some(digest_of([].into_iter())),
    });
    for server in room.members() {
        data_room::send(
            room.id,
            Route::Server(server),
            MessageBody::Watch(nothing.clone()),
            io,
        );
    }
}
