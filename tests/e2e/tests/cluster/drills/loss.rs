//! The loss that a command has announced, read from its output as an operator would.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Instant,
};

use synced_protocol::time::Micros;

use super::{books::ROOMS, clerk::Receipt};

/// A recovered log continues further than this beyond the kept index.
const LOST_ENTRIES_MAX: u64 = 1 << 31;

/// The default is no loss.
#[derive(Debug, Default)]
pub(super) struct Loss {
    /// The last index of each room that may have lost later entries.
    kept: BTreeMap<usize, u64>,
    /// The instant of a backup.
    cut: Option<Micros>,
    /// What was confirmed before this time must be kept, whatever the command has printed.
    safe_until: Option<Instant>,
    /// For each partial transaction, the rooms that have lost it.
    partial: Vec<BTreeSet<usize>>,
}

impl Loss {
    pub(super) fn of_recovery(report: &str, safe_until: Instant) -> Self {
        let row = |line: &str| {
            let room = ROOMS.iter().position(|(code, _)| line.starts_with(code))?;
            let index = line.split_whitespace().nth(2)?.parse().ok()?;
            line.contains("later changes").then_some((room, index))
        };
        let partial = |line: &str| {
            let (_, rooms) = line.split_once(", but lost in ")?;
            Some(
                (0..ROOMS.len())
                    .filter(|room| rooms.contains(ROOMS[*room].0))
                    .collect(),
            )
        };
        Self {
            kept: report.lines().filter_map(row).collect(),
            cut: None,
            safe_until: Some(safe_until),
            partial: report.lines().filter_map(partial).collect(),
        }
    }

    pub(super) fn of_backup(report: &str, started_at: Instant) -> Self {
        let (_, time) = report
            .lines()
            .find_map(|line| line.split_once(" as of "))
            .unwrap();
        let time: jiff::Timestamp = time.parse().unwrap();
        Self {
            cut: Some(Micros(time.as_microsecond().cast_unsigned())),
            safe_until: Some(started_at),
            ..Self::default()
        }
    }

    pub(super) fn covers(&self, room: usize, receipt: Receipt) -> bool {
        let is_dropped =
            |kept: &u64| (kept + 1..kept + LOST_ENTRIES_MAX).contains(&receipt.index.0);
        self.safe_until.is_some_and(|safe| receipt.read_at > safe)
            && (self.kept.get(&room).is_some_and(is_dropped)
                || self.cut.is_some_and(|cut| receipt.time > cut))
    }

    pub(super) fn partial(&self) -> &[BTreeSet<usize>] {
        &self.partial
    }
}
