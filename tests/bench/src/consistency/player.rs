//! A replica: a client session that records when each write reaches it.

use std::{array, sync::LazyLock};

use synced_client::{
    Session, SessionConfig, command::SessionCommand, event::SessionEvent, teleport::TeleportMark,
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId, ServerId},
    link::{Event, Logic, Output},
    message::{Game, JoinKey},
    mutation::{Lane, Mutation, Spawn},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::{authored_node, give, property, set, steps};

/// The names of the paths. A path's index is also the id of its property.
pub(crate) const PATHS: [&str; 2] = ["live", "quorum"];
const LIVE: PropertyId = PropertyId(0);
const QUORUM: PropertyId = PropertyId(1);
/// The number of players who write. They are the first to join.
pub(crate) const WRITERS: usize = 10;
/// The nodes of each writer. Only the first changes; the others make a snapshot costly.
pub(crate) const NODES_PER_WRITER: usize = 10;

/// The node that each writer changes.
static WRITTEN: LazyLock<[NodeId; WRITERS]> =
    LazyLock::new(|| array::from_fn(|writer| node(writer, 0)));

/// When a replica first had a write or a later one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Arrival {
    pub(crate) at: Micros,
    /// Whether the replica never saw the written value itself.
    pub(crate) is_superseded: bool,
}

pub(crate) struct Player {
    session: Session,
    id: Option<PlayerId>,
    server: ServerId,
    last_seq: ClientSeq,
    /// The arrival of each write, by writer and path. Write `n` has the value `n + 1`.
    arrivals: [[Vec<Arrival>; 2]; WRITERS],
    /// The times at which connections were established.
    connected_at: Vec<Micros>,
}

pub(crate) fn game() -> Game {
    Game {
        name: "consistency".to_owned(),
        version: "1".to_owned(),
    }
}

fn node(writer: usize, index: usize) -> NodeId {
    NodeId::derived(NodeId::ROOT, &format!("Writer{writer}/Node{index}"))
}

impl Player {
    pub(crate) fn new(seed: u64) -> Self {
        let key = JoinKey(u128::from(seed).to_le_bytes());
        Self {
            session: Session::new(SessionConfig::new(game(), "player"), key, seed),
            id: None,
            server: ServerId(0),
            last_seq: ClientSeq(0),
            arrivals: Default::default(),
            connected_at: Vec::new(),
        }
    }

    pub(crate) const fn server(&self) -> ServerId {
        self.server
    }

    pub(crate) fn digest(&self) -> Option<u64> {
        Some(self.session.world()?.digest())
    }

    pub(crate) fn arrival(&self, writer: usize, path: usize, write: usize) -> Option<Arrival> {
        self.arrivals[writer][path].get(write).copied()
    }

    pub(crate) fn first_connection_after(&self, time: Micros) -> Option<Micros> {
        self.connected_at.iter().copied().find(|at| *at >= time)
    }

    pub(crate) fn spawn(&mut self, now: Micros, writer: usize) {
        let owner = self.id.unwrap_or(PlayerId::SERVER);
        let spawn = |index| {
            Mutation::Spawn(Spawn {
                name: format!("Node{writer}_{index}"),
                properties: vec![
                    property(PATHS[0], Lane::Live, Value::Int(0)),
                    property(PATHS[1], Lane::Confirmed, Value::Int(0)),
                ],
                ..authored_node(node(writer, index))
            })
        };
        self.propose(
            now,
            (0..NODES_PER_WRITER)
                .map(spawn)
                .chain([give(node(writer, 0), owner)]),
        );
    }

    /// Writes the same value on both paths at the same instant.
    pub(crate) fn write(&mut self, now: Micros, writer: usize, write: usize) {
        let (node, value) = (node(writer, 0), Value::Int(write as i64 + 1));
        self.propose(now, [set(node, QUORUM, value.clone())]);
        self.session.command(
            now,
            SessionCommand::SetLive {
                node,
                property: LIVE,
                at: now,
                mark: TeleportMark::default(),
                value,
            },
        );
        self.session.command(now, SessionCommand::EndFrame);
        self.handle(now, Event::Woken);
    }

    fn propose(&mut self, now: Micros, mutations: impl IntoIterator<Item = Mutation>) {
        self.last_seq = self.last_seq.next();
        let (seq, transaction) = (self.last_seq, Box::new(steps(mutations)));
        self.session
            .command(now, SessionCommand::Propose { seq, transaction });
        self.handle(now, Event::Woken);
    }
}

impl Logic for Player {
    fn handle(&mut self, now: Micros, event: Event) {
        if matches!(event, Event::Connected { .. }) {
            self.connected_at.push(now);
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            match event {
                SessionEvent::Joined(joined) => self.id = Some(joined.player),
                SessionEvent::ServerChanged { server, .. } => self.server = server,
                SessionEvent::LiveValue {
                    node,
                    property,
                    value: Value::Int(count),
                    ..
                }
                | SessionEvent::PropertySet {
                    node,
                    property,
                    value: Value::Int(count),
                    ..
                } => {
                    let Some(writer) = WRITTEN.iter().position(|written| *written == node) else {
                        continue;
                    };
                    let (arrivals, count) = (
                        &mut self.arrivals[writer][usize::from(property.0)],
                        count as usize,
                    );
                    arrivals.extend((arrivals.len()..count).map(|write| Arrival {
                        at: now,
                        is_superseded: write + 1 < count,
                    }));
                }
                _ => {}
            }
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.session.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.session.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}
