//! A scripted server for one session, which sends exactly the messages that the test specifies.

use bytes::Bytes;
use synced_client::{Session, SessionConfig, command::SessionCommand, event::SessionEvent};
use synced_protocol::{
    control::{FirstFrame, decode, decode_first, encode, encode_first},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, PlayerId},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output},
    message::{
        Change, ClientMessage, Hello, JoinKey, Leader, LogEntry, PlayerEntry, ResumeToken,
        ServerMessage, SnapshotPart, Welcome,
    },
    mutation::{Mutation, Transaction},
    sketch::Epsilon,
    time::Micros,
    versions::Release,
};

use super::{authored_cup, connected, game, mirror::Mirror, ms};

pub const ME: PlayerId = PlayerId(7);
pub const OTHER: PlayerId = PlayerId(8);
pub const TOKEN: ResumeToken = ResumeToken([7; 24]);

pub struct ScriptedServer {
    pub session: Session,
    pub game: Mirror,
    pub now: Micros,
    pub outputs: Vec<Output>,
    current: ConnectionId,
}

impl ScriptedServer {
    pub fn new(config: SessionConfig) -> Self {
        let mut script = Self {
            session: Session::new(config, JoinKey([1; 16]), 1),
            game: Mirror::default(),
            now: ms(1_000),
            outputs: Vec::new(),
            current: ConnectionId(0),
        };
        script.event(Event::Woken);
        script
    }

    /// A session that is up, with an empty world at index 10 and two players.
    pub fn up() -> Self {
        Self::up_with(SessionConfig::new(game(), "ann"))
    }

    pub fn up_with(config: SessionConfig) -> Self {
        let mut script = Self::new(config);
        script.connect();
        script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
        script.send(&ServerMessage::Snapshot(snapshot(10)));
        assert_eq!(script.game.joins.len(), 1);
        script.outputs.clear();
        script
    }

    /// Accepts the requested connection; returns the session's hello.
    pub fn connect(&mut self) -> Hello {
        self.current = self.requested_connection().expect("a requested connection");
        self.outputs.clear();
        let connection = self.connection();
        self.event(connected(connection));
        match self.frames().as_slice() {
            [frame] => match decode_first(frame) {
                Ok(FirstFrame::Compatible(ClientMessage::Hello(hello))) => hello,
                other => panic!("{other:?}"),
            },
            other => panic!("{other:?}"),
        }
    }

    pub fn connection(&self) -> ConnectionId {
        self.current
    }

    /// The connection that the session has requested, if any.
    pub fn requested_connection(&self) -> Option<ConnectionId> {
        self.outputs.iter().find_map(|output| match output {
            Output::Connect { connection, .. } => Some(*connection),
            _ => None,
        })
    }

    pub fn event(&mut self, event: Event) {
        self.session.handle(self.now, event);
        while let Some(output) = self.session.poll_output() {
            self.outputs.push(output);
        }
        while let Some(event) = self.session.poll_event() {
            self.game.apply(event);
        }
    }

    pub fn frame(&mut self, bytes: Bytes) {
        let connection = self.connection();
        self.event(Event::Frame { connection, bytes });
    }

    pub fn datagram(&mut self, bytes: impl Into<Bytes>) {
        let (connection, bytes) = (self.connection(), bytes.into());
        self.event(Event::Datagram { connection, bytes });
    }

    pub fn send_first(&mut self, message: &ServerMessage) {
        self.frame(encode_first(message).unwrap());
    }

    pub fn send(&mut self, message: &ServerMessage) {
        self.frame(encode(message).unwrap());
    }

    /// Returns the results of applying a change to the session's world.
    pub fn results(&self, log_index: u64, change: Change) -> ServerMessage {
        let (mut world, entry, mut effects) = (
            self.session.world().unwrap().clone(),
            entry(log_index, change),
            Vec::new(),
        );
        assert!(
            world
                .apply(LogIndex(log_index), &entry, &mut effects)
                .is_ok()
        );
        ServerMessage::Update(world.results(entry, &effects))
    }

    pub fn close(&mut self, reason: CloseReason) {
        let connection = self.connection();
        self.event(Event::Closed { connection, reason });
    }

    /// Loses the connection, and accepts the next one; returns the session's hello.
    pub fn reconnect(&mut self) -> Hello {
        self.close(CloseReason::TimedOut);
        self.wait_for_attempt();
        self.connect()
    }

    /// Advances the time, and wakes the session at its deadlines.
    pub fn advance(&mut self, span: Micros) {
        let end = self.now + span;
        while let Some(at) = self.session.poll_deadline().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            self.event(Event::Woken);
        }
        self.now = end;
    }

    /// Advances the time until the session requests a connection.
    pub fn wait_for_attempt(&mut self) {
        self.outputs.clear();
        for _ in 0..100 {
            self.now = self
                .session
                .poll_deadline()
                .expect("a deadline")
                .max(self.now);
            self.event(Event::Woken);
            if self.requested_connection().is_some() {
                return;
            }
        }
        panic!("no further attempt");
    }

    pub fn propose(&mut self, seq: u64, transaction: impl Into<Transaction>) {
        let transaction = Box::new(transaction.into());
        let seq = ClientSeq(seq);
        self.session
            .command(self.now, SessionCommand::Propose { seq, transaction });
        self.event(Event::Woken);
    }

    /// Returns the sequence numbers of the proposals sent since the outputs were cleared.
    pub fn proposed(&self) -> Vec<u64> {
        let messages = self.frames();
        let seqs = messages.iter().filter_map(|frame| match decode(frame) {
            Ok(ClientMessage::Propose { seq, .. }) => Some(seq.0),
            _ => None,
        });
        seqs.collect()
    }

    pub fn frames(&self) -> Vec<Bytes> {
        let frames = self.outputs.iter().filter_map(|output| match output {
            Output::Frame { bytes, .. } => Some(bytes.clone()),
            _ => None,
        });
        frames.collect()
    }

    pub fn closed_with(&self) -> Option<CloseCode> {
        self.outputs.iter().find_map(|output| match output {
            Output::Close { code, .. } => Some(*code),
            _ => None,
        })
    }
}

pub fn welcome(player: PlayerId, log_index: u64) -> Welcome {
    Welcome {
        release: Release::OURS,
        player,
        incarnation: 3,
        token: TOKEN,
        session_time: Micros::from_secs(1_700_000_000),
        log_index: LogIndex(log_index),
        resumed: false,
        last_seq: ClientSeq(0),
        last_spawn_counter: 0,
        global_data_update_interval: Micros::from_secs(1),
        epsilon: Epsilon::DEFAULT,
        is_absent: false,
        leader: Leader::standalone(),
        room: None,
        last_between_rooms: None,
        has_all_in_range: false,
        files: Default::default(),
    }
}

pub fn resumed(last_seq: u64) -> ServerMessage {
    ServerMessage::Welcome(Welcome {
        resumed: true,
        last_seq: ClientSeq(last_seq),
        ..welcome(ME, 20)
    })
}

pub fn snapshot(log_index: u64) -> SnapshotPart {
    let player = |player, name: &str| PlayerEntry {
        player,
        name: name.into(),
        hosts: false,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    SnapshotPart {
        log_index: LogIndex(log_index),
        players: vec![player(ME, "ann"), player(OTHER, "bob")],
        last: true,
        ..SnapshotPart::default()
    }
}

fn entry(log_index: u64, change: Change) -> LogEntry {
    LogEntry::new(
        HlcTimestamp::from_physical(Micros::from_secs(1_700_000_000) + Micros(log_index)),
        change,
    )
}

/// The update that states a change literally.
pub fn commit(log_index: u64, change: Change) -> ServerMessage {
    ServerMessage::Update(synced_testbed::literal_update(
        LogIndex(log_index),
        entry(log_index, change),
    ))
}

pub fn transaction(player: PlayerId, seq: u64, transaction: impl Into<Transaction>) -> Change {
    Change::Transaction {
        player,
        seq: ClientSeq(seq),
        transaction: transaction.into(),
    }
}

/// A transaction with `count` empty parts.
pub fn in_rooms(count: usize) -> Transaction {
    Transaction {
        guards: Vec::new(),
        steps: vec![Mutation::InRoom(Box::default()); count],
    }
}

/// All queued events.
pub fn events(session: &mut Session) -> Vec<SessionEvent> {
    std::iter::from_fn(|| session.poll_event()).collect()
}

/// The other player spawns an authored cup.
pub fn spawn_cup(seq: u64) -> Change {
    transaction(OTHER, seq, Mutation::Spawn(authored_cup()))
}
