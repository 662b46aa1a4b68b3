//! A session that sends whatever it is given, and records what it sends and receives.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_client::{
    Session,
    command::SessionCommand,
    event::{EndReason, SessionEvent},
};
use synced_protocol::{
    control::{self, FirstFrame},
    id::{ClientSeq, NodeId},
    intent::Outcome,
    link::{ConnectionId, Event, Logic, Output},
    message::{ClientMessage, Refusal, ResumeToken, ServerMessage},
    mutation::{Mutation, Transaction},
    time::Micros,
};
use synced_world::World;

use super::coverage::Coverage;

/// One thing that a player does.
#[derive(Debug)]
pub(super) enum Move {
    Propose(Transaction),
    Command(SessionCommand),
    /// A frame or a datagram that bypasses the checks of the session.
    Frame(Box<ClientMessage>),
    Datagram(Vec<u8>),
}

#[derive(Debug)]
pub(super) struct Client {
    session: Session,
    /// The id of the last scene that the player has spawned, once the player has joined.
    last_spawned: Option<NodeId>,
    last_seq: ClientSeq,
    received: Vec<Bytes>,
    /// How each proposal has ended: the code of a rejection, or the kind of success.
    answers: Vec<&'static str>,
    /// The connection on which the session has last sent a frame.
    connection: Option<ConnectionId>,
    /// The frame that replaces the hello. The session then hears nothing more.
    opening: Option<ClientMessage>,
    forged: VecDeque<Output>,
    coverage: Coverage,
}

impl Client {
    pub(super) fn new(session: Session, opening: Option<ClientMessage>) -> Self {
        Self {
            session,
            last_spawned: None,
            last_seq: ClientSeq(0),
            received: Vec::new(),
            answers: Vec::new(),
            connection: None,
            opening,
            forged: VecDeque::new(),
            coverage: Coverage::default(),
        }
    }

    /// Returns the player's view and the id of its next scene, once it has joined.
    pub(super) fn view(&self) -> Option<(&World, NodeId)> {
        Some((self.session.world()?, NodeId(self.last_spawned?.0 + 1)))
    }

    /// All frames and datagrams, in order.
    pub(super) fn received(&self) -> &[Bytes] {
        &self.received
    }

    pub(super) fn answers(&self) -> &[&'static str] {
        &self.answers
    }

    pub(super) const fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    pub(super) fn session_time(&self, now: Micros) -> Micros {
        self.session.session_time(now).unwrap_or_default()
    }

    /// The token of the first welcome.
    pub(super) fn token(&self) -> Option<ResumeToken> {
        match control::decode_first(self.received.first()?) {
            Ok(FirstFrame::Compatible(ServerMessage::Welcome(welcome))) => Some(welcome.token),
            _ => None,
        }
    }

    pub(super) fn make(&mut self, now: Micros, next: Move) {
        match (next, self.connection) {
            (Move::Propose(transaction), _) => self.propose(now, transaction),
            (Move::Command(command), _) => self.command(now, command),
            (Move::Frame(message), Some(connection)) => self.forged.extend(
                control::encode(&*message).map(|bytes| Output::Frame { connection, bytes }),
            ),
            (Move::Datagram(bytes), Some(connection)) => self.forged.push_back(Output::Datagram {
                connection,
                bytes: bytes.into(),
            }),
            (_, None) => {}
        }
    }

    const fn is_detached(&self) -> bool {
        self.opening.is_some() && self.connection.is_some()
    }

    fn propose(&mut self, now: Micros, transaction: Transaction) {
        let scenes = transaction
            .steps
            .iter()
            .filter_map(Mutation::spawner)
            .count();
        self.last_spawned = self.last_spawned.map(|id| NodeId(id.0 + scenes as u64));
        self.last_seq = self.last_seq.next();
        let (seq, transaction) = (self.last_seq, Box::new(transaction));
        self.command(now, SessionCommand::Propose { seq, transaction });
    }

    fn command(&mut self, now: Micros, command: SessionCommand) {
        self.session.command(now, command);
        self.session.command(now, SessionCommand::EndFrame);
        self.handle(now, Event::Woken);
    }
}

impl Logic for Client {
    fn handle(&mut self, now: Micros, event: Event) {
        if let Event::Frame { bytes, .. } | Event::Datagram { bytes, .. } = &event {
            self.received.push(bytes.clone());
        }
        if self.is_detached() {
            return;
        }
        if let Event::Closed { connection, .. } = &event {
            self.connection.take_if(|own| own == connection);
        }
        self.session.handle(now, event);
        while let Some(event) = self.session.poll_event() {
            match event {
                SessionEvent::Joined(joined) if !joined.resumed => {
                    self.last_spawned =
                        Some(NodeId::spawned(joined.player, joined.last_spawn_counter));
                    self.last_seq = ClientSeq(0);
                }
                SessionEvent::CommitEnd(end) if end.own.is_some() => self.answers.push("confirmed"),
                SessionEvent::Rejected { reason, .. } => self.answers.push(reason.code()),
                SessionEvent::Outcome { outcome, .. } => self.answers.push(match *outcome {
                    Outcome::Committed { arrived } if arrived.is_empty() => "committed",
                    Outcome::Committed { .. } => "transferred",
                    Outcome::Aborted(abort) => abort.reason.code(),
                }),
                SessionEvent::Ended(EndReason::Refused(
                    Refusal::Removed { .. } | Refusal::Banned { .. },
                )) => self.answers.push("kicked"),
                _ => {}
            }
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        let mut output = self
            .forged
            .pop_front()
            .or_else(|| self.session.poll_output())?;
        match &mut output {
            Output::Frame { connection, bytes } => {
                if let Some(opening) = &self.opening {
                    *bytes = control::encode_first(opening).ok()?;
                }
                self.connection = Some(*connection);
                self.coverage.add_frame(bytes);
            }
            Output::Datagram { bytes, .. } => self.coverage.add_datagram(bytes),
            Output::Close { connection, .. } => {
                self.connection.take_if(|own| own == connection);
            }
            Output::Connect { .. } => {}
        }
        Some(output)
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.session.poll_deadline().filter(|_| !self.is_detached())
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}
