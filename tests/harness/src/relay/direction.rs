//! One direction of a relay: a [`Link`] in real time.

use std::{
    net::{SocketAddr, UdpSocket},
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use synced_transport::{Link, NetworkConditions, clock};

use super::counts::PacketCounts;

/// The longest wait of a relay's thread, after which it checks whether it should stop.
pub(super) const POLL: Duration = Duration::from_millis(50);

/// Delays the packets of one direction, and sends them from its socket.
#[derive(Debug)]
pub(super) struct Direction {
    socket: UdpSocket,
    state: Mutex<State>,
    has_queued: Condvar,
}

#[derive(Debug)]
struct State {
    link: Link<()>,
    conditions: NetworkConditions,
    destination: Option<SocketAddr>,
    counts: PacketCounts,
}

impl Direction {
    pub(super) fn new(socket: UdpSocket, conditions: NetworkConditions, seed: u64) -> Self {
        Self {
            socket,
            state: Mutex::new(State {
                link: Link::new(seed),
                conditions,
                destination: None,
                counts: PacketCounts::default(),
            }),
            has_queued: Condvar::new(),
        }
    }

    /// The socket that sends this direction's packets, and so receives those of the other.
    pub(super) const fn socket(&self) -> &UdpSocket {
        &self.socket
    }

    pub(super) fn set_conditions(&self, conditions: NetworkConditions) {
        self.lock().conditions = conditions;
    }

    pub(super) fn set_destination(&self, destination: SocketAddr) {
        self.lock().destination = Some(destination);
    }

    pub(super) fn counts(&self) -> PacketCounts {
        self.lock().counts
    }

    /// Loses, delays or sends a packet. A packet without delay does not wait for another thread.
    pub(super) fn push(&self, packet: &[u8]) {
        let state = &mut *self.lock();
        let is_queued = state.link.push(clock::now(), &state.conditions, (), packet);
        state.counts.add(packet.len());
        state.counts.lost += u64::from(!is_queued);
        self.send_arrived(state);
        if state.link.next_arrival().is_some() {
            self.has_queued.notify_one();
        }
    }

    /// Waits for the next delayed packet, at most for [`POLL`], and sends all that have arrived.
    pub(super) fn deliver(&self) {
        let state = self.lock();
        let wait = state.link.next_arrival().map_or(POLL, |arrival| {
            Duration::from_micros(arrival.since(clock::now()).0).min(POLL)
        });
        let waited = self.has_queued.wait_timeout(state, wait);
        self.send_arrived(&mut waited.unwrap_or_else(PoisonError::into_inner).0);
    }

    fn send_arrived(&self, state: &mut State) {
        while let Some(((), packet)) = state.link.pop(clock::now()) {
            if let Some(destination) = state.destination {
                // A packet that cannot be sent is lost, as on any network.
                let _ = self.socket.send_to(&packet, destination);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
