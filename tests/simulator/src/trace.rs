//! Traces of the Raft replicas and of transactions between rooms, checked against the TLA+
//! specifications. `tests/model/README.md` describes the formats.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

use serde::Serialize;
use synced_protocol::{
    id::{GroupId, ReplicaId},
    time::Micros,
};

/// Writes a trace to a file.
#[derive(Debug)]
pub struct RaftTrace {
    file: BufWriter<File>,
    last: BTreeMap<ReplicaId, TraceLine>,

    /// The first error while writing.
    error: Option<io::Error>,
}

/// The action of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum TraceAction {
    /// The process started.
    Start,
    /// The state changed.
    Step,
    /// The process crashed or stopped.
    Crash,
    /// The disk was lost as well.
    Lost,
}

/// One line of a trace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TraceLine {
    /// Virtual time in microseconds.
    pub t: u64,
    /// The replica.
    pub replica: String,
    /// The action.
    pub action: TraceAction,
    /// The term in the hard state.
    pub term: u64,
    /// The vote in the hard state; empty for none.
    pub vote: String,
    /// `leader`, `candidate`, `follower` or `down`.
    pub role: &'static str,
    /// The last entry's index.
    pub log_len: u64,
    /// The last entry's term.
    pub last_term: u64,
    /// The commit index.
    pub commit: u64,
    /// The voters.
    pub voters: Vec<String>,
    /// The outgoing voters during a joint membership change.
    pub outgoing: Vec<String>,
    /// The replicas that hold a lease.
    pub serving: Vec<String>,
}

/// One line of a trace of transactions: a committed record, an answer to a player, or a closure.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize)]
pub struct TransactionLine {
    /// Virtual time in microseconds.
    pub t: u64,
    /// `prepare`, `prevent`, `resolve`, `forget`, `told` or `close`.
    pub action: &'static str,
    /// The room's group.
    pub room: String,
    /// The term of the entry.
    pub term: u64,
    /// The transaction.
    pub tx: String,
    /// The transaction's home.
    pub home: String,
    /// The home's term at the start of the transaction.
    pub tx_term: u64,
    /// The player's proposal, for the home's intent and for answers.
    pub proposal: String,
    /// The participants, for the home's intent.
    pub rooms: Vec<String>,
    /// The nodes that an accepted intent locks exclusively.
    pub locks: Vec<String>,
    /// Whether the entry is stamped after the transaction's deadline.
    pub late: bool,
    /// The effect of the action.
    pub result: &'static str,
}

impl TransactionLine {
    /// Creates a line that names no transaction.
    #[must_use]
    pub fn new(now: Micros, action: &'static str, room: GroupId, result: &'static str) -> Self {
        Self {
            t: now.0,
            action,
            room: room.0.to_string(),
            result,
            ..Self::default()
        }
    }
}

impl RaftTrace {
    /// Creates the file.
    ///
    /// # Errors
    /// Returns an error if the file cannot be created.
    pub fn create(path: &Path) -> io::Result<Self> {
        Ok(Self {
            file: BufWriter::new(File::create(path)?),
            last: BTreeMap::new(),

            error: None,
        })
    }

    /// The last line of a replica.
    #[must_use]
    pub fn last(&self, replica: ReplicaId) -> Option<&TraceLine> {
        self.last.get(&replica)
    }

    /// Writes a line, unless it is a step that changed nothing.
    pub fn add(&mut self, replica: ReplicaId, line: TraceLine) {
        let is_unchanged = self.last.get(&replica).is_some_and(|last| {
            let TraceLine { t, action, .. } = last.clone();
            line.action == TraceAction::Step
                && TraceLine {
                    t,
                    action,
                    ..line.clone()
                } == *last
        });
        if is_unchanged {
            return;
        }
        if let Err(error) = self.write(&line) {
            self.error.get_or_insert(error);
        }
        self.last.insert(replica, line);
    }

    fn write(&mut self, line: &impl Serialize) -> io::Result<()> {
        serde_json::to_writer(&mut self.file, line)?;
        self.file.write_all(b"\n")
    }

    /// Flushes the file.
    ///
    /// # Errors
    /// Returns the first error that occurred while writing.
    pub fn finish(mut self) -> io::Result<()> {
        match self.error.take() {
            Some(error) => Err(error),
            None => self.file.flush(),
        }
    }
}

/// The name of a replica in traces, `SERVER.INCARNATION`.
#[must_use]
pub fn replica_name(replica: ReplicaId) -> String {
    format!("{}.{}", replica.server().0, replica.incarnation())
}

/// The names of replicas in traces.
#[must_use]
pub fn replica_names(replicas: &[ReplicaId]) -> Vec<String> {
    replicas.iter().copied().map(replica_name).collect()
}
