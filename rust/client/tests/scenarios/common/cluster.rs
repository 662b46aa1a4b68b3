//! Simulates a cluster in which the test decides the outcome and timing of each election.
//!
//! All servers share one standalone [`Server`], to which the leader forwards its players' messages.
//! Each leader therefore knows everything that its predecessors confirmed.

use std::{
    cell::{Ref, RefCell},
    collections::{BTreeMap, VecDeque},
    net::Ipv4Addr,
    ops::{Deref, DerefMut},
    rc::Rc,
};

use synced_client::{Session, SessionConfig, command::SessionCommand};
use synced_protocol::{
    control::{FirstFrame, decode, decode_first, encode, encode_first},
    id::{ClientSeq, LogIndex, PlayerId, ServerId, Term},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output},
    message::{ClientMessage, JoinKey, Leader, ServerEntry, ServerMessage},
    mutation::Transaction,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};
use synced_server_core::{Server, ServerConfig};
use synced_testbed::{EventLoop, NetworkConditions, Timeouts, address};
use synced_world::World;

use super::{
    connected,
    mirror::Mirror,
    ms,
    network::{EPOCH_OFFSET, server_config},
};

/// The one-way delay between any two processes.
pub const LATENCY: Micros = Micros::from_millis(2);
/// The time until a silent connection or a connection attempt times out.
pub const IDLE_TIMEOUT: Micros = Micros::from_millis(1_000);

pub const fn server_id(index: usize) -> ServerId {
    ServerId(index as u16 + 1)
}

/// Returns a time that is slightly longer than it takes to notice a killed server.
pub fn after_idle_timeout() -> Micros {
    IDLE_TIMEOUT + ms(500)
}

/// Servers are identified by their index here, starting at 0.
pub struct SimulatedCluster {
    event_loop: EventLoop<Frontend, Player>,
    core: Rc<RefCell<Core>>,
}

impl Deref for SimulatedCluster {
    type Target = EventLoop<Frontend, Player>;

    fn deref(&self) -> &Self::Target {
        &self.event_loop
    }
}

impl DerefMut for SimulatedCluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.event_loop
    }
}

impl SimulatedCluster {
    /// Starts `count` servers. The first one is the leader of term 1.
    pub fn new(count: usize) -> Self {
        // A real leader restarts the grace period when it is elected, but the shared core does not.
        let config = ServerConfig {
            resume_grace: Micros::from_secs(60),
            ..server_config()
        };
        let core = Core {
            server: Server::new(config, [1; 32]).unwrap(),
            count,
            term: Term(1),
            leader: Some(server_id(0)),
            last_connection: 0,
        };
        let conditions = NetworkConditions {
            delay: LATENCY,
            ..NetworkConditions::CALM
        };
        let timeouts = Timeouts {
            idle: IDLE_TIMEOUT,
            connect: IDLE_TIMEOUT,
        };
        let mut cluster = Self {
            event_loop: EventLoop::new(0, conditions, timeouts),
            core: Rc::new(RefCell::new(core)),
        };
        for index in 0..count {
            cluster.add_server(Vec::new());
            cluster.start(index);
            cluster.act(server_id(index), |server, _| {
                server.leader = Some(server_id(0))
            });
        }
        cluster
    }

    pub fn join(&mut self, config: SessionConfig) -> usize {
        let index = self.clients().len();
        let player = Player {
            session: Session::new(config, JoinKey([index as u8; 16]), index as u64 + 7),
            game: Mirror::default(),
            attempts: 0,
            connections_max: 0,
            connections: Vec::new(),
            log_index: LogIndex::ZERO,
            last_seq: ClientSeq(0),
        };
        self.add_client(player, Ipv4Addr::LOCALHOST, Micros::ZERO)
    }

    pub fn me(&self, player: usize) -> PlayerId {
        self.client(player).game.player()
    }

    pub fn server_world(&self) -> Ref<'_, World> {
        Ref::map(self.core.borrow(), |core| core.server.world())
    }

    pub fn session_time(&self) -> Micros {
        self.now() + EPOCH_OFFSET
    }

    pub fn propose(&mut self, player: usize, transaction: impl Into<Transaction>) -> ClientSeq {
        let (seq, transaction) = (
            self.client(player).last_seq.next(),
            Box::new(transaction.into()),
        );
        self.client_mut(player).last_seq = seq;
        self.command(player, SessionCommand::Propose { seq, transaction });
        seq
    }

    pub fn command(&mut self, player: usize, command: SessionCommand) {
        self.act_as_client(player, |player, now| {
            player.session.command(now, command);
            player.handle(now, Event::Woken);
        });
    }

    /// Kills a server. Its connections go silent.
    pub fn kill(&mut self, server: usize) {
        self.act(server_id(server), Frontend::step_down);
        self.event_loop.kill(server_id(server));
    }

    pub fn start(&mut self, server: usize) {
        let (id, term) = (server_id(server), self.core.borrow().term);
        self.event_loop.start_with(id, |_, _| Frontend {
            id,
            term,
            leader: None,
            announcements: Vec::new(),
            connections: BTreeMap::new(),
            outputs: VecDeque::new(),
            core: self.core.clone(),
        });
    }

    /// Elects a running server. The other servers learn of the election after [`LATENCY`].
    pub fn elect(&mut self, server: usize) {
        self.elect_to_serve(server, Micros::ZERO);
    }

    /// Like [`elect`](Self::elect), but the new leader is ready to serve only `after` a delay.
    pub fn elect_to_serve(&mut self, server: usize, after: Micros) {
        let (leader, term) = (server_id(server), Term(self.core.borrow().term.0 + 1));
        self.core.borrow_mut().term = term;
        for id in self.alive() {
            self.act(id, |server, now| {
                server.step_down(now);
                if id == leader {
                    server.announcements.push((now, term, None));
                }
                let delay = if id == leader { after } else { LATENCY };
                server.announcements.push((now + delay, term, Some(leader)));
                server.handle(now, Event::Woken);
            });
        }
    }

    /// Returns the leader of the latest term, if it is ready.
    pub fn true_leader(&self) -> Option<usize> {
        self.core.borrow().leader.map(|id| usize::from(id.0) - 1)
    }

    pub fn is_alive(&self, server: usize) -> bool {
        self.event_loop.is_alive(server_id(server))
    }

    /// Returns the servers to which a player is connected or connecting.
    pub fn connected_servers(&self, player: usize) -> Vec<usize> {
        let ids = self.event_loop.connected_servers(player).into_iter();
        ids.map(|id| usize::from(id.0) - 1).collect()
    }

    /// Runs until `is_done` returns true or the time is `end`. Returns whether it was done.
    pub fn run_until(&mut self, end: Micros, is_done: impl Fn(&Self) -> bool) -> bool {
        while !is_done(self) && self.step(end) {}
        is_done(self)
    }
}

pub struct Player {
    pub session: Session,
    pub game: Mirror,
    /// The number of connection attempts.
    pub attempts: usize,
    /// The maximum number of simultaneous connections and attempts.
    pub connections_max: usize,
    connections: Vec<ConnectionId>,
    log_index: LogIndex,
    last_seq: ClientSeq,
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if let Event::Closed { connection, reason } = &event {
            assert_ne!(*reason, CloseReason::ByPeer(CloseCode::Malformed));
            self.connections.retain(|open| open != connection);
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            self.game.apply(event);
        }
        let log_index = self
            .session
            .world()
            .map_or(LogIndex::ZERO, World::log_index);
        assert!(log_index >= self.log_index, "the log index went backwards");
        self.log_index = log_index;
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.session.poll_output()?;
        match &output {
            Output::Connect { connection, .. } => {
                self.attempts += 1;
                self.connections.push(*connection);
            }
            Output::Close { connection, .. } => self.connections.retain(|open| open != connection),
            _ => {}
        }
        self.connections_max = self.connections_max.max(self.connections.len());
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.session.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

struct Core {
    server: Server,
    count: usize,
    /// The latest term. `leader` is set once the term's leader is ready.
    term: Term,
    leader: Option<ServerId>,
    last_connection: u64,
}

/// A server that announces the leader, and forwards messages to the core while it is the leader.
pub struct Frontend {
    id: ServerId,
    /// The term and leader that this server knows.
    term: Term,
    leader: Option<ServerId>,
    /// Pending announcements: the time at which this server learns of a term, the term, and its
    /// leader.
    announcements: Vec<(Micros, Term, Option<ServerId>)>,
    /// Connections that have sent their first frame.
    connections: BTreeMap<ConnectionId, Connection>,
    outputs: VecDeque<Output>,
    core: Rc<RefCell<Core>>,
}

#[derive(Default)]
struct Connection {
    /// The connection to the core, while the player is joined.
    at_core: Option<ConnectionId>,
    has_sent: bool,
}

impl Frontend {
    fn leads(&self) -> bool {
        self.core.borrow().leader == Some(self.id)
    }

    fn step_down(&mut self, now: Micros) {
        for connection in self.connection_ids() {
            self.leave_core(now, connection);
        }
        self.core
            .borrow_mut()
            .leader
            .take_if(|leader| *leader == self.id);
    }

    fn connection_ids(&self) -> Vec<ConnectionId> {
        self.connections.keys().copied().collect()
    }

    fn learn(&mut self, term: Term, leader: Option<ServerId>) {
        (self.term, self.leader) = (term, leader);
        if leader == Some(self.id) && term == self.core.borrow().term {
            self.core.borrow_mut().leader = leader;
        }
        for connection in self.connection_ids() {
            self.send(connection, &ServerMessage::Leader(self.leader_message()));
        }
    }

    fn receive(&mut self, now: Micros, connection: ConnectionId, bytes: &[u8]) {
        let message = match decode_first(bytes) {
            _ if self.connections.contains_key(&connection) => decode(bytes).unwrap(),
            Ok(FirstFrame::SameVersion(message)) => message,
            other => panic!("{other:?}"),
        };
        self.connections.entry(connection).or_default();
        let bytes = match message {
            ClientMessage::Hello(_) if self.leads() => {
                // A second hello is welcomed again.
                self.leave_core(now, connection);
                let core = &mut *self.core.borrow_mut();
                core.last_connection += 1;
                let at_core = ConnectionId(core.last_connection);
                self.connections.get_mut(&connection).unwrap().at_core = Some(at_core);
                core.server.handle(now, connected(at_core));
                encode_first(&message).unwrap()
            }
            ClientMessage::Hello(_) | ClientMessage::Watch { .. } => {
                return self.send(connection, &ServerMessage::Leader(self.leader_message()));
            }
            _ => encode(&message).unwrap(),
        };
        self.forward(now, connection, |connection| Event::Frame {
            connection,
            bytes,
        });
    }

    /// Forwards an event to the core. Drops the event if the player is not joined, as a leader
    /// would that does not know it was deposed.
    fn forward(
        &self,
        now: Micros,
        connection: ConnectionId,
        event: impl FnOnce(ConnectionId) -> Event,
    ) {
        if let Some(at_core) = self
            .connections
            .get(&connection)
            .and_then(|connection| connection.at_core)
        {
            self.core.borrow_mut().server.handle(now, event(at_core));
        }
    }

    fn leave_core(&mut self, now: Micros, connection: ConnectionId) {
        let reason = CloseReason::TimedOut;
        self.forward(now, connection, |connection| Event::Closed {
            connection,
            reason,
        });
        self.connections
            .entry(connection)
            .and_modify(|connection| connection.at_core = None);
    }

    fn leader_message(&self) -> Leader {
        let ids = (0..self.core.borrow().count).map(server_id);
        let mut servers: Vec<_> = ids
            .map(|server| ServerEntry {
                server,
                address: address(server).players,
                is_up: true,
            })
            .collect();
        servers.sort_by_key(|entry| Some(entry.server) == self.leader);
        Leader {
            from: self.id,
            term: self.term,
            leader: self
                .leader
                .filter(|leader| *leader != self.id || self.leads()),
            serves: self.leads(),
            go_to: None,
            servers,
            room: None,
        }
    }

    fn send(&mut self, connection: ConnectionId, message: &ServerMessage) {
        let has_sent = std::mem::replace(
            &mut self.connections.get_mut(&connection).unwrap().has_sent,
            true,
        );
        let bytes = if has_sent {
            encode(message)
        } else {
            encode_first(message)
        }
        .unwrap();
        self.outputs.push_back(Output::Frame { connection, bytes });
    }

    fn relay(&mut self, mut output: Output) {
        let (Output::Frame { connection, .. }
        | Output::Datagram { connection, .. }
        | Output::Close { connection, .. }
        | Output::Connect { connection, .. }) = &mut output;
        let mut connections = self.connections.iter();
        let Some((&own, _)) = connections.find(|(_, own)| own.at_core == Some(*connection)) else {
            return;
        };
        *connection = own;
        let Output::Frame { bytes, .. } = output else {
            return self.outputs.push_back(output);
        };
        let message = match decode_first(&bytes) {
            Ok(FirstFrame::SameVersion(ServerMessage::Welcome(mut welcome))) => {
                welcome.leader = self.leader_message();
                ServerMessage::Welcome(welcome)
            }
            _ => decode(&bytes).unwrap(),
        };
        self.send(own, &message);
    }
}

impl Logic for Frontend {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Connected { .. } | Event::Measured(_) => {}
            Event::Frame { connection, bytes } => self.receive(now, connection, &bytes),
            Event::Datagram { connection, bytes } => self.forward(now, connection, |connection| {
                Event::Datagram { connection, bytes }
            }),
            Event::Closed { connection, .. } => {
                self.leave_core(now, connection);
                self.connections.remove(&connection);
            }
            Event::Woken => {
                let due: Vec<_> = self
                    .announcements
                    .extract_if(.., |(at, ..)| *at <= now)
                    .collect();
                for (_, term, leader) in due {
                    if term >= self.term {
                        self.learn(term, leader);
                    }
                }
                self.core.borrow_mut().server.handle(now, Event::Woken);
            }
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        while self.leads() {
            let Some(output) = self.core.borrow_mut().server.poll_output() else {
                break;
            };
            self.relay(output);
        }
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let core = self
            .core
            .borrow()
            .server
            .poll_deadline()
            .filter(|_| self.leads());
        self.announcements
            .iter()
            .map(|(at, ..)| *at)
            .chain(core)
            .min()
    }

    fn is_finished(&self) -> bool {
        false
    }
}

impl PeerLogic for Frontend {
    fn handle_peer(&mut self, _: Micros, _: PeerEvent) {}

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        None
    }
}
