//! Traces of how servers merge several logs, checked against the TLA+ specification. `tests/model/README.md` describes the format.

use std::collections::BTreeMap;

use serde::Serialize;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex},
    shard::ShardChange,
    time::Micros,
};

use crate::{
    server::{SERVERS_MAX, SimulatedServer},
    system::{EntryHeader, SystemUnderTest},
};

/// The lines of a run. They are kept until its end, when the ranks of their timestamps are known: TLC has numbers of 32 bits.
#[derive(Debug, Default)]
pub(crate) struct MergeTrace {
    lines: Vec<MergeLine>,
    /// The entries of each log that have a line.
    entries: BTreeMap<GroupId, Vec<LogIndex>>,
    closed: BTreeMap<GroupId, HlcTimestamp>,
    merged: BTreeMap<String, [usize; SERVERS_MAX + 1]>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct MergeLine {
    t: u64,
    process: String,
    action: &'static str,
    log: u32,
    stamp: u64,
    kind: &'static str,
    shard: u16,
    merged: Vec<usize>,
}

impl MergeLine {
    fn new(
        now: Micros,
        server: &SimulatedServer<impl SystemUnderTest>,
        action: &'static str,
    ) -> Self {
        Self {
            t: now.0,
            process: format!("{}.{}", server.host.0, server.generation),
            action,
            ..Self::default()
        }
    }
}

impl MergeTrace {
    /// A server is the first to know an entry as committed.
    pub(crate) fn commit(
        &mut self,
        now: Micros,
        server: &SimulatedServer<impl SystemUnderTest>,
        (group, index): (GroupId, LogIndex),
        header: &EntryHeader,
    ) {
        let (kind, shard) = match header.shard_change {
            None => ("change", 0),
            Some(ShardChange::Open { server }) => ("open", server.0),
            Some(ShardChange::Close) => ("close", 0),
            Some(_) => ("other", 0),
        };
        self.entries.entry(group).or_default().push(index);
        self.lines.push(MergeLine {
            log: group.0,
            stamp: header.timestamp.unwrap_or_default().0,
            kind,
            shard,
            ..MergeLine::new(now, server, "commit")
        });
    }

    /// Adds what a server has closed and merged since its last line.
    pub(crate) fn step(&mut self, now: Micros, server: &SimulatedServer<impl SystemUnderTest>) {
        let mut merged = [0; SERVERS_MAX + 1];
        for (group, log) in &server.logs {
            let entries = self.entries.entry(*group).or_default();
            merged[group.0 as usize] = entries.partition_point(|it| *it <= log.progress.merged);
            let closed = self.closed.entry(*group).or_default();
            if *closed < log.progress.closed.hlc {
                *closed = log.progress.closed.hlc;
                self.lines.push(MergeLine {
                    log: group.0,
                    stamp: closed.0,
                    ..MergeLine::new(now, server, "close")
                });
            }
        }
        let line = MergeLine {
            merged: merged.into(),
            ..MergeLine::new(now, server, "merge")
        };
        if self.merged.insert(line.process.clone(), merged) != Some(merged) {
            self.lines.push(line);
        }
    }

    /// The lines, with ranks in place of timestamps.
    pub(crate) fn finish(mut self) -> Vec<MergeLine> {
        let mut stamps: Vec<_> = self.lines.iter().map(|line| line.stamp).collect();
        stamps.sort_unstable();
        stamps.dedup();
        for line in &mut self.lines {
            line.stamp = stamps.partition_point(|stamp| *stamp < line.stamp) as u64;
        }
        self.lines
    }
}
