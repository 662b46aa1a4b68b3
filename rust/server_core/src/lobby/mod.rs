//! The lobby: holds each new connection until its room is known, and then hands it to that room or
//! refers it to the servers that hold the room.

mod inquiry;
pub(crate) mod open_request;

use std::{collections::BTreeMap, mem};

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::GroupId,
    link::{CloseCode, ConnectionId, Event, Task},
    live::Loss,
    message::{JoinKeyHash, Refusal, ServerMessage},
    network::Resource,
    room::RoomRefusal,
    time::Micros,
};

use self::inquiry::{Answer, Inquiry, Obstacle};
use crate::{
    directory::state::Opened,
    gateway::{
        Clients, Gateway,
        event::{ClientDatagram, ClientEvent},
    },
    room_table::{Availability, Rooms, io::ServerIo, referral::referral},
    timers::earliest,
};

/// How long a client waits for the directory and the disk. It is below a client's handshake
/// timeout.
const WAIT_MAX: Micros = Micros::from_secs(3);
/// The interval at which waiting clients are reconsidered while nothing changes.
const RETRY_INTERVAL: Micros = Micros::from_millis(50);

#[derive(Debug)]
pub(crate) struct Lobby {
    clients: Clients,
    waiting: BTreeMap<ConnectionId, (ClientEvent, Inquiry)>,
    retry_at: Option<Micros>,
}

impl Lobby {
    pub(crate) fn new() -> Self {
        Self {
            clients: Clients::new(),
            waiting: BTreeMap::new(),
            retry_at: None,
        }
    }

    pub(crate) fn connection_count(&self) -> usize {
        self.clients.connection_count()
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([self.clients.deadline(), self.retry_at])
    }

    pub(crate) fn close_all(&mut self, io: &mut ServerIo<'_>) {
        Gateway::new(io.port, &mut self.clients).close_all();
    }

    /// Handles an event of a connection that is in no room.
    pub(crate) fn handle(&mut self, event: Event, rooms: &mut Rooms, io: &mut ServerIo<'_>) {
        let mut gateway = Gateway::new(io.port, &mut self.clients);
        while gateway.poll_timers(io.now).is_some() {}
        match event {
            Event::Connected { connection, remote } => {
                gateway.on_connected(io.now, connection, remote)
            }
            Event::Closed { connection, reason } => {
                gateway.on_closed(connection, &reason);
                self.waiting.remove(&connection);
            }
            Event::Datagram { connection, bytes } => {
                if let Some(ClientDatagram::Ping { sent_at }) =
                    gateway.on_datagram(io.now, connection, &bytes)
                {
                    gateway.pong(
                        io.now,
                        connection,
                        sent_at,
                        io.cluster.session_time(io.now),
                        Loss::NONE,
                    );
                }
            }
            Event::Frame { connection, bytes } => {
                let network = gateway.network(connection);
                let outer = gateway
                    .ledger()
                    .switch_task(io.now, Some(Task::Request(network)));
                if let Some(event) = gateway.on_frame(io.now, connection, bytes) {
                    self.waiting.remove(&connection);
                    self.advance(connection, event, Inquiry::new(io.now, network), rooms, io);
                }
                io.port.ledger.switch_task(io.now, outer);
            }
            Event::Woken if self.retry_at.is_some_and(|at| at <= io.now) => self.retry(rooms, io),
            // The lobby sends too little for a link to show its limit.
            Event::Woken | Event::Measured(_) => {}
        }
        // No connection in the lobby has a player.
        while Gateway::new(io.port, &mut self.clients)
            .poll_released()
            .is_some()
        {}
    }

    pub(crate) fn on_decided(&mut self, key: JoinKeyHash, opened: Opened, io: &mut ServerIo<'_>) {
        self.waiting
            .values_mut()
            .for_each(|(_, inquiry)| inquiry.on_decided(key, opened, io));
    }

    /// Reconsiders the waiting clients.
    pub(crate) fn retry(&mut self, rooms: &mut Rooms, io: &mut ServerIo<'_>) {
        self.retry_at = None;
        for (id, (event, inquiry)) in mem::take(&mut self.waiting) {
            if Gateway::new(io.port, &mut self.clients).state(id).is_some() {
                self.advance(id, event, inquiry, rooms, io);
            }
        }
    }

    fn advance(
        &mut self,
        id: ConnectionId,
        event: ClientEvent,
        mut inquiry: Inquiry,
        rooms: &mut Rooms,
        io: &mut ServerIo<'_>,
    ) {
        let refusal = match inquiry.advance(&event, io) {
            Ok(Answer::List(list)) => {
                let mut gateway = Gateway::new(io.port, &mut self.clients);
                gateway.send_message(id, &ServerMessage::Rooms(list));
                return gateway.close(id, CloseCode::Done);
            }
            // A watcher presents no credentials, so it must not cause any work for the disk.
            // A room that is not loaded has no evidence for a report.
            Ok(Answer::Room(room))
                if matches!(event, ClientEvent::Watch(..) | ClientEvent::LateReport(..))
                    && io.cluster.consensus().presence(room) == GroupPresence::Unloaded =>
            {
                return self.refer(id, room, io);
            }
            Ok(Answer::Room(room)) => match rooms.open(room, io) {
                Availability::Loaded => {
                    if let Some(client) = Gateway::new(io.port, &mut self.clients).take(id) {
                        rooms.admit(room, id, client, event, io);
                    }
                    return;
                }
                Availability::Elsewhere => return self.refer(id, room, io),
                Availability::Loading => None,
            },
            Err(Obstacle::Refused(refusal, detail)) => Some((*refusal, detail)),
            Err(Obstacle::Pending) => None,
        };
        let mut gateway = Gateway::new(io.port, &mut self.clients);
        if let Some((refusal, detail)) = refusal {
            gateway.refuse(io.now, id, refusal, &detail);
        } else if io.now < inquiry.started_at() + WAIT_MAX {
            self.waiting.insert(id, (event, inquiry));
            self.retry_at.get_or_insert(io.now + RETRY_INTERVAL);
        } else if matches!(&event, ClientEvent::Hello(_, hello) if hello.resume.is_some()) {
            // A refusal would end a session that another server may be able to continue.
            gateway.close(id, CloseCode::HandshakeTimeout);
        } else if gateway.is_in_debt(io.now, id) {
            let refusal = RoomRefusal::Exhausted(Resource::AddressWork);
            gateway.refuse(io.now, id, Refusal::Room(refusal), "");
        } else {
            gateway.refuse(io.now, id, Refusal::Room(RoomRefusal::Unavailable), "");
        }
    }

    fn refer(&mut self, id: ConnectionId, room: GroupId, io: &mut ServerIo<'_>) {
        let update = io
            .directory
            .state()
            .room(room)
            .map(|record| referral(record, io.cluster));
        let mut gateway = Gateway::new(io.port, &mut self.clients);
        match update.filter(|update| room == GroupId::DEFAULT_ROOM || !update.servers.is_empty()) {
            Some(update) => gateway.redirect(id, update),
            None => gateway.refuse(
                io.now,
                id,
                Refusal::Room(RoomRefusal::Unavailable),
                "no server has an intact copy of the room",
            ),
        }
    }
}
