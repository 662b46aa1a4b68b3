//! A write-only client for a SyncedNode cluster, paced only by the load.

use std::{collections::VecDeque, time::Duration};

use bytes::Bytes;
use synced_harness::{Failure, Outcome, bot::spawn::spawn_own};
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    link::{CloseCode, ConnectionId, Event, Logic, Output, Target as LinkTarget},
    message::{ClientMessage, Game, Hello, JoinKey, ServerMessage, SignedToken},
    mutation::{Lane, Mutation, PropertySpec, Transaction},
    room::RoomRequest,
    time::Micros,
    update::Cause,
    value::Value,
    versions::Release,
};
use synced_transport::{ClientEndpoint, ClientEndpointConfig, TransportError, Waker, clock};

use super::{Pace, WriteFigures, WriteLoad};

/// The timeout for acknowledgements after the last write.
const ACKNOWLEDGEMENT_TIME_MAX: Micros = Micros::from_secs(10);
const CONNECTION: ConnectionId = ConnectionId(1);
const PROPERTY: PropertyId = PropertyId(0);

/// The server to write to.
#[derive(Debug, Clone)]
pub(crate) struct ClusterTarget {
    /// The leader's URL. Its per-player limits must allow the load.
    pub(crate) url: String,
    /// The game that the server runs.
    pub(crate) game: Game,
}

/// Writes to one server, over one connection.
///
/// # Errors
/// Fails if the server is unreachable, is not the leader, or closes the connection.
pub(crate) fn write_to_cluster(target: &ClusterTarget, load: WriteLoad) -> Outcome<WriteFigures> {
    let address = target
        .url
        .parse()
        .map_err(|error| Failure::new(format!("{}: {error}", target.url)))?;
    let endpoint = ClientEndpoint::new(ClientEndpointConfig::new(address)).map_err(of_transport)?;
    let writer = Writer::new(target.game.clone(), load);
    let handle = endpoint.spawn(writer, Waker::new()).map_err(of_transport)?;
    while !handle.is_finished() {
        std::thread::sleep(Duration::from_millis(50));
    }
    handle.join().map_err(of_transport)?.outcome()
}

fn of_transport(error: TransportError) -> Failure {
    Failure::new(error.to_string())
}

#[derive(Debug)]
struct Writer {
    game: Game,
    load: WriteLoad,
    state: WriterState,
    player: PlayerId,
    began: Micros,
    /// The writes in flight, each with the time from which its latency is measured.
    in_flight: VecDeque<(ClientSeq, Micros)>,
    next: u64,
    figures: WriteFigures,
    outputs: VecDeque<Output>,
    error: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WriterState {
    Connecting,
    /// Waiting until the target node is spawned.
    Joining,
    Writing,
    /// Waiting for the last acknowledgements.
    Waiting {
        until: Micros,
    },
    Over,
}

impl Writer {
    fn new(game: Game, load: WriteLoad) -> Self {
        Self {
            game,
            load,
            state: WriterState::Connecting,
            player: PlayerId::SERVER,
            began: Micros::ZERO,
            in_flight: VecDeque::new(),
            next: 0,
            figures: WriteFigures::default(),
            outputs: [Output::Connect {
                connection: CONNECTION,
                to: LinkTarget::Configured,
            }]
            .into(),
            error: None,
        }
    }

    fn outcome(self) -> Outcome<WriteFigures> {
        self.error
            .map_or(Ok(self.figures), |error| Err(Failure::new(error)))
    }

    fn fail(&mut self, error: impl ToString) {
        self.error = Some(error.to_string());
        self.state = WriterState::Over;
    }

    fn send(&mut self, frame: Result<Bytes, synced_protocol::error::DecodeError>) {
        match frame {
            Ok(bytes) => self.outputs.push_back(Output::Frame {
                connection: CONNECTION,
                bytes,
            }),
            Err(error) => self.fail(error),
        }
    }

    fn propose(&mut self, seq: ClientSeq, mutation: Mutation) {
        let transaction = Transaction::from(mutation);
        self.send(control::encode(&ClientMessage::Propose {
            seq,
            transaction,
        }));
    }

    fn send_hello(&mut self) {
        self.state = WriterState::Joining;
        let hello = Hello {
            game: self.game.clone(),
            player_name: "writer".to_owned(),
            key: JoinKey(u128::from(clock::unix_now().0).to_le_bytes()),
            resume: None,
            token: SignedToken::default(),
            device: None,
            seen: HlcTimestamp::ZERO,
            room: RoomRequest::Default,
            observers: Default::default(),
            has_world: false,
            release: Release::OURS,
        };
        self.send(control::encode_first(&ClientMessage::Hello(hello)));
    }

    fn receive(&mut self, now: Micros, bytes: &[u8]) {
        if self.player == PlayerId::SERVER {
            return match control::decode_first(bytes) {
                Ok(control::FirstFrame::Compatible(ServerMessage::Welcome(welcome))) => {
                    self.welcomed(welcome.player);
                }
                Ok(control::FirstFrame::Compatible(ServerMessage::Leader(_))) => {
                    self.fail("the server is no longer the leader");
                }
                other => self.fail(format!("expected a welcome, got {other:?}")),
            };
        }
        match control::decode(bytes) {
            Ok(ServerMessage::Update(update)) => {
                if let Cause::Proposal { player, seq } = update.cause
                    && player == self.player
                {
                    self.confirmed(now, seq);
                }
            }
            Ok(ServerMessage::Rejected { reason, .. }) => self.fail(reason),
            Ok(ServerMessage::Leader(status)) if status.leader != Some(status.from) => {
                self.fail("the server is no longer the leader");
            }
            Ok(_) => {}
            Err(error) => self.fail(error),
        }
    }

    fn welcomed(&mut self, player: PlayerId) {
        self.player = player;
        let content = PropertySpec {
            path: ".:content".to_owned(),
            lane: Lane::Confirmed,
            value: Value::PackedByteArray(Vec::new()),
        };
        let spawn = spawn_own(self.node(), player, "Cup", vec![content]);
        self.propose(ClientSeq(1), Mutation::Spawn(spawn));
    }

    const fn node(&self) -> NodeId {
        NodeId::spawned(self.player, 1)
    }

    fn confirmed(&mut self, now: Micros, seq: ClientSeq) {
        if self.state == WriterState::Joining {
            self.state = WriterState::Writing;
            self.began = now;
        } else if let Some((_, since)) = self.in_flight.pop_front_if(|(out, _)| *out == seq) {
            self.figures.latencies.record(now.since(since));
        } else {
            self.fail(format!("{seq} was confirmed out of order"));
        }
    }

    fn send_due_writes(&mut self, now: Micros) {
        while self.state == WriterState::Writing {
            let passed = Duration::from_micros(now.since(self.began).0);
            let due = self.load.due(self.next).filter(|_| passed < self.load.span);
            let Some(due) = due else {
                let until = now + ACKNOWLEDGEMENT_TIME_MAX;
                self.state = WriterState::Waiting { until };
                return;
            };
            if due > passed || self.in_flight.len() >= self.load.in_flight_max() {
                return;
            }
            let since = match self.load.pace {
                Pace::PerSecond(_) => self.began + micros(due),
                Pace::InFlight(_) => now,
            };
            self.next += 1;
            let seq = ClientSeq(self.next + 1);
            self.in_flight.push_back((seq, since));
            // Each value differs from the last throughout, or the server would send back an edit.
            let value = Value::PackedByteArray(vec![self.next as u8; self.load.value_bytes]);
            let properties = vec![(PROPERTY, value)];
            let node = self.node();
            self.propose(seq, Mutation::SetProperties { node, properties });
        }
    }

    fn end_when_acknowledged(&mut self, now: Micros) {
        let WriterState::Waiting { until } = self.state else {
            return;
        };
        if self.in_flight.is_empty() || now >= until {
            self.figures.failures += self.in_flight.len() as u64;
            self.figures.span = Duration::from_micros(now.since(self.began).0);
            self.state = WriterState::Over;
            self.send(control::encode(&ClientMessage::Leave));
            self.outputs.push_back(Output::Close {
                connection: CONNECTION,
                code: CloseCode::Done,
            });
        }
    }
}

fn micros(span: Duration) -> Micros {
    Micros(u64::try_from(span.as_micros()).unwrap_or(u64::MAX))
}

impl Logic for Writer {
    fn handle(&mut self, now: Micros, event: Event) {
        match event {
            Event::Connected { .. } => self.send_hello(),
            Event::Frame { bytes, .. } => self.receive(now, &bytes),
            Event::Closed { reason, .. } if self.state != WriterState::Over => self.fail(reason),
            Event::Closed { .. } | Event::Datagram { .. } | Event::Woken | Event::Measured(_) => {}
        }
        self.send_due_writes(now);
        self.end_when_acknowledged(now);
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        match self.state {
            WriterState::Writing if self.in_flight.len() < self.load.in_flight_max() => {
                let due = self.load.due(self.next).unwrap_or(self.load.span);
                Some(self.began + micros(due))
            }
            WriterState::Writing => Some(self.began + micros(self.load.span)),
            WriterState::Waiting { until } => Some(until),
            WriterState::Connecting | WriterState::Joining | WriterState::Over => None,
        }
    }

    fn is_finished(&self) -> bool {
        self.state == WriterState::Over
    }
}
