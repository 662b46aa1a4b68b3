//! A player that writes shared properties at random and records the history.

use std::{
    collections::BTreeMap,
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
use crate::{
    Failure, Outcome,
    bot::{Bot, Tolerance},
    workload::{self, Missed, Rate, Workload},
};

/// The property that is written.
const PROPERTY: PropertyId = PropertyId(0);
/// The interval between two proposals.
const PROPOSE_INTERVAL: Duration = Duration::from_millis(4);
/// A player stops proposing while this many proposals are pending, as during a long election.
const UNANSWERED_MAX: usize = 256;
/// How often a player polls for events.
const POLL: Duration = Duration::from_micros(500);

/// The history of each property, keyed by its node.
pub type Histories = BTreeMap<NodeId, Vec<Operation<RegisterInput, RegisterResponse>>>;

/// A player that writes on a background thread until it is stopped.
pub struct HistoryRecorder(Workload<RecordedWriter>);

impl HistoryRecorder {
    /// Starts writing to the nodes in `versions`. Times are relative to `origin`. The seed
    /// determines the writes.
    #[must_use]
    pub fn start(player: Bot, versions: BTreeMap<NodeId, u64>, origin: Instant, seed: u64) -> Self {
        let writer = RecordedWriter {
            histories: versions.keys().map(|node| (*node, Vec::new())).collect(),
            versions,
            pending: BTreeMap::new(),
            origin,
            random: Random::new(seed, Purpose::Players),
        };
        let rate = Rate {
            interval: PROPOSE_INTERVAL,
            poll: POLL,
            missed: Missed::MakeUp,
        };
        let bots = vec![player.tolerating(Tolerance::Rejections)];
        Self(Workload::start(bots, writer, rate))
    }

    /// Waits for the last responses and returns the history.
    ///
    /// # Errors
    /// Fails if the player's session ended early.
    pub fn end(self) -> Outcome<Histories> {
        Ok(self.0.end()?.histories)
    }
}

struct RecordedWriter {
    versions: BTreeMap<NodeId, u64>,
    histories: Histories,
    /// The operation of each pending proposal.
    pending: BTreeMap<ClientSeq, (NodeId, usize)>,
    origin: Instant,
    random: Random,
}

impl workload::Operation for RecordedWriter {
    fn write(&mut self, bots: &mut [Bot]) {
        if self.pending.len() < UNANSWERED_MAX {
            self.propose(&mut bots[0]);
        }
    }

    fn observe(&mut self, _bot: usize, event: &SessionEvent) -> Outcome {
        match *event {
            SessionEvent::PropertySet { node, version, .. } => {
                self.versions.insert(node, version.0);
            }
            SessionEvent::CommitEnd(end) => {
                if let Some(seq) = end.own {
                    self.respond(seq, RegisterResponse::Written(end.log_index.0));
                }
            }
            SessionEvent::Rejected { seq, ref reason } => self.rejected(seq, reason)?,
            // The operation remains without a response.
            SessionEvent::OutcomeUnknown { seq } => drop(self.pending.remove(&seq)),
            _ => {}
        }
        Ok(())
    }
}

impl RecordedWriter {
    fn propose(&mut self, bot: &mut Bot) {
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
        let seq = bot.propose(transaction);
        let operations = self.histories.entry(node).or_default();
        self.pending.insert(seq, (node, operations.len()));
        operations.push(Operation {
            invoked_at,
            input,
            response: None,
        });
    }

    fn rejected(&mut self, seq: ClientSeq, reason: &Rejection) -> Outcome {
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
