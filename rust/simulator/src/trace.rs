//! Traces of the Raft replicas, checked against the TLA+ specification. `tests/model/README.md`
//! describes the format.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

use serde::Serialize;
use synced_protocol::id::ReplicaId;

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
