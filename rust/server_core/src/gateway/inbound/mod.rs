//! Turns the frames of clients, and the timers, into events for the room.

mod datagrams;

use bytes::Bytes;
use synced_protocol::{
    bundle,
    control::{FirstFrame, PROTOCOL_VERSION},
    id::{ClientSeq, PlayerId},
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, Hello, Refusal},
    mutation::{Rejection, Transaction},
    network::Resource,
    price::{of_edits, of_transaction},
    time::Micros,
};

use super::{
    Gateway, Timer,
    event::{ClientEvent, ConnectionState, Proposal},
    ledger::{Traffic, price},
    pacing::{Admitted, WaitingProposal},
};
use crate::{
    config::{HELLO_RETRY, NETWORK_PACE},
    rate_limit::RateVerdict,
};

impl Gateway<'_> {
    /// Decodes a frame and applies the rate limits. A violation closes the connection.
    pub(crate) fn on_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: Bytes,
    ) -> Option<ClientEvent> {
        let event = self.read_frame(now, id, frame).unwrap_or_else(|code| {
            self.close(id, code);
            None
        });
        if let (Some(ClientEvent::Hello(_, hello)), Some(client)) =
            (&event, self.clients.connections.get_mut(&id))
        {
            client.on_hello(now, hello);
        }
        event
    }

    fn read_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: Bytes,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        use ConnectionState::{AwaitingHello, Departed, Joined, Watching};

        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Ok(None);
        };
        self.port.counters.count_frame(frame.len());
        client.limits.charge_bytes(now, frame.len())?;
        let work = price::frame(frame.len());
        if !self.port.ledger.charge_input(now, client.network(), work) {
            self.log_exhausted(now, id, Resource::AddressWork);
            return Err(CloseCode::Flooding);
        }
        if client.state() == AwaitingHello {
            let first = client.decode_first(&frame)?;
            return self.read_first_frame(now, id, first);
        }
        let received_bytes = frame.len();
        let (message, frame) = client.decode(now, frame)?;
        // Edits and values can be far larger than their frame, and are decoded even if the
        // proposal is dropped.
        if let ClientMessage::Propose { transaction, .. } = &message {
            let bytes = transaction.memory_bytes() + frame.len().saturating_sub(received_bytes);
            self.port
                .ledger
                .charge(now, client.network(), price::copy(bytes as u64));
        }
        match (client.state(), message) {
            (Joined(player), ClientMessage::Propose { seq, transaction }) => {
                self.read_proposal(now, id, (player, seq), transaction, frame, received_bytes)
            }
            (Watching, ClientMessage::Watch { room }) => {
                client.limits.charge_query(now)?;
                Ok(Some(ClientEvent::Watch(id, room)))
            }
            (Watching | Departed(_), ClientMessage::Leave) => Err(CloseCode::Done),
            (Departed(player), report @ ClientMessage::Report(_)) => {
                client.on_request(now, id, player, report, frame.len())
            }
            (Departed(_), _) => Ok(None),
            // The client has just been redirected.
            (Watching, message) if is_resent(&message) => Ok(None),
            (_, ClientMessage::Leave) => Ok(Some(ClientEvent::Leave(id))),
            (state, ClientMessage::Hello(hello)) if client.has_watched() => {
                client.limits.charge_query(now)?;
                if state.is_joined() {
                    // The client has missed its welcome, so the handshake starts over.
                    self.release(id);
                } else if state != Watching {
                    return Ok(None);
                }
                Ok(Some(ClientEvent::Hello(id, Box::new(hello))))
            }
            (Joined(player), message) => client.on_request(now, id, player, message, frame.len()),
            _ => Err(CloseCode::Malformed),
        }
    }

    fn read_proposal(
        &mut self,
        now: Micros,
        id: ConnectionId,
        (player, seq): (PlayerId, ClientSeq),
        transaction: Transaction,
        frame: Bytes,
        received_bytes: usize,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        let count = bundle::count(&transaction, seq);
        let admitted = self.admit(now, id, (player, seq), &transaction, &frame, received_bytes)?;
        let content = match admitted {
            Admitted::Pass => Ok((transaction, frame)),
            Admitted::Wait => return Ok(None),
            Admitted::Refuse(reason) => Err(reason),
        };
        let proposal = Proposal {
            connection: id,
            player,
            seq,
            count,
            content,
        };
        Ok(Some(ClientEvent::Proposal(proposal)))
    }

    fn read_first_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        first: FirstFrame<ClientMessage>,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        match first {
            FirstFrame::Compatible(ClientMessage::Hello(hello)) => {
                Ok(Some(ClientEvent::Hello(id, Box::new(hello))))
            }
            FirstFrame::Compatible(ClientMessage::Watch { room }) => {
                self.set_state(id, ConnectionState::Watching);
                Ok(Some(ClientEvent::Watch(id, room)))
            }
            FirstFrame::Compatible(ClientMessage::ListRooms(query)) => {
                Ok(Some(ClientEvent::ListRooms(id, Box::new(query))))
            }
            FirstFrame::Compatible(ClientMessage::LateReport(report)) => {
                Ok(Some(ClientEvent::LateReport(id, report)))
            }
            FirstFrame::Compatible(_) => Err(CloseCode::Malformed),
            FirstFrame::Incompatible(client) => {
                let server = PROTOCOL_VERSION;
                self.refuse(now, id, Refusal::ProtocolVersion { server, client }, "");
                Ok(None)
            }
        }
    }

    /// Applies all limits of a connection and of its network to a proposal. `frame` has the whole
    /// values, and is longer than `received_bytes` if those came as edits.
    fn admit(
        &mut self,
        now: Micros,
        connection: ConnectionId,
        (player, seq): (PlayerId, ClientSeq),
        transaction: &Transaction,
        frame: &Bytes,
        received_bytes: usize,
    ) -> Result<Admitted, CloseCode> {
        let client = self.clients.connections.get_mut(&connection);
        let (client, room) = client
            .zip(self.port.room_of(connection))
            .ok_or(CloseCode::Done)?;
        let whole = of_transaction(transaction, frame.len());
        let rate = client.limits.check_proposal(now);
        let site = client.network().site();
        // The commit returns what it saves by publishing edits.
        let has_quota = self.take_quota(now, connection, site, Traffic::Changes, whole);
        if rate == RateVerdict::Flooding {
            return Err(CloseCode::Flooding);
        }
        let cost = if frame.len() > received_bytes {
            of_edits(transaction, received_bytes).min(whole)
        } else {
            whole
        };
        let cost = cost.min(NETWORK_PACE.burst as usize);
        (self.port.ledger).charge(now, site, price::content(whole - cost));
        let is_first = self.clients.pacer.next_cost(site).is_none();
        let mut may_wait = Err(Rejection::TooMany);
        if rate == RateVerdict::Allowed && has_quota {
            if is_first {
                match self.port.ledger.take_turn(now, site, room, cost) {
                    Ok(()) => return Ok(Admitted::Pass),
                    Err(at) => self.clients.timers.set(at, Timer::Pace(room, site)),
                }
            }
            may_wait = self
                .port
                .ledger
                .check_work(now, site)
                .and_then(|()| self.reserve_queue(now, connection, frame.len()))
                .map_err(Rejection::Exhausted);
        }
        let frame = may_wait.map(|()| frame.clone());
        self.clients.pacer.enqueue(
            site,
            WaitingProposal {
                connection,
                player,
                seq,
                count: bundle::count(transaction, seq),
                cost,
                frame,
            },
        )
    }

    /// Retries a hello after [`HELLO_RETRY`], because it cannot be decided yet.
    pub(crate) fn retry_hello(&mut self, now: Micros, id: ConnectionId, hello: Hello) {
        if self.port.admission.defer(id, hello) {
            self.clients
                .timers
                .set(now + HELLO_RETRY, Timer::HelloRetry(id));
        }
    }

    /// Runs due timers until one of them yields an event for the room.
    pub(crate) fn poll_timers(&mut self, now: Micros) -> Option<ClientEvent> {
        loop {
            match self.clients.timers.pop_due(now)? {
                Timer::Handshake(id) => {
                    if self.state(id) == Some(ConnectionState::AwaitingHello) {
                        self.close(id, CloseCode::HandshakeTimeout);
                    }
                }
                Timer::Departed(id) => self.close(id, CloseCode::Refused),
                Timer::Backlog(id) => self.send_backlog(now, id),
                Timer::LeaderUpdate(id) => return Some(ClientEvent::LeaderQuery(id)),
                Timer::HelloRetry(id) => {
                    if let Some(hello) = self.port.admission.take_deferred(id)
                        && matches!(
                            self.state(id),
                            Some(ConnectionState::AwaitingHello | ConnectionState::Watching)
                        )
                    {
                        return Some(ClientEvent::Hello(id, Box::new(hello)));
                    }
                }
                Timer::Pace(room, site) => {
                    let Some(cost) = self.clients.pacer.next_cost(site) else {
                        continue;
                    };
                    let turn = self.port.ledger.take_turn(now, site, room, cost);
                    let next_at = turn
                        .err()
                        .unwrap_or_else(|| self.port.ledger.next_turn(now, site));
                    self.clients.timers.set(next_at, Timer::Pace(room, site));
                    if turn.is_ok() {
                        return self.clients.pacer.pop(site).map(ClientEvent::Proposal);
                    }
                }
            }
        }
    }
}

/// Whether a client sends a message again on its next connection.
const fn is_resent(message: &ClientMessage) -> bool {
    matches!(
        message,
        ClientMessage::Propose { .. }
            | ClientMessage::Interest { .. }
            | ClientMessage::Away(_)
            | ClientMessage::Observe(_)
            | ClientMessage::Voice(_)
            | ClientMessage::Report(_)
            | ClientMessage::Sketch(_)
            | ClientMessage::Repair { .. }
    )
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use synced_protocol::{id::GroupId, link::Output, message::Game};

    use super::*;
    use crate::{
        config::ServerConfig,
        gateway::{Clients, port::PlayerPort},
        secret::Secret,
    };

    const NOW: Micros = Micros::from_secs(100);
    const ID: ConnectionId = ConnectionId(1);
    const JOINED: ConnectionState = ConnectionState::Joined(PlayerId(1));

    fn with_client(state: ConnectionState) -> (PlayerPort, Clients) {
        let game = Game {
            name: "test".to_owned(),
            version: "1".to_owned(),
        };
        let (mut port, mut clients) = (
            PlayerPort::new(&ServerConfig::new(game), Secret::new([1; 32]), false),
            Clients::new(),
        );
        let mut gateway = Gateway::new(&mut port, &mut clients);
        gateway.on_connected(NOW, ID, ([192, 0, 2, 1], 4000).into());
        gateway.set_state(ID, state);
        port.route(ID, Some(GroupId::DEFAULT_ROOM));
        (port, clients)
    }

    #[test]
    fn a_malformed_frame_closes_and_releases_the_connection_once() {
        let (mut port, mut clients) = with_client(JOINED);
        let mut gateway = Gateway::new(&mut port, &mut clients);
        for _ in 0..2 {
            assert!(
                gateway
                    .on_frame(NOW, ID, Bytes::from_static(&[0xff]))
                    .is_none()
            );
        }
        let closed = gateway.port_mut().poll_output();
        assert_matches!(
            closed,
            Some(Output::Close {
                code: CloseCode::Malformed,
                ..
            })
        );
        assert_eq!(
            [gateway.poll_released(), gateway.poll_released()],
            [Some((ID, JOINED)), None]
        );
    }

    #[test]
    fn only_joined_clients_can_propose() {
        let (seq, transaction) = (ClientSeq(1), Transaction::default());
        let frame =
            synced_protocol::control::encode(&ClientMessage::Propose { seq, transaction }).unwrap();
        for (state, is_passed_on, stays_open) in [
            (JOINED, true, true),
            (ConnectionState::Watching, false, true),
            (ConnectionState::Joining(PlayerId(1)), false, false),
        ] {
            let (mut port, mut clients) = with_client(state);
            let mut gateway = Gateway::new(&mut port, &mut clients);
            let event = gateway.on_frame(NOW, ID, frame.clone());
            assert_eq!(
                (event.is_some(), gateway.state(ID).is_some()),
                (is_passed_on, stays_open)
            );
        }
    }
}
