//! The game's side of a carrier.

use std::collections::BTreeMap;

use synced_protocol::time::Micros;
use tokio::sync::{mpsc, watch};

use super::{
    message::{Arena, Packet, Reassembly},
    path::{Arrival, CARRIER_HOST_ID, CarrierPath, CarrierStatus},
};
use crate::limits::{
    CARRIER_LINGER_MAX, CARRIER_PEER_MESSAGES_MAX, CARRIER_QUEUE_PACKETS_MAX, CARRIER_SILENCE_MAX,
    CARRIER_TURN_MAX, CONNECTIONS_MAX,
};

/// What a game is on its carrier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CarrierRole {
    /// It runs the server, and has the id [`CARRIER_HOST_ID`].
    Host,
    /// It exchanges messages only with the host.
    Guest,
}

/// Exchanges an endpoint's packets with a service that delivers messages to numbered peers. The
/// service may lose, repeat and reorder them. No method blocks.
///
/// In each *turn*, the owner reports what has arrived and who has left, and then calls
/// [`send`](Self::send).
#[derive(Debug)]
pub struct Carrier {
    role: CarrierRole,
    arrivals: mpsc::Sender<Arrival>,
    departures: mpsc::Receiver<Packet>,
    status: watch::Sender<CarrierStatus>,
    /// The peers that have sent something, and have not left since.
    peers: BTreeMap<i32, Peer>,
    arena: Arena,
    last_number: u16,
    last_turn_at: Option<Micros>,
    endpoint_ended_at: Option<Micros>,
}

#[derive(Debug, Default)]
struct Peer {
    reassembly: Reassembly,
    messages_in_turn: usize,
    /// How long this game has run since the peer's last message.
    silence: Micros,
}

impl Carrier {
    /// Creates a carrier that is connecting, and the path for its endpoint.
    #[must_use]
    pub fn new(role: CarrierRole) -> (Self, CarrierPath) {
        // Packets leave room for the loss of every peer.
        let (arrivals, arrived) = mpsc::channel(CARRIER_QUEUE_PACKETS_MAX + CONNECTIONS_MAX);
        let (departing, departures) = mpsc::channel(CARRIER_QUEUE_PACKETS_MAX);
        let (status, watched) = watch::channel(CarrierStatus::Connecting);
        let carrier = Self {
            role,
            arrivals,
            departures,
            status,
            peers: BTreeMap::new(),
            arena: Arena::default(),
            last_number: 0,
            last_turn_at: None,
            endpoint_ended_at: None,
        };
        (carrier, CarrierPath::new(arrived, departing, watched))
    }

    /// Reports the state of the service. Unless it is connected, all peers are lost.
    pub fn set_status(&mut self, status: CarrierStatus) {
        if *self.status.borrow() != status {
            self.status.send_replace(status);
        }
        while status != CarrierStatus::Connected
            && let Some(&peer) = self.peers.keys().next()
        {
            self.lose(peer);
        }
    }

    /// Passes on a message from the peer `from`. Drops it if it is malformed or beyond a limit.
    pub fn receive(&mut self, from: i32, message: &[u8]) {
        // An answer to zero or a negative id would be a broadcast.
        let is_expected = match self.role {
            CarrierRole::Host => from > CARRIER_HOST_ID,
            CarrierRole::Guest => from == CARRIER_HOST_ID,
        };
        if !is_expected || self.peers.len() == CONNECTIONS_MAX && !self.peers.contains_key(&from) {
            return;
        }
        let peer = self.peers.entry(from).or_default();
        peer.messages_in_turn += 1;
        peer.silence = Micros::ZERO;
        if peer.messages_in_turn <= CARRIER_PEER_MESSAGES_MAX
            && self.arrivals.capacity() > CONNECTIONS_MAX
            && let Some((port, bytes)) = peer.reassembly.add(message, &mut self.arena)
        {
            let _ = self.arrivals.try_send(Arrival::Packet(Packet {
                peer: from,
                port,
                bytes,
            }));
        }
    }

    /// Ends the connections of a peer that has left.
    pub fn lose(&mut self, peer: i32) {
        if self.peers.remove(&peer).is_some() {
            let _ = self.arrivals.try_send(Arrival::Lost(peer));
        }
    }

    /// Ends the connections of the peers that have fallen silent. QUIC cannot tell, because it also
    /// hears nothing while this game loads a level. Call it in each turn, after receiving.
    pub fn lose_silent(&mut self, now: Micros) {
        let last = self.last_turn_at.replace(now).unwrap_or(now);
        let elapsed = now.since(last).min(CARRIER_TURN_MAX);
        self.peers.retain(|id, peer| {
            peer.silence = peer.silence + elapsed;
            let is_heard = peer.silence < CARRIER_SILENCE_MAX;
            if !is_heard {
                let _ = self.arrivals.try_send(Arrival::Lost(*id));
            }
            is_heard
        });
    }

    /// Ends a turn, and passes each waiting message to `send` with the id of its receiver. `send`
    /// returns `false` if there is no such peer. A message has at most
    /// [`CARRIER_MESSAGE_BYTES_MAX`](crate::limits::CARRIER_MESSAGE_BYTES_MAX) bytes.
    pub fn send(&mut self, mut send: impl FnMut(i32, &[u8]) -> bool) {
        for peer in self.peers.values_mut() {
            peer.messages_in_turn = 0;
        }
        let may_speak_first =
            self.role == CarrierRole::Guest && *self.status.borrow() == CarrierStatus::Connected;
        for _ in 0..CARRIER_QUEUE_PACKETS_MAX {
            // `try_recv` alone would wait for a sender that is interrupted in mid-write.
            if self.departures.is_empty() {
                break;
            }
            let Ok(packet) = self.departures.try_recv() else {
                break;
            };
            let mut is_there = may_speak_first || self.peers.contains_key(&packet.peer);
            self.last_number = self.last_number.wrapping_add(1);
            packet.split(self.last_number, |message| {
                is_there = is_there && send(packet.peer, message)
            });
            if !is_there {
                self.lose(packet.peer);
            }
        }
    }

    /// Whether the endpoint has ended, and the service can be closed. A host lets its guests leave
    /// first, because closing may discard the packets that tell them why the session is over.
    pub fn is_finished(&mut self, now: Micros) -> bool {
        if !self.departures.is_closed() || !self.departures.is_empty() {
            return false;
        }
        let waited = now.since(*self.endpoint_ended_at.get_or_insert(now));
        self.role == CarrierRole::Guest || self.peers.is_empty() || waited >= CARRIER_LINGER_MAX
    }
}
