//! Checks a recovery or a restore against its own report.
//!
//! The audit takes its reference rooms back to the entries that the report names, and then finishes
//! the transactions that the report lists. Each of these steps passes the usual checks. Every order
//! must then be whole, and each recovered world must equal its reference.

use std::mem;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::LogIndex,
    intent::{Abort, Outcome, Record},
    message::{Change, LogEntry},
    mutation::Rejection,
    replica,
    room::RoomCode,
    store::{EntryKind, RaftEntry},
    time::Micros,
    versions::Format,
};
use synced_server_core::recovery::PartialTransaction;
use synced_world::{SHARED_COMMITS_MAX, World};

use super::{
    Audit,
    history::{History, Recovered},
    room_log::RoomLog,
};
use crate::{
    bank::{customer::order_of, nodes::number},
    checker::violation::{Invariant, Violation, ensure},
};

impl Audit {
    /// Returns the last committed change of a room for which `accepts` holds.
    pub fn last_change(
        &self,
        room: RoomCode,
        accepts: impl Fn(&RaftEntry, HlcTimestamp) -> bool,
    ) -> LogIndex {
        let history = self.histories.as_ref().and_then(|all| all.get(&room));
        let last = history.and_then(|history| {
            history
                .changes()
                .rfind(|(raft, entry)| accepts(raft, entry.hlc))
        });
        last.map_or(LogIndex::ZERO, |(raft, _)| raft.index)
    }

    /// Takes these rooms to the states that their reports describe.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn rewind(
        &mut self,
        now: Micros,
        rooms: &[Recovered<'_>],
        partial: &[PartialTransaction],
    ) -> Result<(), Violation> {
        let earlier: Vec<_> = rooms
            .iter()
            .map(|room| self.truncate(room))
            .collect::<Result<_, _>>()?;
        if !rooms.iter().all(|room| room.report.is_complete) {
            // The players may have been told of outcomes that are reported as lost.
            self.decisions.clear();
            self.known.clear();
            let undone = self
                .orders
                .values_mut()
                .filter(|order| !order.has_run_anywhere());
            undone.for_each(|order| order.told = None);
        }
        for (room, earlier) in rooms.iter().zip(earlier) {
            self.finish(now, room)
                .map_err(|violation| violation.found_at(format_args!("{:?}", room.report)))?;
            self.rooms
                .entry(room.code)
                .or_default()
                .take_states(earlier);
        }
        self.check_whole(partial)
    }

    /// Undoes the entries that are not kept, and returns the previous reference.
    fn truncate(&mut self, room: &Recovered<'_>) -> Result<RoomLog, Violation> {
        let Recovered {
            code,
            report,
            entries,
            available,
        } = room;
        let confirmed = self.last_change(*code, |_, _| true);
        let history = self
            .histories
            .get_or_insert_default()
            .entry(*code)
            .or_default();
        let first_other = history.first_difference(entries);
        let end = first_other.into_iter().fold(report.kept.next(), Ord::min);
        ensure!(
            (!report.is_complete || confirmed < end) && (report.undone > 0 || *available < end),
            NothingLost,
            "{confirmed} was confirmed and {available} was available, but the result is {report:?}"
        );
        let world = history.truncate(end);
        for (leg, run_at) in self.orders.values_mut().flat_map(|order| &mut order.legs) {
            run_at.take_if(|at| leg.room == *code && *at >= end);
        }
        Ok(mem::replace(
            self.rooms.entry(*code).or_default(),
            RoomLog::starting_with(world),
        ))
    }

    /// Commits the kept entries that were not committed yet, and the reported outcomes.
    fn finish(
        &mut self,
        now: Micros,
        Recovered {
            code,
            report,
            entries,
            ..
        }: &Recovered<'_>,
    ) -> Result<(), Violation> {
        let known = self.world(*code).map_or(LogIndex::ZERO, World::log_index);
        for entry in entries
            .iter()
            .filter(|entry| known < entry.index && entry.index <= report.kept)
        {
            self.commit(now, *code, report.group, entry)?;
        }
        ensure!(
            !report.completed.is_empty()
                || self.world(*code).map(World::digest) == Some(report.digest),
            SameState,
            "the kept entries lead to another world"
        );
        let commit = Outcome::Committed {
            arrived: Vec::new(),
        };
        let abort = Outcome::Aborted(Abort {
            part: None,
            reason: Rejection::TooMany,
        });
        let outcomes = report.completed.iter().map(|id| (*id, commit.clone()));
        let outcomes = outcomes.chain(report.aborted.iter().map(|id| (*id, abort.clone())));
        for (step, (id, outcome)) in (1..).zip(outcomes) {
            let entry = LogEntry::new(
                HlcTimestamp::from_physical(report.kept_until + Micros(step)),
                Change::BetweenRooms(Box::new(Record::Resolve { id, outcome })),
            );
            let raft = RaftEntry {
                index: LogIndex(report.kept.0 + step),
                term: id.term,
                kind: EntryKind::Normal,
                data: replica::encode(Format::NEWEST, &entry).unwrap_or_default(),
            };
            self.commit(now, *code, report.group, &raft)?;
        }
        Ok(())
    }

    /// Checks that exactly the reported orders have lost a leg, and stops expecting those legs.
    fn check_whole(&mut self, partial: &[PartialTransaction]) -> Result<(), Violation> {
        let mut found = Vec::new();
        for (&id, order) in self
            .orders
            .iter_mut()
            .filter(|(_, order)| order.has_run_anywhere())
        {
            for (leg, run_at) in order.legs.iter_mut().filter(|(_, at)| at.is_none()) {
                let mut open = self.rooms[&leg.room].world().intents().open();
                if open.any(|intent| order_of(&intent.part.transaction) == Some(id)) {
                    continue;
                }
                let is_reported = partial.iter().any(|reported| {
                    Some(reported.id) == order.transaction
                        && reported.lost_in.iter().any(|room| room.0 == Some(leg.room))
                });
                ensure!(
                    is_reported || partial.len() >= SHARED_COMMITS_MAX,
                    Conservation,
                    "room {} has lost its part of order {id:x}, which is not reported",
                    leg.room
                );
                *run_at = Some(LogIndex::ZERO);
                found.extend(order.transaction);
            }
        }
        ensure!(
            partial.iter().all(|reported| found.contains(&reported.id)),
            Conservation,
            "a whole transaction is among {partial:?}"
        );
        Ok(())
    }

    /// Compares the first world of a room's new log with the [rewound](Self::rewind) reference.
    ///
    /// # Errors
    /// Returns the violated invariant.
    pub fn restart(&mut self, room: RoomCode, world: World) -> Result<(), Violation> {
        // The completed parts have other versions than in the reference.
        let content = |world: &World| -> Vec<_> {
            world
                .nodes()
                .map(|node| (node.id(), node.owner(), number(node)))
                .collect()
        };
        let log = self.rooms.entry(room).or_default();
        ensure!(
            content(log.world()) == content(&world),
            SameState,
            "room {room} does not continue with the reported state"
        );
        log.restart(world.clone());
        self.histories
            .get_or_insert_default()
            .insert(room, History::starting_with(world));
        Ok(())
    }
}
