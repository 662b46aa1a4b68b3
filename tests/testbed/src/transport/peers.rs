//! The connections between servers, which the transport reopens until they are no longer wanted.

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    link::{CloseCode, ConnectionId},
    peer::{PeerAddress, PeerEvent},
    time::Micros,
};

use super::{
    Transport,
    event::{ConnectionLane, Delivery, End, Input, NetworkEvent},
    network::EndState,
};
use crate::{
    host::{HostId, Path},
    scheduler::Scheduler,
};

/// The time until the first attempt to connect to a new peer.
const FIRST_DIAL: Micros = Micros(200);
/// The interval between the first [`FAST_REDIALS`] attempts to connect to a peer.
const REDIAL_FAST: Micros = Micros::from_millis(5);
const FAST_REDIALS: u32 = 1_000;
const REDIAL_SLOW: Micros = Micros::from_millis(50);

impl Transport {
    /// Returns whether two servers have an established connection over a clear path.
    #[must_use]
    pub fn are_connected(&self, now: Micros, one: HostId, other: HostId) -> bool {
        let states = |end: &End| [*end, end.other()].map(|end| self.network.state(end));
        let end = self.endpoints[one.index()].peers.get(&other);
        end.map(states) == Some([EndState::Up; 2]) && self.network.is_clear(now, (one, other))
    }

    /// Sends bytes to a peer. They are lost if the servers are not connected.
    pub fn send_to_peer<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        (from, to): Path,
        lane: ConnectionLane,
        bytes: Bytes,
    ) {
        if let Some(&end) = self.endpoint(from).peers.get(&to) {
            self.network.send(scheduler, end, lane, bytes);
        }
    }

    /// Connects a server to these peers, and closes its connections to all other peers.
    pub fn set_peers<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        host: HostId,
        peers: &[PeerAddress],
    ) {
        let peers: Vec<_> = peers.iter().map(|peer| HostId::from(peer.server)).collect();
        let endpoint = &mut self.endpoints[host.index()];
        endpoint.requested_peers.clone_from(&peers);
        let removed = endpoint
            .peers
            .extract_if(.., |peer, _| !peers.contains(peer));
        for (_, end) in removed {
            self.network.close(scheduler, end, CloseCode::Done);
        }
        for peer in peers {
            self.schedule_dial(scheduler, (host, peer), FIRST_DIAL);
        }
    }

    /// Opens a connection to a peer if both servers want it and reach each other, or retries later.
    pub(super) fn dial<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        path @ (from, to): Path,
        attempts: u32,
        answers: impl Fn(Path) -> bool,
    ) {
        if !self.endpoint(from).dialing.contains(&to) || !self.lacks_connection(path) {
            self.endpoint(from).dialing.remove(&to);
        } else if self.endpoint(to).requested_peers.contains(&from)
            && answers((from, to))
            && answers((to, from))
            && self.network.is_open(path)
        {
            let owners = [from, to].map(|host| self.owner(host, ConnectionId(0)));
            let end = self.network.open(scheduler, owners);
            self.endpoint(from).dialing.remove(&to);
            self.endpoint(from).peers.insert(to, end);
        } else {
            let wait = if attempts < FAST_REDIALS {
                REDIAL_FAST
            } else {
                REDIAL_SLOW
            };
            scheduler.after(wait, NetworkEvent::Dial(path, attempts + 1));
        }
    }

    /// Makes a new connection replace the previous one, which is closed without an event here.
    pub(super) fn peer_up<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
    ) -> PeerEvent {
        let (host, remote) = (self.network.owner(end).host, self.network.remote(end));
        let previous = self.endpoint(host).peers.insert(remote, end);
        if let Some(previous) = previous.filter(|previous| *previous != end) {
            self.network
                .close(scheduler, previous, CloseCode::Superseded);
        }
        let server = ServerId(remote.0);
        PeerEvent::Up { server }
    }

    /// Forgets a closed connection and dials again, unless a newer connection has replaced it.
    pub(super) fn peer_down<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        end: End,
    ) -> Delivery {
        let (host, remote) = (self.network.owner(end).host, self.network.remote(end));
        if self.endpoint(host).peers.get(&remote) != Some(&end) {
            return None;
        }
        self.endpoint(host).peers.remove(&remote);
        self.schedule_dial(scheduler, (host, remote), Micros::ZERO);
        let server = ServerId(remote.0);
        Some((host, Input::Peer(PeerEvent::Down { server })))
    }

    /// Schedules a connection attempt. Of two servers, the one with the lower id connects.
    fn schedule_dial<E: From<NetworkEvent>>(
        &mut self,
        scheduler: &mut Scheduler<E>,
        path @ (from, to): Path,
        wait: Micros,
    ) {
        if from < to && self.lacks_connection(path) && self.endpoint(from).dialing.insert(to) {
            scheduler.after(wait, NetworkEvent::Dial(path, 0));
        }
    }

    fn lacks_connection(&self, (from, to): Path) -> bool {
        let own = &self.endpoints[from.index()];
        own.requested_peers.contains(&to) && !own.peers.contains_key(&to)
    }
}
