//! A player that writes shared properties at random and records the history.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use synced_client::event::SessionEvent;
use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId},
    mutation::{Guard, Mutation, Rejection, Transaction},
    value::Value,
};
use synced_testbed::{Purpose, Random};

use super::{Operation, RegisterInput, RegisterResponse};
use crate::{Failure, Outcome, headless::HeadlessPlayer};

/// The property that is written.
const PROPERTY: PropertyId = PropertyId(0);
/// The interval between two proposals.
const PROPOSE_INTERVAL: Duration = Duration::from_millis(4);
/// A player stops proposing while this many proposals are pending, as during a long election.
const UNANSWERED_MAX: usize = 256;
/// How often a player polls for events.
const POLL: Duration = Duration::from_micros(500);
/// Timeout for the last responses.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(20);

/// The history of each property, keyed by its node.
pub type Histories = BTreeMap<NodeId, Vec<Operation<RegisterInput, RegisterResponse>>>;

/// A player that writes on a background thread until it is stopped.
pub struct HistoryRecorder {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Outcome<Histories>>,
}

impl HistoryRecorder {
    /// Starts writing to the nodes in `versions`. Times are relative to `origin`. The seed
    /// determines the writes.
    #[must_use]
    pub fn start(
        player: HeadlessPlayer,
        versions: BTreeMap<NodeId, u64>,
        origin: Instant,
        seed: u64,
    ) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let should_stop = stop.clone();
        let mut writer = RecordedWriter {
            player,
            histories: versions.keys().map(|node| (*node, Vec::new())).collect(),
            versions,
            pending: BTreeMap::new(),
            origin,
            random: Random::new(seed, Purpose::Players),
        };
        let thread = thread::spawn(move || {
            writer.write_until(&should_stop)?;
            writer.leave()
        });
        Self { stop, thread }
    }

    /// Waits for the last responses and returns the history.
    ///
    /// # Errors
    /// Fails if the player's session ended early.
    pub fn end(self) -> Outcome<Histories> {
        self.stop.store(true, Ordering::Relaxed);
        let ended = self.thread.join();
        ended.unwrap_or_else(|_| Err(Failure::new("a player's thread panicked")))
    }
}

struct RecordedWriter {
    player: HeadlessPlayer,
    versions: BTreeMap<NodeId, u64>,
    histories: Histories,
    /// The operation of each pending proposal.
    pending: BTreeMap<ClientSeq, (NodeId, usize)>,
    origin: Instant,
    random: Random,
}

impl RecordedWriter {
    fn write_until(&mut self, stop: &AtomicBool) -> Outcome {
        let mut next = Instant::now();
        while !stop.load(Ordering::Relaxed) {
            if Instant::now() >= next && self.pending.len() < UNANSWERED_MAX {
                self.propose();
                next += PROPOSE_INTERVAL;
            }
            self.listen()?;
            thread::sleep(POLL);
        }
        let deadline = Instant::now() + ANSWER_TIME_MAX;
        while !self.pending.is_empty() && Instant::now() < deadline {
            self.listen()?;
            thread::sleep(POLL);
        }
        Ok(())
    }

    fn leave(self) -> Outcome<Histories> {
        self.player.leave()?;
        Ok(self.histories)
    }

    fn propose(&mut self) {
        let index = self.random.index(self.versions.len());
        let Some((&node, &version)) = self.versions.iter().nth(index) else {
            return;
        };
        let input = match self.random.below(4) {
            0 => RegisterInput::Write,
            _ => RegisterInput::WriteIf(version),
        };
        let mut transaction = Transaction::from(Mutation::SetProperties {
            node,
            properties: vec![(PROPERTY, Value::Int(self.random.next_u64().cast_signed()))],
        });
        if let RegisterInput::WriteIf(version) = input {
            transaction.guards.push(Guard::VersionIs {
                node,
                property: PROPERTY,
                version: synced_protocol::id::LogIndex(version),
            });
        }
        let invoked_at = self.now();
        let seq = self.player.propose(transaction);
        let operations = self.histories.entry(node).or_default();
        self.pending.insert(seq, (node, operations.len()));
        operations.push(Operation {
            invoked_at,
            input,
            response: None,
        });
    }

    fn listen(&mut self) -> Outcome {
        while let Some(event) = self.player.next_event() {
            match event {
                SessionEvent::PropertySet { node, version, .. } => {
                    self.versions.insert(node, version.0);
                }
                SessionEvent::CommitEnd(end) => {
                    if let Some(seq) = end.own {
                        self.respond(seq, RegisterResponse::Written(end.log_index.0));
                    }
                }
                SessionEvent::Rejected { seq, reason } => self.rejected(seq, reason)?,
                // The operation remains without a response.
                SessionEvent::OutcomeUnknown { seq } => drop(self.pending.remove(&seq)),
                SessionEvent::Ended(reason) => {
                    return Err(Failure::new(format!("a session ended: {reason:?}")));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rejected(&mut self, seq: ClientSeq, reason: Rejection) -> Outcome {
        match reason {
            Rejection::GuardFailed(_) => self.respond(seq, RegisterResponse::Refused),
            other => return Err(Failure::new(format!("a write was rejected: {other}"))),
        }
        Ok(())
    }

    fn respond(&mut self, seq: ClientSeq, response: RegisterResponse) {
        let at = self.now();
        if let Some((node, index)) = self.pending.remove(&seq)
            && let Some(operation) = self
                .histories
                .get_mut(&node)
                .and_then(|all| all.get_mut(index))
        {
            operation.response = Some((at, response));
        }
    }

    fn now(&self) -> u64 {
        self.origin.elapsed().as_nanos() as u64
    }
}
