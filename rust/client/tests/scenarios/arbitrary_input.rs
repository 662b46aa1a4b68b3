//! Property test: no input makes a session panic or loop.

use crate::common::{
    authored_cup, connected, cup, game, give, paint,
    scripted::{ME, OTHER, commit, in_rooms, resumed, snapshot, transaction, welcome},
};
use bytes::Bytes;
use proptest::prelude::*;
use synced_client::{
    Session, SessionConfig, command::SessionCommand, limits::DISCOVERY_CONNECTIONS_MAX,
    teleport::TeleportMark,
};
use synced_protocol::update::{Cause, Update, ViewChange};
use synced_protocol::{
    control::{encode, encode_first},
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    input::{InputFrame, Precision},
    intent::Outcome,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output},
    live::{LiveWriter, Pong, encode_pong, relay_header},
    message::{
        Change, FinalValue, JoinKey, JoinKeyHash, Leader, NetworkHash, PlayerEntry, Refusal,
        ServerEntry, ServerMessage, Welcome,
    },
    mutation::{Mutation, Rejection},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::values_datagram;

/// An input from the server, the driver or the game.
#[derive(Debug, Clone)]
enum Input {
    /// A frame on the connection with this index.
    Frame(usize, Bytes),
    /// A valid frame with one byte changed.
    Damaged(Bytes, usize, u8),
    Datagram(Bytes),
    Close(usize, CloseReason),
    /// Whether further connection attempts fail.
    Refuse(bool),
    Wait(u64),
    Propose(u8),
    Live(u64),
    EndFrame,
    Leave,
}

fn messages() -> impl Strategy<Value = ServerMessage> {
    let node = authored_cup().node;
    let entry = |player| PlayerEntry {
        player,
        name: "eve".into(),
        hosts: true,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    let change = (any::<bool>(), 0..5_u64, 0..8_u8).prop_map(move |(mine, seq, kind)| {
        let player = if mine { ME } else { OTHER };
        match kind {
            0 => transaction(player, seq, Mutation::Spawn(authored_cup())),
            1 => transaction(
                player,
                seq,
                Mutation::Spawn(cup(NodeId::spawned(player, seq as u32), player)),
            ),
            2 => transaction(player, seq, give(node, player)),
            3 => transaction(player, seq, paint(node, 3)),
            4 => Change::PlayerLeft { player },
            5 => Change::FinalValues {
                player,
                values: vec![
                    final_value(node, seq),
                    final_value(NodeId::spawned(player, 1), seq),
                ],
            },
            6 => transaction(PlayerId(seq as u32 + 5), 0, give(node, ME)),
            _ => Change::PlayerJoined {
                player: entry(PlayerId(seq as u32)),
                key_hash: JoinKeyHash::default(),
                network: NetworkHash::UNKNOWN,
                admission: None,
            },
        }
    });
    prop_oneof![
        1 => (0..20_u64).prop_map(|index| ServerMessage::Welcome(welcome(ME, index))),
        1 => (0..5_u64).prop_map(resumed),
        1 => Just(ServerMessage::Welcome(welcome(OTHER, 9))),
        2 => (0..20_u64, leaders()).prop_map(|(index, leader)| {
            ServerMessage::Welcome(Welcome { leader, ..welcome(ME, index) })
        }),
        4 => leaders().prop_map(ServerMessage::Leader),
        1 => Just(ServerMessage::Refused(Refusal::NameTooLong)),
        1 => (0..5_u64, any::<u64>()).prop_map(|(seq, hlc)| ServerMessage::Decided {
            seq: ClientSeq(seq),
            hlc: HlcTimestamp(hlc),
        }),
        1 => (0..5_u64).prop_map(|seq| ServerMessage::Outcome {
            seq: ClientSeq(seq),
            outcome: Outcome::Committed { arrived: vec![NodeId(seq)] },
        }),
        2 => (0..20_u64, any::<bool>()).prop_map(|(index, last)| {
            let mut part = snapshot(index);
            part.last = last;
            ServerMessage::Snapshot(part)
        }),
        8 => (0..40_u64, change).prop_map(|(index, change)| commit(index, change)),
        3 => (
            0..40_u64,
            0..2_usize,
            0..3_usize,
            any::<bool>(),
        ).prop_map(move |(index, cause, change, is_last)| {
            let changes =
                [ViewChange::Leave(node), ViewChange::Despawn(node), ViewChange::Host(OTHER)];
            ServerMessage::Update(Update {
                log_index: LogIndex(index),
                hlc: HlcTimestamp(index),
                cause: [Cause::Range, Cause::Entry][cause],
                changes: changes[change..].to_vec().into(),
                is_last,
            })
        }),
        2 => (0..5_u64).prop_map(|seq| ServerMessage::Rejected {
            seq: ClientSeq(seq),
            log_index: LogIndex(1),
            reason: Rejection::TooMany,
        }),
    ]
}

/// Generates `Leader` messages, both accurate and inaccurate.
fn leaders() -> impl Strategy<Value = Leader> {
    let server = || (0..6_u16).prop_map(ServerId);
    let servers = prop::collection::vec(server(), 0..6);
    let message = (server(), 0..6_u64, prop::option::of(server()), servers);
    message.prop_map(|(from, term, leader, servers)| Leader {
        from,
        term: Term(term),
        leader,
        serves: term % 3 != 0,
        go_to: leader.filter(|server| server.0 % 2 == 0),
        servers: servers
            .into_iter()
            .map(|server| ServerEntry {
                server,
                address: server.0.to_string(),
                is_up: server.0 % 4 != 0,
            })
            .collect(),
        room: None,
    })
}

fn final_value(node: NodeId, newer_than: u64) -> FinalValue {
    FinalValue {
        node,
        property: PropertyId(1),
        newer_than: LogIndex(newer_than * 8),
        value: Value::Nil,
    }
}

fn datagrams() -> impl Strategy<Value = Bytes> {
    let live = (any::<u32>(), any::<u64>(), any::<bool>(), any::<u64>()).prop_map(
        |(sequence, at, mine, hlc)| {
            let node = authored_cup().node;
            let mut writer = LiveWriter::default();
            writer.begin(sequence, Micros(at));
            let frame = InputFrame {
                sampled_at: Micros(at),
                ..InputFrame::default()
            };
            let _ = writer.input(node, &[frame], Precision::default());
            let player = if mine { ME } else { OTHER };
            if sequence % 2 == 0 {
                return values_datagram(
                    player,
                    sequence,
                    Micros(at),
                    &[(node, PropertyId(1), Value::Nil)],
                );
            }
            let header = relay_header(player, HlcTimestamp(hlc));
            [&header, &writer.bytes()[1..]].concat().into()
        },
    );
    let pong = any::<[u64; 3]>().prop_map(|[ping, received, sent]| {
        let pong = Pong {
            ping_sent_at: Micros(ping),
            received_at: Micros(received),
            sent_at: Micros(sent),
            ..Pong::default()
        };
        Bytes::copy_from_slice(&encode_pong(&pong))
    });
    let any_bytes = prop::collection::vec(any::<u8>(), 0..200).prop_map(Bytes::from);
    prop_oneof![live, pong, any_bytes]
}

fn inputs() -> impl Strategy<Value = Vec<Input>> {
    let first = messages().prop_map(|message| encode_first(&message).unwrap());
    let frame = || messages().prop_map(|message| encode(&message).unwrap());
    let any_bytes = prop::collection::vec(any::<u8>(), 0..100).prop_map(Bytes::from);
    let close = prop_oneof![
        Just(CloseReason::TimedOut),
        Just(CloseReason::ByPeer(CloseCode::TooSlow)),
        Just(CloseReason::Untrusted(String::new())),
    ];
    let input = prop_oneof![
        6 => (0..6_usize, first).prop_map(|(at, bytes)| Input::Frame(at, bytes)),
        12 => (0..6_usize, frame()).prop_map(|(at, bytes)| Input::Frame(at, bytes)),
        3 => (frame(), any::<usize>(), any::<u8>())
            .prop_map(|(bytes, at, flip)| Input::Damaged(bytes, at, flip)),
        2 => any_bytes.prop_map(|bytes| Input::Frame(0, bytes)),
        6 => datagrams().prop_map(Input::Datagram),
        3 => (0..6_usize, close).prop_map(|(at, reason)| Input::Close(at, reason)),
        1 => any::<bool>().prop_map(Input::Refuse),
        4 => (0..3_000_000_u64).prop_map(Input::Wait),
        4 => any::<u8>().prop_map(Input::Propose),
        4 => any::<u64>().prop_map(Input::Live),
        2 => Just(Input::EndFrame),
        1 => Just(Input::Leave),
    ];
    prop::collection::vec(input, 0..60)
}

struct TestDriver {
    session: Session,
    now: Micros,
    /// The open connections, the newest last.
    connections: Vec<ConnectionId>,
    refuses: bool,
    seq: u64,
    attempts: u64,
}

impl TestDriver {
    fn input(&mut self, input: Input) {
        let connection = self.connection(0);
        let event = match input {
            Input::Frame(at, bytes) => Event::Frame {
                connection: self.connection(at),
                bytes,
            },
            Input::Damaged(bytes, at, flip) => {
                let mut bytes = bytes.to_vec();
                let at = at % bytes.len();
                bytes[at] ^= flip;
                Event::Frame {
                    connection,
                    bytes: bytes.into(),
                }
            }
            Input::Datagram(bytes) => Event::Datagram { connection, bytes },
            Input::Close(at, reason) => {
                let connection = self.connection(at);
                self.connections.retain(|open| *open != connection);
                Event::Closed { connection, reason }
            }
            Input::Refuse(refuses) => {
                self.refuses = refuses;
                Event::Woken
            }
            Input::Wait(us) => {
                self.now = self.now + Micros(us);
                Event::Woken
            }
            Input::Propose(colour) => {
                self.seq += 1;
                let transaction = Box::new(match colour % 3 {
                    0 => in_rooms(1),
                    _ => paint(authored_cup().node, colour.into()).into(),
                });
                let seq = ClientSeq(self.seq);
                self.command(SessionCommand::Propose { seq, transaction })
            }
            Input::Live(at) => self.command(SessionCommand::SetLive {
                mark: TeleportMark::default(),
                node: authored_cup().node,
                property: PropertyId(1),
                at: Micros(at),
                value: Value::Nil,
            }),
            Input::EndFrame => self.command(SessionCommand::EndFrame),
            Input::Leave => self.command(SessionCommand::Leave),
        };
        self.session.handle(self.now, event);
        self.answer();
    }

    fn command(&mut self, command: SessionCommand) -> Event {
        self.session.command(self.now, command);
        Event::Woken
    }

    /// Returns a connection by index, where 0 is the newest connection.
    fn connection(&self, at: usize) -> ConnectionId {
        let newest_first = self.connections.iter().rev().cycle().nth(at);
        newest_first.copied().unwrap_or(ConnectionId(0))
    }

    /// Executes the session's outputs.
    fn answer(&mut self) {
        while let Some(output) = self.session.poll_output() {
            match output {
                Output::Connect { connection, .. } => self.connect(connection),
                Output::Close { connection, code } => {
                    let count = self.connections.len();
                    self.connections.retain(|open| *open != connection);
                    assert_eq!(self.connections.len() + 1, count, "closed once");
                    let reason = CloseReason::ByUs(code);
                    let closed = Event::Closed { connection, reason };
                    self.session.handle(self.now, closed);
                }
                Output::Frame { connection, .. } | Output::Datagram { connection, .. } => {
                    assert!(self.connections.contains(&connection), "{connection}");
                }
            }
        }
        while self.session.poll_event().is_some() {}
        assert!(!self.session.is_finished() || self.connections.is_empty());
    }

    fn connect(&mut self, connection: ConnectionId) {
        self.attempts += 1;
        let event = if self.refuses {
            let reason = CloseReason::Unreachable("nobody answers".into());
            Event::Closed { connection, reason }
        } else {
            self.connections.push(connection);
            connected(connection)
        };
        let max =
            SessionConfig::new(game(), "ann").standby_connections + DISCOVERY_CONNECTIONS_MAX + 2;
        assert!(self.connections.len() <= max, "{:?}", self.connections);
        self.session.handle(self.now, event);
    }

    /// Wakes the session at its deadlines, and fails if it keeps returning the same deadline.
    fn run_for(&mut self, span: Micros) {
        let end = self.now + span;
        let mut at_once = 0;
        while let Some(next) = self.session.poll_deadline().filter(|next| *next <= end) {
            at_once = if next <= self.now { at_once + 1 } else { 0 };
            assert!(
                at_once < 10,
                "the session is busy-looping at {:?}",
                self.now
            );
            self.now = self.now.max(next);
            self.session.handle(self.now, Event::Woken);
            self.answer();
        }
    }
}

proptest! {
    #[test]
    fn a_session_becomes_idle_after_any_input(inputs in inputs(), up: bool) {
        let mut config = SessionConfig::new(game(), "ann");
        config.retry.first_connect = true;
        let mut driver = TestDriver {
            session: Session::new(config, JoinKey([1; 16]), 1),
            now: Micros(1),
            connections: Vec::new(),
            refuses: false,
            seq: 0,
            attempts: 0,
        };
        driver.input(Input::Wait(1));
        if up {
            driver.input(
                Input::Frame(0, encode_first(&ServerMessage::Welcome(welcome(ME, 5))).unwrap())
            );
            driver.input(Input::Frame(0, encode(&ServerMessage::Snapshot(snapshot(5))).unwrap()));
        }
        inputs.into_iter().for_each(|input| driver.input(input));
        let attempts = driver.attempts;
        driver.run_for(Micros::from_secs(3));
        prop_assert!(driver.attempts - attempts < 60, "{} tries", driver.attempts - attempts);
    }
}
