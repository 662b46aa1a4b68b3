//! The real client, wrapped so that tests can inspect its received messages and inject outgoing
//! ones.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use synced_client::{
    FormerSession, LateReporter, ReceivedMessage, Session,
    cache::RoomStore,
    command::SessionCommand,
    event::{EndReason, SessionEvent},
};
use synced_protocol::{
    control::{self, FirstFrame},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, ServerId},
    intent::Outcome,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output, Target},
    live::{Datagram, Pong},
    message::{ClientMessage, Leader, LiveEntry, LivePose, ServerMessage, Welcome},
    mutation::{Rejection, Transaction},
    sketch::SketchRequest,
    time::Micros,
    value::Value,
    voice::VoiceDatagram,
};
use synced_testbed::address;
use synced_world::World;

use crate::session_log::SessionLog;

/// Everything that a player has received.
#[derive(Debug, Default)]
pub struct Received {
    pub confirmed: BTreeMap<ClientSeq, LogIndex>,
    pub rejected: BTreeMap<ClientSeq, Rejection>,
    /// When each transaction between rooms was reported as certain to commit.
    pub decided: BTreeMap<ClientSeq, Micros>,
    /// The outcomes of transactions between rooms, with their time of arrival.
    pub outcomes: BTreeMap<ClientSeq, (Micros, Outcome)>,
    /// The number of proposals whose outcome is unknown, because a snapshot replaced their commits.
    pub unknown: usize,
    /// Commits, with their time of arrival.
    pub commits: Vec<(Micros, LogIndex, HlcTimestamp)>,
    /// The live values and poses of snapshots.
    pub live: Vec<LiveEntry>,
    pub poses: Vec<LivePose>,
    /// The number of relayed live datagrams.
    pub relayed: usize,
    /// The live values that the session has passed on.
    pub values: Vec<Value>,
    pub datagram_bytes: u64,
    /// The messages of other players, with their time of arrival.
    pub messages: Vec<(Micros, ReceivedMessage)>,
    /// The frames of speech that servers have sent, before the client filters them.
    pub voices: Vec<VoiceDatagram>,
    /// The samples and playout delays of other players.
    pub streams: Vec<SessionEvent>,
    pub bundles: usize,
    pub welcomes: Vec<Welcome>,
    pub leader_updates: Vec<Leader>,
    /// Pongs, with their time of arrival and their sender.
    pub pongs: Vec<(Micros, ServerId, Pong)>,
    /// The codes with which servers closed connections.
    pub closed: Vec<CloseCode>,
    pub ended: Option<EndReason>,
    /// The messages of announced maintenance, and `None` for each cancellation.
    pub maintenance: Vec<Option<String>>,
    /// All frames and datagrams, one after the other.
    pub traffic: Vec<u8>,
    /// The methods that were called, in order.
    pub calls: Vec<String>,
    /// The nodes that have left the view, in order.
    pub left: Vec<NodeId>,
    pub sketch_requests: Vec<SketchRequest>,
}

pub struct Player {
    pub name: String,
    pub received: Received,
    pub last_seq: ClientSeq,
    /// The server of the first connection. Later ones go wherever the client decides.
    pub entry: Option<ServerId>,
    /// If set, attempts to connect to any other server fail.
    pub only_reaches: Option<ServerId>,
    /// Replaces the cursor when the client resumes.
    pub false_cursor: Option<LogIndex>,
    /// While set, the client is suspended and its events are queued here.
    pub suspended: Option<Vec<Event>>,
    /// The number of live datagrams that the client has sent.
    pub live_sent: usize,
    pub frame_bytes_sent: usize,
    /// Whether two of every three bundles are lost.
    pub drops_bundles: bool,
    /// Whether the client never sees updates, as if it had a bug.
    pub ignores_updates: bool,
    /// Whether the client never sees requests for its sketch.
    pub ignores_sketch_requests: bool,
    /// If set, the events of the session go here instead of into `received`.
    pub log: Option<SessionLog>,
    /// If set, this runs instead of the session.
    pub reporter: Option<LateReporter>,
    session: Session,
    home: Option<(ServerId, ConnectionId)>,
    /// The connection whose frames no longer arrive.
    stalled: Option<ConnectionId>,
    is_in_snapshot: bool,
    /// Connections on which the first frame has arrived.
    answered: BTreeSet<ConnectionId>,
    injected: VecDeque<Output>,
}

impl Player {
    pub fn new(name: String, session: Session, entry: Option<ServerId>) -> Self {
        Self {
            name,
            received: Received::default(),
            last_seq: ClientSeq(0),
            entry,
            only_reaches: None,
            false_cursor: None,
            live_sent: 0,
            frame_bytes_sent: 0,
            drops_bundles: false,
            ignores_updates: false,
            ignores_sketch_requests: false,
            suspended: None,
            log: None,
            reporter: None,
            session,
            home: None,
            stalled: None,
            is_in_snapshot: false,
            answered: BTreeSet::new(),
            injected: VecDeque::new(),
        }
    }

    pub fn id(&self) -> PlayerId {
        self.welcome().player
    }

    pub fn welcome(&self) -> &Welcome {
        self.received.welcomes.last().unwrap()
    }

    pub fn world(&self) -> &World {
        self.session.world().unwrap()
    }

    pub fn former(&self) -> FormerSession {
        self.session.former().unwrap()
    }

    pub fn seen(&self) -> HlcTimestamp {
        self.session.seen()
    }

    /// Returns the server that serves this player.
    pub fn home(&self) -> Option<ServerId> {
        self.home
            .filter(|_| !self.is_in_snapshot)
            .map(|(server, _)| server)
    }

    /// Returns the number of undecided proposals.
    pub fn pending(&self) -> usize {
        let Received {
            confirmed,
            rejected,
            unknown,
            outcomes,
            ..
        } = &self.received;
        self.last_seq.0 as usize - confirmed.len() - rejected.len() - outcomes.len() - unknown
    }

    pub fn cache_in(&mut self, store: Box<dyn RoomStore>) {
        self.session.cache_in(store);
    }

    pub fn offer_world(&mut self, world: World) {
        self.session.offer_world(world);
    }

    pub fn command(&mut self, now: Micros, command: SessionCommand) {
        self.session.command(now, command);
        self.handle(now, Event::Woken);
    }

    pub fn propose(&mut self, now: Micros, transaction: Transaction) -> ClientSeq {
        self.last_seq = self.last_seq.next();
        let (seq, transaction) = (self.last_seq, Box::new(transaction));
        self.command(now, SessionCommand::Propose { seq, transaction });
        seq
    }

    /// Stops the frames from the player's server, as a long queue on a slow link does.
    pub fn stall_frames(&mut self) {
        self.stalled = self.home.map(|(_, connection)| connection);
    }

    /// Sends a message to the player's server, bypassing the client.
    pub fn inject_message(&mut self, message: &ClientMessage) {
        let (connection, bytes) = (self.home.unwrap().1, control::encode(message).unwrap());
        self.injected.push_back(Output::Frame { connection, bytes });
    }

    /// Sends a datagram to the player's server, bypassing the client.
    pub fn inject_datagram(&mut self, bytes: Bytes) {
        let connection = self.home.unwrap().1;
        self.injected
            .push_back(Output::Datagram { connection, bytes });
    }

    fn record_frame(&mut self, connection: ConnectionId, bytes: &[u8]) {
        let message = match self
            .answered
            .insert(connection)
            .then(|| control::decode_first(bytes).unwrap())
        {
            Some(FirstFrame::Compatible(message)) => message,
            _ => control::decode(bytes).unwrap(),
        };
        match message {
            ServerMessage::Rooms(_) => panic!("no list was requested"),
            ServerMessage::Leader(update) => {
                self.forget(connection);
                self.received.leader_updates.push(update);
            }
            ServerMessage::Welcome(welcome) => {
                let known = self
                    .session
                    .world()
                    .map_or(LogIndex::ZERO, World::log_index);
                assert!(
                    welcome.log_index >= known,
                    "{} was sent an older world",
                    self.name
                );
                self.home = Some((welcome.leader.from, connection));
                self.is_in_snapshot = !welcome.resumed;
                self.received.welcomes.push(welcome);
            }
            ServerMessage::Snapshot(part) => {
                self.received.live.extend(part.live);
                self.received.poses.extend(part.poses);
            }
            ServerMessage::Rejected { seq, .. } => assert!(
                !self.received.confirmed.contains_key(&seq),
                "{seq} was confirmed before"
            ),
            ServerMessage::SketchRequest(request) => self.received.sketch_requests.push(request),
            ServerMessage::Patch(_)
            | ServerMessage::Digest { .. }
            | ServerMessage::Maintenance(_)
            | ServerMessage::Reported { .. }
            | ServerMessage::Update(_)
            | ServerMessage::Refused(_)
            | ServerMessage::Decided { .. }
            | ServerMessage::Outcome { .. } => {}
        }
    }

    fn ignores(&self, frame: &[u8]) -> bool {
        match (self.ignores_updates || self.ignores_sketch_requests).then(|| control::decode(frame))
        {
            Some(Ok(ServerMessage::Update(_))) => self.ignores_updates,
            Some(Ok(ServerMessage::SketchRequest(_))) => self.ignores_sketch_requests,
            _ => false,
        }
    }

    fn record_event(&mut self, now: Micros, event: SessionEvent) {
        if let Some(log) = &mut self.log {
            self.is_in_snapshot &= !matches!(event, SessionEvent::CommitEnd(_));
            log.record_world(self.session.world());
            return log.game.apply(event);
        }
        let received = &mut self.received;
        match event {
            // A snapshot is reported as one commit.
            SessionEvent::CommitEnd(_) if self.is_in_snapshot => self.is_in_snapshot = false,
            SessionEvent::CommitEnd(end) => {
                received
                    .commits
                    .push((end.received_at, end.log_index, end.hlc));
                received
                    .confirmed
                    .extend(end.own.map(|seq| (seq, end.log_index)));
            }
            SessionEvent::Rejected { seq, reason } => drop(received.rejected.insert(seq, reason)),
            SessionEvent::Decided { seq, .. } => drop(received.decided.insert(seq, now)),
            SessionEvent::Outcome { seq, outcome } => {
                let is_aborted = matches!(*outcome, Outcome::Aborted(_));
                assert!(
                    !(is_aborted && received.decided.contains_key(&seq)),
                    "{seq} was decided, and then aborted"
                );
                received.outcomes.insert(seq, (now, *outcome));
            }
            SessionEvent::LiveValue { value, .. } => received.values.push(value),
            SessionEvent::Called(call) => received.calls.push(call.method),
            SessionEvent::Left { node } => received.left.push(node),
            SessionEvent::OutcomeUnknown { .. } => received.unknown += 1,
            SessionEvent::Input { .. } | SessionEvent::PlayoutDelay { .. } => {
                received.streams.push(event)
            }
            SessionEvent::MaintenanceAnnounced { message, .. } => {
                received.maintenance.push(Some(message))
            }
            SessionEvent::MaintenanceCancelled => received.maintenance.push(None),
            SessionEvent::Ended(reason) => received.ended = Some(reason),
            _ => {}
        }
    }

    fn forget(&mut self, connection: ConnectionId) {
        self.home.take_if(|(_, home)| *home == connection);
    }
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if let Some(reporter) = &mut self.reporter {
            return reporter.handle(now, event);
        }
        if let Event::Closed { connection, .. } = event {
            self.forget(connection);
        }
        if let Some(events) = &mut self.suspended {
            return events.push(event);
        }
        if let Event::Frame { bytes, .. } | Event::Datagram { bytes, .. } = &event {
            self.received.traffic.extend_from_slice(bytes);
        }
        if let Event::Datagram { bytes, .. } = &event {
            self.received.datagram_bytes += bytes.len() as u64;
        }
        match &event {
            Event::Frame { connection, .. } if self.stalled == Some(*connection) => return,
            Event::Frame { connection, bytes } => {
                self.record_frame(*connection, bytes);
                if self.ignores(bytes) {
                    return;
                }
            }
            Event::Datagram { bytes, .. } => match Datagram::decode(bytes).unwrap() {
                Datagram::Pong(pong) => self
                    .received
                    .pongs
                    .extend(self.home().map(|home| (now, home, pong))),
                Datagram::Down { .. } | Datagram::Values(_) => self.received.relayed += 1,
                Datagram::Ack(_) | Datagram::Check(_) => {}

                Datagram::TrackerBundle(_) => {
                    self.received.bundles += 1;
                    if self.drops_bundles && !self.received.bundles.is_multiple_of(3) {
                        return;
                    }
                }
                Datagram::Voice(voice) => self.received.voices.push(voice),
                Datagram::Demand(_) | Datagram::Forwarded { .. } => {}
                _ => panic!("servers do not send this datagram"),
            },
            Event::Closed {
                reason: CloseReason::ByPeer(code),
                ..
            } => self.received.closed.push(*code),
            _ => {}
        }
        if let Some(log) = &mut self.log {
            log.record_input(&event);
        }
        self.session.handle(now, event);
        while let Some(message) = self.session.poll_message() {
            self.received.messages.push((now, message));
        }
        while let Some(event) = self.session.poll_event() {
            self.record_event(now, event);
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        if let Some(reporter) = &mut self.reporter {
            return reporter.poll_output();
        }
        let mut output = self
            .injected
            .pop_front()
            .or_else(|| self.session.poll_output())?;
        if let Some(log) = &mut self.log {
            log.record_output(&output);
        }
        match &mut output {
            Output::Connect { to, .. } => {
                if let Some(server) = self.entry.take().or(self.only_reaches) {
                    let target = Target::At(address(server).players);
                    *to = if *to == Target::Configured || *to == target {
                        target
                    } else {
                        Target::At("unreachable".to_owned())
                    };
                }
            }
            Output::Close { connection, code } => {
                // The client closes with this code if a commit is repeated, missing or out of
                // order.
                assert_ne!(
                    *code,
                    CloseCode::Malformed,
                    "a server violated the protocol"
                );
                self.forget(*connection);
            }
            Output::Frame { bytes, .. } => {
                self.frame_bytes_sent += bytes.len();
                if let Some(cursor) = self.false_cursor {
                    replace_cursor(bytes, cursor);
                }
            }
            Output::Datagram { bytes, .. } => {
                self.live_sent +=
                    usize::from(matches!(Datagram::decode(bytes), Ok(Datagram::Up(_))))
            }
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        if let Some(reporter) = &self.reporter {
            return reporter.poll_deadline();
        }
        self.session
            .poll_deadline()
            .filter(|_| self.suspended.is_none())
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}

fn replace_cursor(frame: &mut Bytes, cursor: LogIndex) {
    let (mut message, is_first) = match control::decode_first(frame) {
        Ok(FirstFrame::Compatible(message)) => (message, true),
        _ => (control::decode(frame).unwrap(), false),
    };
    if let ClientMessage::Hello(hello) = &mut message {
        hello.resume.as_mut().unwrap().cursor = cursor;
        *frame = if is_first {
            control::encode_first(&message)
        } else {
            control::encode(&message)
        }
        .unwrap();
    }
}
