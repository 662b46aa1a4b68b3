//! Checks the datagrams of clients and charges them to their quotas.

use synced_protocol::{
    id::PlayerId,
    link::{CloseCode, ConnectionId},
    live::Datagram,
    message::NetworkHash,
    messaging::{self, Packet},
    network::Resource,
    time::Micros,
};

use crate::{
    config::NETWORK_MESSAGES,
    gateway::{
        Gateway,
        connection::Connection,
        event::{ClientDatagram, ConnectionState},
        ledger::{Traffic, price},
    },
    rate_limit::RateVerdict,
};

impl Gateway<'_> {
    /// Decodes a datagram's header and applies the rate limits. A violation closes the connection.
    pub(crate) fn on_datagram<'a>(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &'a [u8],
    ) -> Option<ClientDatagram<'a>> {
        self.read_datagram(now, id, bytes).unwrap_or_else(|code| {
            self.close(id, code);
            None
        })
    }

    /// Charges for a datagram, and returns it with its network unless that has used up its time.
    fn decode_datagram<'a>(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &'a [u8],
    ) -> Result<Option<(Datagram<'a>, NetworkHash)>, CloseCode> {
        let Some((_, network)) = self.address(id) else {
            return Ok(None);
        };
        self.port.counters.count_datagram(bytes.len());
        if !self.port.ledger.charge_input(now, network, price::DATAGRAM) {
            self.log_exhausted(now, id, Resource::AddressWork);
            return Err(CloseCode::Flooding);
        }
        let datagram = Datagram::decode(bytes).map_err(|_| CloseCode::Malformed)?;
        // A game without answers to its pings would give up the connection.
        if !matches!(datagram, Datagram::Ping { .. })
            && !self.port.ledger.has_datagram_time(now, network)
        {
            self.port.counters.count_throttled();
            self.log_audience(now, network);
            return Ok(None);
        }
        Ok(Some((datagram, network)))
    }

    fn read_datagram<'a>(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &'a [u8],
    ) -> Result<Option<ClientDatagram<'a>>, CloseCode> {
        let Some((datagram, network)) = self.decode_datagram(now, id, bytes)? else {
            return Ok(None);
        };
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Ok(None);
        };
        if let (Datagram::Messages(packets), ConnectionState::Joined(player)) =
            (&datagram, client.state())
        {
            if packets.sender != player {
                return Err(CloseCode::Malformed);
            }
            // Messages beyond their own quota count against the other limits, which end a flood.
            if client.limits.has_message_quota(now) {
                return Ok(Some(ClientDatagram::Messages(*packets)));
            }
        }
        client.limits.charge_bytes(now, bytes.len())?;
        match client.limits.check_datagram(now) {
            RateVerdict::Allowed => {}
            RateVerdict::Flooding => return Err(CloseCode::Flooding),
            RateVerdict::Throttled => {
                self.port.counters.count_throttled();
                return Ok(None);
            }
        }
        let datagram = match datagram {
            Datagram::Ping { sent_at, down_loss } => {
                // Only a client that considers itself served pings. Its redirect is stuck behind
                // other frames while its grace period runs out, but a close overtakes them.
                if client.is_redirect_overdue(now) {
                    return Err(CloseCode::TooSlow);
                }
                client.loss.on_report(now, down_loss);
                return Ok(Some(ClientDatagram::Ping { sent_at }));
            }
            Datagram::Messages(_) => {
                self.port.counters.count_throttled();
                return Ok(None);
            }
            datagram if is_stream(&datagram) => datagram,
            _ => return Err(CloseCode::Malformed),
        };
        let ConnectionState::Joined(player) = client.state() else {
            return Ok(None);
        };
        let Some(accepted) = accept_stream(now, client, player, datagram) else {
            return Ok(None);
        };
        let is_free = is_reply(&accepted);
        if !is_free && !self.take_quota(now, id, network, Traffic::Streams, bytes.len()) {
            self.port.counters.count_throttled();
            return Ok(None);
        }
        Ok(Some(accepted))
    }

    /// Charges a client for a packet in a room with `players` players. Returns `false` if the
    /// client or its network has no quota left.
    pub(crate) fn admit_packet(
        &mut self,
        now: Micros,
        id: ConnectionId,
        packet: &Packet<'_>,
        players: usize,
        is_host: bool,
    ) -> bool {
        let client = self.clients.connections.get_mut(&id);
        let Some(client) = client.filter(|client| client.limits.has_message_quota(now)) else {
            return false;
        };
        let (length, receivers) = (packet.chunks.len(), packet.to.receivers(players));
        client
            .limits
            .charge_messages(now, messaging::cost(length, receivers, is_host));
        let bytes = messaging::full_cost(length, receivers).min(NETWORK_MESSAGES.burst as usize);
        let network = client.network();
        let is_taken = self.take_quota(now, id, network, Traffic::Messages, bytes);
        if !is_taken {
            self.port.counters.count_throttled();
        }
        is_taken
    }
}

/// Whether a datagram belongs to the live data that a player may send.
const fn is_stream(datagram: &Datagram<'_>) -> bool {
    matches!(
        datagram,
        Datagram::Up(_)
            | Datagram::Positions(_)
            | Datagram::Speech(_)
            | Datagram::Values(_)
            | Datagram::Check(_)
            | Datagram::Ack(_)
    )
}

/// Counts a joined player's datagram toward its loss, and returns it unless it is to be ignored.
fn accept_stream<'a>(
    now: Micros,
    client: &mut Connection,
    player: PlayerId,
    datagram: Datagram<'a>,
) -> Option<ClientDatagram<'a>> {
    let accepted = match datagram {
        Datagram::Up(live) => {
            client.loss.on_trackers(now, live.sequence);
            ClientDatagram::Live { player, live }
        }
        Datagram::Values(values) => {
            client.loss.on_values(now, values.sequence);
            ClientDatagram::Values(player, values)
        }
        Datagram::Ack(ack) => ClientDatagram::Ack(ack),
        Datagram::Check(check) => ClientDatagram::Check(player, check),
        Datagram::Speech(speech) => {
            client.loss.on_speech(now, &speech.frame);
            ClientDatagram::Speech(speech)
        }
        Datagram::Positions(report) if report.player == player => ClientDatagram::Positions(report),
        _ => return None,
    };
    Some(accepted)
}

/// Acknowledgements and answers are caused by the values of others, so they use no quota.
fn is_reply(datagram: &ClientDatagram<'_>) -> bool {
    match datagram {
        ClientDatagram::Ack(_) => true,
        ClientDatagram::Check(_, check) => check.is_answer(),
        _ => false,
    }
}
