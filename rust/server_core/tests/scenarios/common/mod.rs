//! One server and scripted clients without a network: every output is delivered at once, in virtual
//! time.

#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(unreachable_pub)]

pub mod client;

pub mod letters;
pub mod messages;
pub mod setups;

use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv4Addr},
};

use bytes::Bytes;
use synced_consensus::RaftConfig;
use synced_protocol::{
    control,
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output},
    live::Datagram,
    message::{ClientMessage, Game, ResumeToken},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    store::{StoreWrite, StoredGroup},
    time::Micros,
};
use synced_server_core::{ClusterConfig, Server, ServerConfig, ServerStats};
use synced_testbed::{GroupImage, initial_group};

pub use client::Client;

/// Local time at the start.
const START: Micros = Micros::from_secs(1);
/// Session time at local time zero.
pub const EPOCH: Micros = Micros::from_secs(1_700_000_000);
pub const HOST_TOKEN: ResumeToken = ResumeToken([7; 24]);

pub fn game() -> Game {
    Game {
        name: "cups".to_owned(),
        version: "1.0".to_owned(),
    }
}

pub fn config() -> ServerConfig {
    ServerConfig {
        epoch_offset: EPOCH,
        host_token: Some(HOST_TOKEN),
        ..ServerConfig::new(game())
    }
}

pub fn raft_config() -> RaftConfig {
    RaftConfig::new(ReplicaId::new(ServerId(1), 0))
}

/// A server and its clients.
pub struct TestSession {
    pub server: Server,
    pub now: Micros,
    /// The server's stored state, if the server has a disk.
    pub stored: GroupImage,
    writes: VecDeque<StoreWrite>,
    clients: BTreeMap<ConnectionId, Client>,
    last: u64,
}

impl TestSession {
    pub fn new() -> Self {
        Self::with(config())
    }

    pub fn with(config: ServerConfig) -> Self {
        let server = Server::new(config, [1; 32]).unwrap();
        Self::on(server, initial_group(1))
    }

    /// Starts a cluster of one server, whose disk completes writes only in [`Self::commit`].
    pub fn with_slow_disk(config: ServerConfig, raft: RaftConfig) -> Self {
        let mut session = Self::restarted(config, raft, initial_group(1));
        session.commit(2);
        assert!(session.server.leads(session.now));
        session
    }

    /// Starts a clustered server from its stored state.
    pub fn restarted(config: ServerConfig, raft: RaftConfig, stored: StoredGroup) -> Self {
        let (cluster, groups) = (ClusterConfig::new("test", raft), vec![stored.clone()]);
        let server = Server::clustered(config, cluster, groups, [2; 32], START).unwrap();
        let mut session = Self::on(server, stored);
        session.deliver();
        session
    }

    pub fn on(server: Server, stored: StoredGroup) -> Self {
        Self {
            server,
            now: START,
            stored: GroupImage::new(stored),
            writes: VecDeque::new(),
            clients: BTreeMap::new(),
            last: 0,
        }
    }

    /// Opens a connection without sending anything. It comes from localhost, so the per-IP limits
    /// do not apply.
    pub fn connect(&mut self) -> ConnectionId {
        self.connect_from(Ipv4Addr::LOCALHOST)
    }

    pub fn connect_from(&mut self, address: impl Into<IpAddr>) -> ConnectionId {
        self.last += 1;
        let connection = ConnectionId(self.last);
        self.clients.insert(connection, Client::new(self.last));
        let remote = (address.into(), 4433).into();
        self.handle(Event::Connected { connection, remote });
        connection
    }

    /// Joins a player.
    pub fn join(&mut self, name: &str) -> ConnectionId {
        self.join_from(Ipv4Addr::LOCALHOST, name)
    }

    /// Joins a player from the given address.
    pub fn join_from(&mut self, address: impl Into<IpAddr>, name: &str) -> ConnectionId {
        let id = self.connect_from(address);
        let hello = self.client(id).hello(name);
        self.send_first(id, &ClientMessage::Hello(hello));
        id
    }

    /// Resumes the player of a lost connection on a new connection.
    pub fn reconnect(&mut self, before: ConnectionId) -> ConnectionId {
        let old_client = self.client(before).clone();
        let id = self.connect();
        let hello = old_client.resume_hello();
        *self.client_mut(id) = old_client.reconnected();
        self.send_first(id, &ClientMessage::Hello(hello));
        id
    }

    pub fn send_first(&mut self, id: ConnectionId, message: &ClientMessage) {
        let frame = control::encode_first(message).unwrap();
        self.send_frame(id, frame);
    }

    pub fn send(&mut self, id: ConnectionId, message: &ClientMessage) {
        let frame = control::encode(message).unwrap();
        self.send_frame(id, frame);
    }

    pub fn send_frame(&mut self, connection: ConnectionId, bytes: impl Into<Bytes>) {
        let bytes = bytes.into();
        self.handle(Event::Frame { connection, bytes });
    }

    pub fn send_datagram(&mut self, connection: ConnectionId, bytes: impl Into<Bytes>) {
        let bytes = bytes.into();
        self.handle(Event::Datagram { connection, bytes });
    }

    /// Lets the connection time out.
    pub fn disconnect(&mut self, connection: ConnectionId) {
        let reason = CloseReason::ByPeer(CloseCode::Done);
        self.handle(Event::Closed { connection, reason });
    }

    /// Advances time, and wakes the server at its deadlines.
    pub fn advance(&mut self, span: Micros) {
        let end = self.now + span;
        while let Some(deadline) = self.server.poll_deadline().filter(|at| *at <= end) {
            self.now = self.now.max(deadline);
            self.handle(Event::Woken);
        }
        self.now = end;
    }

    pub fn handle(&mut self, event: Event) {
        self.server.handle(self.now, event);
        self.deliver();
    }

    /// Completes up to `writes` pending disk writes of the room, and those of the directory before
    /// them. Proposals that arrived in the meantime are written as one batch.
    pub fn commit(&mut self, mut writes: u64) {
        let is_for_room = |write: &StoreWrite| write.group == GroupId::DEFAULT_ROOM;
        while let Some(write) = self
            .writes
            .pop_front_if(|write| writes > 0 || !is_for_room(write))
        {
            let stored = PeerEvent::Stored { write: write.id };
            if is_for_room(&write) {
                writes -= 1;
                self.stored.apply(&write).unwrap();
            }
            self.server.handle_peer(self.now, stored);
            self.deliver();
        }
    }

    /// Delivers all outputs of the server, and queues its writes.
    pub fn deliver(&mut self) {
        while let Some(output) = self.server.poll_peer_output() {
            if let PeerOutput::Store(write) = output {
                self.writes.push_back(write);
            }
        }
        while let Some(output) = self.server.poll_output() {
            match output {
                Output::Connect { .. } => panic!("a server never connects"),
                Output::Frame { connection, bytes } => {
                    self.client_mut(connection).on_frame(&bytes);
                }
                Output::Datagram { connection, bytes } => match Datagram::decode(&bytes) {
                    Ok(Datagram::Ack(ack)) => self.client_mut(connection).acks.push(ack),
                    _ => self.client_mut(connection).datagrams.push(bytes),
                },
                Output::Close { connection, code } => {
                    self.client_mut(connection).closed = Some(code);
                    let reason = CloseReason::ByUs(code);
                    self.server
                        .handle(self.now, Event::Closed { connection, reason });
                }
            }
        }
    }

    pub fn client(&self, id: ConnectionId) -> &Client {
        &self.clients[&id]
    }

    pub fn client_mut(&mut self, id: ConnectionId) -> &mut Client {
        self.clients.get_mut(&id).unwrap()
    }

    pub fn closed(&self, id: ConnectionId) -> Option<CloseCode> {
        self.client(id).closed
    }

    pub fn session_time(&self) -> Micros {
        self.now + EPOCH
    }

    pub fn stats(&self) -> ServerStats {
        self.server.stats()
    }

    /// Asserts that these clients are connected and have the server's world.
    pub fn assert_same_world(&self, ids: &[ConnectionId]) {
        for id in ids {
            let client = self.client(*id);
            assert_eq!(client.world().digest(), self.server.world().digest());
            assert_eq!(client.closed, None);
        }
    }

    pub fn log_index(&self) -> LogIndex {
        self.server.world().log_index()
    }
}
