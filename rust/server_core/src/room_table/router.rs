//! Carries the messages of transactions to the leaders of their rooms, on this or another server.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{GroupId, ServerId},
    intent::{IntentCopy, MessageBody, TransactionId, TransactionMessage},
    time::Micros,
};

use super::{Availability, Rooms, io::ServerIo};
use crate::cluster::{
    Cluster,
    outbox::{OutgoingMessage, Route},
};

/// The number of rooms whose leader is remembered.
const LEADERS_MAX: usize = 4_096;
/// How long a voter waits for an intent that it is to report. The leader's vote follows anyway.
const REPORT_WAIT_MAX: Micros = Micros::from_millis(500);
/// Repeated messages go to another member after this time.
const TURN_TIME: Micros = Micros::from_millis(100);

/// An intent that this server reports to the coordinator once it has stored the entry.
#[derive(Debug)]
struct AwaitedIntent {
    room: GroupId,
    id: TransactionId,
    coordinator: ServerId,
    copy: IntentCopy,
    until: Micros,
}

#[derive(Debug, Default)]
pub(crate) struct Router {
    /// The server from which each room last wrote.
    leaders: BTreeMap<GroupId, ServerId>,
    awaited: Vec<AwaitedIntent>,
}

impl Router {
    /// Whether [`Self::send_next`] may have work. This is checked after every event of the server.
    pub(crate) fn is_busy(&self, cluster: &Cluster) -> bool {
        !self.awaited.is_empty() || cluster.has_outbox()
    }

    /// Sends the next message of this server's rooms. Returns `false` if there is none.
    pub(crate) fn send_next(&mut self, rooms: &mut Rooms, io: &mut ServerIo<'_>) -> bool {
        let Some(OutgoingMessage {
            room,
            route,
            message,
        }) = io.cluster.poll_outbox().or_else(|| self.next_report(io))
        else {
            return false;
        };
        let own = io.cluster.replica().server();
        let server = match route {
            Route::Server(server) => Some(server),
            _ if !io.cluster.is_clustered() => Some(own),
            _ => rooms
                .leader(room)
                .filter(|leader| io.cluster.is_up(*leader))
                .or_else(|| self.guess(room, route, io)),
        };
        match server {
            Some(server) if server == own => self.receive(own, room, message, rooms, io),
            Some(server) if io.cluster.is_up(server) => {
                io.cluster.send_transaction(io.now, server, room, &message)
            }
            _ => {}
        }
        true
    }

    /// Handles a message for a room, and loads the room if necessary. A message that finds no
    /// leader is dropped.
    pub(crate) fn receive(
        &mut self,
        from: ServerId,
        room: GroupId,
        message: TransactionMessage,
        rooms: &mut Rooms,
        io: &mut ServerIo<'_>,
    ) {
        match message.body {
            MessageBody::Appended(copy) => {
                if copy.replica == io.cluster.replica() {
                    self.awaited.push(AwaitedIntent {
                        room,
                        id: message.id,
                        coordinator: message.reply_to,
                        copy,
                        until: io.now + REPORT_WAIT_MAX,
                    });
                }
                return;
            }
            MessageBody::Stored(_) => {}
            _ => {
                if self.leaders.len() >= LEADERS_MAX {
                    self.leaders.clear();
                }
                self.leaders.insert(message.from, message.reply_to);
            }
        }
        if rooms.world(room).is_none() && rooms.open(room, io) != Availability::Loaded {
            return;
        }
        if matches!(message.body, MessageBody::Watch(_)) && rooms.leader(room).is_none() {
            hasten_election(room, io);
        }
        rooms.act(room, io, |state, lifecycle, io| {
            if io.cluster.is_leader() {
                return state.on_transaction_message(message, io);
            }
            lifecycle.keep_awake(io.now);
            // A message is forwarded only once, so that two followers cannot pass it back and
            // forth.
            if let Some(leader) = io
                .cluster
                .membership()
                .leader()
                .filter(|leader| from == message.reply_to && io.cluster.is_up(*leader))
            {
                io.cluster.send_transaction(io.now, leader, room, &message);
            }
        });
    }

    /// Returns a server for a room whose leader this server does not know as a member.
    fn guess(&self, room: GroupId, route: Route, io: &ServerIo<'_>) -> Option<ServerId> {
        let record = io.directory.state().room(room)?;
        let is_usable = |server: &ServerId| {
            io.cluster.is_up(*server)
                && record.involves(*server)
                && !record.damaged.contains(server)
        };
        let members = || record.members().filter(is_usable);
        if route == Route::AnyMember {
            return members()
                .nth(((io.now.0 / TURN_TIME.0) as usize).checked_rem(members().count())?);
        }
        let preferred = record
            .target
            .iter()
            .copied()
            .filter(|server| record.members().any(|member| member == *server));
        self.leaders
            .get(&room)
            .copied()
            .into_iter()
            .chain(preferred)
            .chain(members())
            .find(is_usable)
    }

    fn next_report(&mut self, io: &ServerIo<'_>) -> Option<OutgoingMessage> {
        self.awaited.retain(|awaited| io.now < awaited.until);
        let is_stored = |awaited: &AwaitedIntent| {
            io.cluster
                .consensus()
                .has_stored(awaited.room, awaited.copy.term, awaited.copy.index)
        };
        let AwaitedIntent {
            room,
            id,
            coordinator,
            copy,
            ..
        } = self
            .awaited
            .swap_remove(self.awaited.iter().position(is_stored)?);
        let message = TransactionMessage {
            id,
            from: room,
            reply_to: copy.replica.server(),
            body: MessageBody::Stored(copy),
        };
        Some(OutgoingMessage {
            room: id.home,
            route: Route::Server(coordinator),
            message,
        })
    }
}

/// Lets a data room's preferred leader campaign before its timeout, because a join may be waiting.
fn hasten_election(room: GroupId, io: &mut ServerIo<'_>) {
    let target = io
        .directory
        .state()
        .room(room)
        .map_or(&[][..], |record| &record.target);
    let preferred = target.iter().find(|server| io.cluster.is_up(**server));
    if preferred == Some(&io.cluster.replica().server()) {
        io.cluster.consensus_mut().campaign(room, io.now);
    }
}
