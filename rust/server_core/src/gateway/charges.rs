//! Enters the work, the traffic and the queues of connections in the ledger.

use std::collections::BTreeMap;

use synced_protocol::{
    id::GroupId,
    link::{CloseCode, ConnectionId},
    message::{Hello, NetworkHash, Refusal},
    network::Resource,
    rate_limit::TokenBucket,
    room::RoomRefusal,
    time::Micros,
};

use super::{
    Gateway,
    attempts::Requester,
    connection::Connection,
    event::ConnectionState,
    ledger::{Holding, Ledger, Relay, Traffic, price},
};
use crate::config::HELLO_WAIT_MAX;

impl Gateway<'_> {
    pub(crate) const fn ledger(&mut self) -> &mut Ledger {
        &mut self.port.ledger
    }

    /// Returns the network that pays for a connection. Nobody pays for one that is closed.
    pub(crate) fn network(&self, id: ConnectionId) -> NetworkHash {
        self.clients
            .connections
            .get(&id)
            .map_or(NetworkHash::UNKNOWN, Connection::network)
    }

    /// Charges a client's address for work at its [price].
    pub(crate) fn charge(&mut self, now: Micros, id: ConnectionId, work: usize) {
        self.port.ledger.charge(now, self.network(id), work);
    }

    /// Divides work among the clients for whom it was done.
    pub(crate) fn charge_all(&mut self, now: Micros, ids: &[ConnectionId], work: usize) {
        for &id in ids {
            self.charge(now, id, work / ids.len());
        }
    }

    pub(crate) fn is_in_debt(&self, now: Micros, id: ConnectionId) -> bool {
        self.port
            .ledger
            .indebted_until(now, self.network(id))
            .is_some()
    }

    /// Charges for a hello and returns it, unless its address is in debt. It is then retried.
    pub(crate) fn admit_hello(
        &mut self,
        now: Micros,
        id: ConnectionId,
        hello: Hello,
    ) -> Option<Hello> {
        let client = self.clients.connections.get(&id)?;
        if !self.is_in_debt(now, id) {
            self.charge(now, id, price::HELLO);
            return Some(hello);
        }
        if now < client.hello_at() + HELLO_WAIT_MAX {
            // A repeated hello has released the player.
            if client.state().is_joined() {
                self.set_state(id, ConnectionState::Watching);
            }
            self.retry_hello(now, id, hello);
        } else if hello.resume.is_some() {
            // A refusal would end a session that can continue later.
            self.close(id, CloseCode::HandshakeTimeout);
        } else {
            let refusal = RoomRefusal::Exhausted(Resource::AddressWork);
            self.refuse(now, id, Refusal::Room(refusal), "");
        }
        None
    }

    /// Tells the operator that a client has reached a limit, once for its address.
    pub(crate) fn log_exhausted(&mut self, now: Micros, id: ConnectionId, resource: Resource) {
        if let Some(client) = self.clients.connections.get(&id) {
            self.port.log_limit(now, client, resource.code(), resource);
        }
    }

    /// Whether a network can pay for relaying a datagram. The datagram must be dropped otherwise.
    pub(crate) fn admit_relay(&mut self, now: Micros, network: NetworkHash, relay: Relay) -> bool {
        let is_admitted = self.port.ledger.affords(now, network, relay);
        if !is_admitted {
            self.port.counters.count_throttled();
            self.log_audience(now, network);
        }
        is_admitted
    }

    /// Tells the operator that a network's live data costs more time or memory than its share.
    pub(crate) fn log_audience(&mut self, now: Micros, network: NetworkHash) {
        let mut clients = self.clients.connections.values();
        if let Some(client) = clients.find(|client| client.network().site() == network.site()) {
            let message = "this address streams too much to too many players, so its live data \
                           is delayed or dropped; stream less, or give nodes a visibility radius";
            self.port.log_limit(now, client, "audience", message);
        }
    }

    /// Takes bytes from a network's quota in this room, and then from that for all rooms.
    pub(super) fn take_quota(
        &mut self,
        now: Micros,
        id: ConnectionId,
        network: NetworkHash,
        traffic: Traffic,
        bytes: usize,
    ) -> bool {
        let is_taken = self
            .quotas(now, id, network, traffic)
            .is_none_or(|quotas| quotas.into_iter().all(|quota| quota.take(now, bytes)));
        if !is_taken && let Some(client) = self.clients.connections.get(&id) {
            let (limit, effect) = match traffic {
                Traffic::Changes => ("changes", "proposals are rejected"),
                Traffic::Streams => ("live data", "datagrams are dropped"),
                Traffic::Messages => ("messages", "ones are delayed or dropped"),
            };
            self.port.log_limit(
                now,
                client,
                limit,
                format_args!("this address exceeds its quota of {limit}; further {effect}"),
            );
        }
        is_taken
    }

    /// Charges a client's network for the existing nodes that its proposal has sent to others.
    pub(crate) fn charge_revealed(&mut self, now: Micros, id: ConnectionId, bytes: usize) {
        let network = self.network(id);
        for quota in self
            .quotas(now, id, network, Traffic::Changes)
            .into_iter()
            .flatten()
        {
            quota.overdraw(now, bytes);
        }
    }

    /// Corrects the price of a client's proposal at its commit, which has `saved` bytes by edits.
    pub(crate) fn settle_commit(&mut self, now: Micros, id: ConnectionId, saved: usize) {
        let quotas = self.quotas(now, id, self.network(id), Traffic::Changes);
        for quota in quotas.into_iter().flatten() {
            quota.overdraw(now, synced_protocol::price::ENTRY_BYTES);
            quota.refund(saved);
        }
    }

    fn quotas(
        &mut self,
        now: Micros,
        id: ConnectionId,
        network: NetworkHash,
        traffic: Traffic,
    ) -> Option<[&mut TokenBucket; 2]> {
        let room = self.port.room_of(id)?;
        self.port.ledger.quotas(now, network, room, traffic)
    }

    /// Reserves memory for data that will wait for a client, or from it.
    pub(crate) fn reserve_queue(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: usize,
    ) -> Result<(), Resource> {
        let payer = Requester::site_of(self.network(id));
        self.port.room_of(id).map_or(Ok(()), |room| {
            self.port
                .ledger
                .reserve(now, room, payer, Holding::of_queues(bytes))
        })
    }

    /// Enters the queues of a room's connections, and closes the slow ones that do not fit.
    /// `retained_bytes` is the current count of the room's [world](synced_world::Effort).
    pub(crate) fn tally_queues(&mut self, now: Micros, room: GroupId, retained_bytes: u64) {
        let ledger = &mut self.port.ledger;
        for (site, bytes) in self.clients.pacer.bytes_by_site() {
            ledger.hold(
                now,
                room,
                Requester::site_of(site),
                Holding::of_queues(bytes),
            );
        }
        let (mut shared_by_payer, mut too_slow) = (BTreeMap::new(), Vec::new());
        for (id, client) in self.clients.connections.iter_mut() {
            let lag = client.backlog.measure(retained_bytes);
            let shared = lag.broadcast + lag.retained;
            if lag.own + shared == 0 {
                continue;
            }
            let payer = Requester::site_of(client.network());
            let counted = shared_by_payer.entry(payer).or_insert(0);
            let more = Holding::of_queues(lag.own + shared.saturating_sub(*counted));
            // The queue of a client that keeps reading is about to shrink.
            let is_slow =
                client.backlog.is_stalled() || lag.retained as u64 > ledger.queue_share() / 4;
            if is_slow && ledger.check(payer, more).is_err() {
                too_slow.push(id);
            } else {
                ledger.hold(now, room, payer, more);
                *counted = shared.max(*counted);
            }
        }
        for id in too_slow {
            if let Some(client) = self.clients.connections.get(&id) {
                let message = "too much data waits for this address, so its slow players are \
                               disconnected; if they are honest, raise memory_mb_max";
                self.port.log_limit(now, client, "queues", message);
            }
            self.close(id, CloseCode::TooSlow);
        }
    }
}
