//! A session that proposes whatever it is given, and records what it receives.

use bytes::Bytes;
use synced_client::{
    Session,
    command::SessionCommand,
    event::{EndReason, SessionEvent},
};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    intent::Outcome,
    link::{Event, Logic, Output},
    message::Refusal,
    mutation::{Mutation, Transaction},
    time::Micros,
};
use synced_world::World;

#[derive(Debug)]
pub(super) struct Client {
    session: Session,
    /// The id of the last scene that the player has spawned, once the player has joined.
    last_spawned: Option<NodeId>,
    last_seq: ClientSeq,
    received: Vec<Bytes>,
    /// How each proposal has ended: the code of a rejection, or the kind of success.
    answers: Vec<&'static str>,
}

impl Client {
    pub(super) const fn new(session: Session) -> Self {
        Self {
            session,
            last_spawned: None,
            last_seq: ClientSeq(0),
            received: Vec::new(),
            answers: Vec::new(),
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

    pub(super) fn propose(&mut self, now: Micros, transaction: Transaction) {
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

    pub(super) fn command(&mut self, now: Micros, command: SessionCommand) {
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
        self.session.poll_output()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        self.session.poll_deadline()
    }

    fn is_finished(&self) -> bool {
        self.session.is_finished()
    }
}
