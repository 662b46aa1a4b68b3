//! State of each peer (connection, incarnation, protocol versions) and the messages queued for it.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::{ReplicaId, ServerId},
    peer::PeerAddress,
    store::{Members, StoreWrite},
    time::Micros,
};

use crate::{
    codec::{Header, Heartbeat, Message, PeerHello, PeerVersions},
    members,
    outbox::{FrameBatch, HeartbeatDatagram, SendQueue},
    output::{PeerLane, RaftOutput},
};

/// The state of every peer that has ever made contact, and the outputs for the driver.
#[derive(Debug)]
pub(crate) struct PeerTable {
    own: ReplicaId,
    versions: PeerVersions,
    peers: BTreeMap<ServerId, PeerState>,
    /// The members of the cluster, as far as this server knows them.
    roster: Members,
    /// These messages are sent before the writes, because they do not depend on them.
    sends: SendQueue,
    /// They overtake large frames, so that heartbeats never wait for other messages.
    datagrams: SendQueue,
    /// The last ping or pong; kept to reuse the allocation.
    ping: Vec<u8>,
    writes: VecDeque<StoreWrite>,
    /// Whether the store has failed, so that writes are dropped.
    has_store_failed: bool,
    /// Whether any messages are waiting to be packed into frames or datagrams.
    has_unpacked: bool,
}

/// State of one peer.
#[derive(Debug)]
struct PeerState {
    is_connected: bool,
    /// The incarnation at the other end of the current connection.
    incarnation: Option<u32>,
    is_joining: bool,
    /// The protocol versions that the peer supports, once its hello has arrived.
    versions: Option<PeerVersions>,
    /// Whether a packet is about to leave for the peer, so that `frame` costs no further one.
    is_frame_due: bool,
    frame: FrameBatch,
    bulk: FrameBatch,
    heartbeats: HeartbeatDatagram,
    heartbeat_responses: HeartbeatDatagram,
}

/// Whether a hello begins an exchange or answers the peer's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Greeting {
    Opening,
    Reply,
}

impl PeerState {
    const fn new() -> Self {
        Self {
            is_connected: false,
            incarnation: None,
            is_joining: false,
            versions: None,
            is_frame_due: false,
            frame: FrameBatch::new(PeerLane::Frame),
            bulk: FrameBatch::new(PeerLane::Bulk),
            heartbeats: HeartbeatDatagram::of_heartbeats(),
            heartbeat_responses: HeartbeatDatagram::of_responses(),
        }
    }
}

impl PeerTable {
    pub(crate) fn new(own: ReplicaId, versions: PeerVersions) -> Self {
        Self {
            own,
            versions,
            peers: BTreeMap::new(),
            roster: Members::default(),
            datagrams: SendQueue::default(),
            ping: Vec::new(),
            sends: SendQueue::default(),
            writes: VecDeque::new(),
            has_store_failed: false,
            has_unpacked: false,
        }
    }

    pub(crate) fn is_connected(&self, server: ServerId) -> bool {
        self.peers
            .get(&server)
            .is_some_and(|peer| peer.is_connected)
    }

    /// Whether this replica's hello has arrived on its server's current connection.
    pub(crate) fn has_greeted(&self, replica: ReplicaId) -> bool {
        self.peers.get(&replica.server()).is_some_and(|peer| {
            peer.is_connected
                && peer.versions.is_some()
                && peer.incarnation == Some(replica.incarnation())
        })
    }

    /// Records the members of the cluster, and tells the peers if this replica has joined or left.
    pub(crate) fn set_roster(&mut self, roster: &Members) {
        let was_joining = self.is_joining();
        self.roster.clone_from(roster);
        if was_joining != self.is_joining() {
            self.repeat_hellos(true);
        }
    }

    /// Whether this replica has no vote, and is not the only member on its server either.
    fn is_joining(&self) -> bool {
        let here = members::all(&self.roster).filter(|member| member.server() == self.own.server());
        !self.roster.voters.contains(&self.own)
            && !self.roster.outgoing.contains(&self.own)
            && here.ne([self.own])
    }

    /// Returns the replica that a connected server runs, unless that replica was replaced. An old
    /// disk takes itself for a member, while the cluster has another replica in its place. Its log
    /// may be from before a recovery, so no group may take it back.
    pub(crate) fn replica(&self, server: ServerId) -> Option<ReplicaId> {
        if server == self.own.server() {
            return Some(self.own);
        }
        let peer = self.peers.get(&server)?;
        let replica = ReplicaId::new(server, peer.incarnation?);
        let is_current = peer.is_joining
            || members::contains(&self.roster, replica)
            || self.roster.latest_of(server).is_none();
        is_current.then_some(replica)
    }

    /// The protocol versions that a server supports.
    pub(crate) fn versions(&self, server: ServerId) -> Option<PeerVersions> {
        self.peers.get(&server)?.versions
    }

    pub(crate) fn connected(&mut self, server: ServerId) {
        self.reset(server).is_connected = true;
        self.send_hello(server, Greeting::Opening);
    }

    pub(crate) fn disconnected(&mut self, server: ServerId) {
        self.reset(server);
    }

    fn reset(&mut self, server: ServerId) -> &mut PeerState {
        let peer = self.entry(server);
        *peer = PeerState::new();
        peer
    }

    fn entry(&mut self, server: ServerId) -> &mut PeerState {
        self.peers.entry(server).or_insert_with(PeerState::new)
    }

    /// Resends the hello to peers that have not sent their own hello, or to all peers.
    pub(crate) fn repeat_hellos(&mut self, to_all: bool) {
        let needs_hello =
            |peer: &PeerState| peer.is_connected && (to_all || peer.versions.is_none());
        let servers: Vec<ServerId> = self
            .peers
            .iter()
            .filter(|(_, peer)| needs_hello(peer))
            .map(|(server, _)| *server)
            .collect();
        for server in servers {
            self.send_hello(server, Greeting::Opening);
        }
    }

    fn send_hello(&mut self, server: ServerId, greeting: Greeting) {
        let hello = PeerHello {
            versions: self.versions,
            from: self.own.incarnation(),
            wants_reply: greeting == Greeting::Opening,
            is_joining: self.is_joining(),
        };
        self.sends.send(server, PeerLane::Frame, &hello.encode());
    }

    pub(crate) fn receive_hello(&mut self, from: ServerId, hello: PeerHello) {
        let peer = self.entry(from);
        peer.incarnation = Some(hello.from);
        peer.is_joining = hello.is_joining;
        peer.versions = Some(hello.versions);
        if hello.wants_reply {
            self.send_hello(from, Greeting::Reply);
        }
    }

    /// Records the incarnation of a server, whose datagrams can overtake its hello. Returns `false`
    /// if the connection belongs to another one.
    pub(crate) fn observe_incarnation(&mut self, server: ServerId, incarnation: u32) -> bool {
        *self.entry(server).incarnation.get_or_insert(incarnation) == incarnation
    }

    /// Sends a message to a replica if its server is connected and runs no other incarnation.
    pub(crate) fn send(&mut self, to: ReplicaId, lane: PeerLane, message: &Message) {
        if let Some(peer) = self.queue(to, lane, message) {
            peer.is_frame_due = true;
            self.has_unpacked = true;
        }
    }

    /// Like [`send`](Self::send), but the frame waits for the next message to that server.
    pub(crate) fn send_later(&mut self, to: ReplicaId, message: &Message) {
        self.queue(to, PeerLane::Frame, message);
    }

    fn flush_frame(&mut self, to: ServerId) {
        if let Some(peer) = self.peers.get_mut(&to) {
            (peer.is_frame_due, self.has_unpacked) = (true, true);
        }
    }

    /// Returns the receiver's state, or `None` if the receiver is unreachable.
    fn queue(
        &mut self,
        to: ReplicaId,
        lane: PeerLane,
        message: &Message,
    ) -> Option<&mut PeerState> {
        let peer = self.peers.get_mut(&to.server())?;
        let header = peer.header(self.own, self.versions, to)?;
        let frame = if lane == PeerLane::Bulk {
            &mut peer.bulk
        } else {
            &mut peer.frame
        };
        frame.add(to.server(), header, message, &mut self.sends);
        Some(peer)
    }

    /// Sends a ping or a pong to a server, if it is connected.
    pub(crate) fn send_datagram(&mut self, to: ServerId, message: &Message) {
        self.send_datagram_with(to, Some(message));
    }

    /// Sends a datagram without messages, which a running server ignores.
    pub(crate) fn send_probe(&mut self, to: ServerId) {
        self.send_datagram_with(to, None);
    }

    fn send_datagram_with(&mut self, to: ServerId, message: Option<&Message>) {
        let header = self.peers.get(&to).and_then(|peer| {
            peer.header(
                self.own,
                self.versions,
                ReplicaId::new(to, peer.incarnation?),
            )
        });
        if let Some(header) = header {
            self.ping.clear();
            header.put(&mut self.ping);
            if let Some(message) = message {
                message.put(&mut self.ping);
            }
            self.datagrams.send(to, PeerLane::Datagram, &self.ping);
            self.flush_frame(to);
        }
    }

    /// Sends a heartbeat with the current time and the length of this server's ticks.
    pub(crate) fn send_heartbeat(
        &mut self,
        to: ReplicaId,
        now: Micros,
        tick: Micros,
        heartbeat: Heartbeat,
    ) {
        self.queue_heartbeat(to, |peer| &mut peer.heartbeats, now, tick, heartbeat);
    }

    /// Responds to a heartbeat that the leader sent at `sent_at` on its own clock. This server
    /// promises not to vote for another candidate for `stickiness`.
    pub(crate) fn send_heartbeat_response(
        &mut self,
        to: ReplicaId,
        sent_at: Micros,
        stickiness: Micros,
        heartbeat: Heartbeat,
    ) {
        self.queue_heartbeat(
            to,
            |peer| &mut peer.heartbeat_responses,
            sent_at,
            stickiness,
            heartbeat,
        );
    }

    fn queue_heartbeat(
        &mut self,
        to: ReplicaId,
        which: fn(&mut PeerState) -> &mut HeartbeatDatagram,
        sent_at: Micros,
        span: Micros,
        heartbeat: Heartbeat,
    ) {
        let (own, versions) = (self.own, self.versions);
        let Some(peer) = self.peers.get_mut(&to.server()) else {
            return;
        };
        let Some(header) = peer.header(own, versions, to) else {
            return;
        };
        which(peer).add(
            to.server(),
            header,
            sent_at,
            span,
            heartbeat,
            &mut self.datagrams,
        );
        self.flush_frame(to.server());
    }

    pub(crate) fn connect(&mut self, peers: Vec<PeerAddress>) {
        self.sends.push(RaftOutput::Connect { peers });
    }

    pub(crate) fn write(&mut self, write: StoreWrite) {
        if !self.has_store_failed {
            self.writes.push_back(write);
        }
    }

    pub(crate) fn forget_writes(&mut self) {
        self.writes.clear();
        self.has_store_failed = true;
    }

    /// The next output: leading small frames, then datagrams, then other frames, then writes.
    /// Messages that depend on a write are not queued before it is stored.
    pub(crate) fn poll(&mut self) -> Option<RaftOutput> {
        if std::mem::take(&mut self.has_unpacked) {
            self.pack();
        }
        // A small frame precedes the datagrams, because QUIC then puts both into one packet.
        self.sends
            .pop_small()
            .or_else(|| self.datagrams.pop())
            .or_else(|| self.sends.pop())
            .or_else(|| self.writes.pop_front().map(RaftOutput::Store))
    }

    fn pack(&mut self) {
        for (server, peer) in &mut self.peers {
            if !std::mem::take(&mut peer.is_frame_due) {
                continue;
            }
            for datagram in [&mut peer.heartbeats, &mut peer.heartbeat_responses] {
                datagram.pack(*server, &mut self.datagrams);
            }
            for frame in [&mut peer.frame, &mut peer.bulk] {
                frame.pack(*server, &mut self.sends);
            }
        }
    }
}

impl PeerState {
    /// Returns the header for messages to a replica, or `None` if the replica is unreachable.
    fn header(&self, own: ReplicaId, ours: PeerVersions, to: ReplicaId) -> Option<Header> {
        let is_addressed = self
            .incarnation
            .is_none_or(|incarnation| incarnation == to.incarnation());
        let version = self
            .versions
            .map_or(Some(ours.min), |theirs| ours.common(theirs))?;
        let header = Header {
            version,
            from: own.incarnation(),
            to: to.incarnation(),
        };
        (self.is_connected && is_addressed).then_some(header)
    }
}
