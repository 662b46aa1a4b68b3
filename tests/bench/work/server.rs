//! A standalone server relays one player's datagrams and commits to all players.

use bytes::Bytes;
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    link::{ConnectionId, Event, Logic, Output},
    message::{ClientMessage, Hello, JoinKey, SignedToken},
    mutation::{Mutation, Transaction},
    room::RoomRequest,
    time::Micros,
    value::Value,
    versions::Release,
};
use synced_server_core::{Server, ServerConfig};
use synced_world::World;

use super::{
    benchmark::{Benchmark, BenchmarkVisitor},
    fixtures::{BATCH, EPOCH, cup, game, kilobyte, set, transform},
    samples::Datagrams,
};

/// The sending player, who joins first.
pub(super) const SENDER: PlayerId = PlayerId(1);
const SENDER_CONNECTION: ConnectionId = ConnectionId(1);
const HAND: NodeId = NodeId::spawned(SENDER, 1);
const BODY: NodeId = NodeId::spawned(SENDER, 2);

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    for receivers in [1, 10, 99] {
        visitor.visit(&format!("node/relay/{receivers}"), || {
            RelayDatagram::new(receivers)
        });
    }
    for players in [1, 10, 99] {
        visitor.visit(&format!("node/commit/{players}"), || {
            CommitProposal::new(players, transform)
        });
    }
    visitor.visit("node/commit-1kb/99", || CommitProposal::new(99, kilobyte));
}

/// A server with players who send only the measured messages.
pub(super) struct ServerFixture {
    server: Server,
    now: Micros,
    last_seq: ClientSeq,
}

impl ServerFixture {
    /// The sender owns a hand and a body.
    pub(super) fn new(players: u64) -> Self {
        let config = ServerConfig {
            epoch_offset: EPOCH,
            ..ServerConfig::new(game())
        };
        let mut fixture = Self {
            server: Server::new(config, [1; 32]).unwrap(),
            now: Micros::from_secs(1),
            last_seq: ClientSeq(0),
        };
        (1..=players).for_each(|number| fixture.join(ConnectionId(number)));
        for counter in [1, 2] {
            let spawn = fixture.propose(Mutation::Spawn(cup(SENDER, counter)));
            fixture.handle(spawn);
        }
        assert_eq!(fixture.server.world().nodes().len(), 2);
        assert_eq!(fixture.server.world().players().len() as u64, players);
        fixture
    }

    fn join(&mut self, connection: ConnectionId) {
        // Players from other addresses are subject to quotas.
        let remote = ([127, 0, 0, 1], 4433).into();
        self.handle((self.now, Event::Connected { connection, remote }));
        let hello = Hello {
            game: game(),
            player_name: "Ann".to_owned(),
            key: JoinKey(u128::from(connection.0).to_le_bytes()),
            resume: None,
            token: SignedToken::default(),
            device: None,
            seen: HlcTimestamp::ZERO,
            room: RoomRequest::Default,
            observers: Default::default(),
            has_world: false,
            release: Release::OURS,
        };
        let bytes = control::encode_first(&ClientMessage::Hello(hello)).unwrap();
        self.handle((self.now, Event::Frame { connection, bytes }));
        // Messages that were queued behind the join snapshot are sent now.
        self.now = self.now + Micros::from_secs(1);
        self.handle((self.now, Event::Woken));
    }

    /// Returns the sender's next proposal and its arrival time.
    pub(super) fn propose(&mut self, transaction: impl Into<Transaction>) -> (Micros, Event) {
        self.last_seq = self.last_seq.next();
        let message = ClientMessage::Propose {
            seq: self.last_seq,
            transaction: transaction.into(),
        };
        let bytes = control::encode(&message).unwrap();
        let connection = SENDER_CONNECTION;
        (self.advance(), Event::Frame { connection, bytes })
    }

    pub(super) fn world(&self) -> &World {
        self.server.world()
    }

    fn advance(&mut self) -> Micros {
        self.now = self.now + BATCH;
        self.now
    }

    /// Returns the number of outputs.
    pub(super) fn handle(&mut self, (now, event): (Micros, Event)) -> usize {
        self.server.handle(now, event);
        let mut outputs = 0;
        while let Some(output) = self.server.poll_output() {
            assert!(!matches!(output, Output::Close { .. }), "cut off");
            outputs += 1;
        }
        outputs
    }
}

/// Relays a datagram with a hand and a body.
struct RelayDatagram {
    fixture: ServerFixture,
    datagrams: Datagrams,
    receivers: usize,
}

impl RelayDatagram {
    fn new(receivers: usize) -> Self {
        let mut benchmark = Self {
            fixture: ServerFixture::new(receivers as u64 + 1),
            datagrams: Datagrams::new(HAND),
            receivers,
        };
        // A new sender is encoded at all fine LODs until the first two plans have passed.
        for _ in 0..Micros::from_millis(520).0 / BATCH.0 {
            let input = benchmark.input();
            benchmark.run(input);
        }
        benchmark
    }
}

impl Benchmark for RelayDatagram {
    type Input = (Micros, Event);
    type Output = ();

    fn input(&mut self) -> Self::Input {
        let now = self.fixture.advance();
        let bytes = Bytes::from(self.datagrams.next(now + EPOCH));
        let connection = SENDER_CONNECTION;
        (now, Event::Datagram { connection, bytes })
    }

    fn run(&mut self, input: Self::Input) {
        assert_eq!(self.fixture.handle(input), self.receivers);
    }
}

/// Commits a proposal and sends it to everyone, including its sender.
struct CommitProposal {
    fixture: ServerFixture,
    value: fn(u64) -> Value,
    players: usize,
}

impl CommitProposal {
    fn new(players: usize, value: fn(u64) -> Value) -> Self {
        let fixture = ServerFixture::new(players as u64);
        Self {
            fixture,
            value,
            players,
        }
    }
}

impl Benchmark for CommitProposal {
    type Input = (Micros, Event);
    type Output = ();

    fn input(&mut self) -> Self::Input {
        let value = (self.value)(self.fixture.last_seq.0);
        self.fixture.propose(set(BODY, value))
    }

    fn run(&mut self, input: Self::Input) {
        assert_eq!(self.fixture.handle(input), self.players);
    }
}
