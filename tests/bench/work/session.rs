//! A joined client session whose server is simulated by prepared messages.

use bytes::Bytes;
use synced_client::{
    NetworkSession, Session, SessionChannel, SessionConfig, event::SessionEvent, session_channel,
};
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, PlayerId},
    link::{ConnectionId, Event, Logic, Output},
    message::{
        JoinKey, Leader, LogEntry, NodeEntry, PlayerEntry, ResumeToken, ServerMessage,
        SnapshotPart, Welcome,
    },
    sketch::Epsilon,
    time::Micros,
    versions::Release,
};

use super::fixtures::{EPOCH, commit, cup, game};

pub(crate) const ME: PlayerId = PlayerId(1);
pub(crate) const OTHER: PlayerId = PlayerId(2);
const CUPS_IN_PART: usize = 100;

/// A client session and its simulated server.
pub(crate) struct SessionFixture {
    channel: SessionChannel,
    network: NetworkSession,
    now: Micros,
    connection: ConnectionId,
    log_index: u64,
}

impl SessionFixture {
    /// A session of two players, one of whom owns `cups` nodes.
    pub(crate) fn new(owner: PlayerId, cups: u32) -> Self {
        let session = Session::new(SessionConfig::new(game(), "Ann"), JoinKey([1; 16]), 1);
        let (channel, network) = session_channel(session, || {});
        let mut fixture = Self {
            channel,
            network,
            now: Micros::from_secs(1),
            connection: ConnectionId(0),
            log_index: 1,
        };
        fixture.connect();
        let welcome = control::encode_first(&ServerMessage::Welcome(welcome())).unwrap();
        fixture.receive_frame(welcome);
        fixture.send_snapshot(SnapshotPart {
            players: vec![player(ME, "Ann"), player(OTHER, "Bob")],
            ..part()
        });
        let cups: Vec<NodeEntry> = (1..=cups).map(|counter| node(owner, counter)).collect();
        for cups in cups.chunks(CUPS_IN_PART) {
            fixture.send_snapshot(SnapshotPart {
                nodes: cups.to_vec(),
                ..part()
            });
        }
        fixture.send_snapshot(SnapshotPart {
            last: true,
            ..part()
        });
        let updates = std::iter::from_fn(|| fixture.channel.next_event());
        let joined = updates.filter(|update| matches!(update, SessionEvent::Joined(_)));
        assert_eq!(joined.count(), 1);
        fixture
    }

    fn send_snapshot(&mut self, part: SnapshotPart) {
        let frame = control::encode(&ServerMessage::Snapshot(part));
        self.receive_frame(frame.unwrap());
    }

    fn connect(&mut self) {
        self.network.handle(self.now, Event::Woken);
        while let Some(output) = self.network.poll_output() {
            if let Output::Connect { connection, .. } = output {
                self.connection = connection;
            }
        }
        let (connection, remote) = (self.connection, ([192, 0, 2, 1], 4433).into());
        self.handle(Event::Connected { connection, remote });
    }

    /// Advances time, runs expired timers, and reads all events.
    pub(crate) fn idle(&mut self, span: Micros) {
        self.now = self.now + span;
        self.handle(Event::Woken);
        self.read();
    }

    pub(crate) fn session_time(&self) -> Micros {
        self.now + EPOCH
    }

    /// Encodes the next commit.
    pub(crate) fn commit(&mut self, entry: LogEntry) -> Bytes {
        self.log_index += 1;
        control::encode(&ServerMessage::Update(commit(self.log_index, entry))).unwrap()
    }

    pub(crate) const fn log_index(&self) -> u64 {
        self.log_index
    }

    /// A message arrives on the stream.
    pub(crate) fn receive_frame(&mut self, bytes: Bytes) {
        let connection = self.connection;
        self.handle(Event::Frame { connection, bytes });
    }

    /// A datagram arrives.
    pub(crate) fn receive_datagram(&mut self, bytes: Bytes) {
        let connection = self.connection;
        self.handle(Event::Datagram { connection, bytes });
    }

    /// Handles an event on the network thread's side. Returns the number of outputs.
    pub(crate) fn handle(&mut self, event: Event) -> usize {
        self.network.handle(self.now, event);
        let mut outputs = 0;
        while let Some(output) = self.network.poll_output() {
            assert!(!matches!(output, Output::Close { .. }), "given up");
            outputs += 1;
        }
        outputs
    }

    /// Reads all events on the game thread's side. Returns their number.
    pub(crate) fn read(&mut self) -> usize {
        let mut read = 0;
        while let Some(update) = self.channel.next_event() {
            drop(std::hint::black_box(update));
            read += 1;
        }
        read
    }

    pub(crate) const fn now(&self) -> Micros {
        self.now
    }

    /// Advances the time without waking the session.
    pub(crate) fn skip(&mut self, span: Micros) {
        self.now = self.now + span;
    }

    /// Returns the game thread's end of the session.
    pub(crate) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }
}

fn welcome() -> Welcome {
    Welcome {
        release: Release::OURS,
        last_between_rooms: None,
        has_all_in_range: false,
        player: ME,
        incarnation: 3,
        token: ResumeToken([7; 24]),
        session_time: EPOCH + Micros::from_secs(1),
        log_index: LogIndex(1),
        resumed: false,
        last_seq: ClientSeq(0),
        last_spawn_counter: 0,
        global_data_update_interval: Micros::from_secs(1),
        epsilon: Epsilon::DEFAULT,
        is_absent: false,
        leader: Leader::standalone(),
        room: None,
        files: Default::default(),
    }
}

fn player(player: PlayerId, name: &str) -> PlayerEntry {
    PlayerEntry {
        player,
        name: name.to_owned(),
        hosts: false,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    }
}

fn node(owner: PlayerId, counter: u32) -> NodeEntry {
    let spawn = cup(owner, counter);
    let versions = vec![LogIndex(1); spawn.properties.len()];
    NodeEntry {
        last_toucher: Default::default(),
        moved_from: None,
        is_gift: false,
        spawn,
        versions,
        simulator: Default::default(),
        audience: None,
        location: None,
        attachment: None,
        round: Default::default(),
    }
}

/// An empty part of a snapshot.
const fn part() -> SnapshotPart {
    SnapshotPart {
        log_index: LogIndex(1),
        hlc: HlcTimestamp::ZERO,
        players: Vec::new(),
        nodes: Vec::new(),
        despawned: Vec::new(),
        live: Vec::new(),
        poses: Vec::new(),
        last: false,
        host: PlayerId::SERVER,
        levels: Vec::new(),
    }
}
