//! Visits all rooms of the directory again and again, a few at a time, so that no repair depends
//! on an event. A visit reads only memory, and allocates nothing for a healthy room.

use std::mem;

use synced_protocol::{id::GroupId, time::Micros};

use super::io::ServerIo;
use crate::{
    cluster::Cluster,
    directory::{
        self,
        change::DirectoryChange,
        copies::{self, Copies},
        record::RoomRecord,
    },
    health::{DIRECTORY_NAME, HealthSummary},
};

/// The least time between the end of a round and the start of the next.
const ROUND_INTERVAL: Micros = Micros::from_millis(500);
/// The time between two steps of a round.
const STEP_INTERVAL: Micros = Micros::from_millis(20);
/// The number of rooms that one step visits.
const STEP_ROOMS: usize = 256;
/// A step ends early once it has submitted this many changes to the directory.
const STEP_REPORTS_MAX: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Patrol {
    /// The next room of the round in progress, and the findings so far.
    round: Option<(GroupId, HealthSummary)>,
    step_at: Micros,
    health: HealthSummary,
}

impl Patrol {
    /// Returns the findings of the last complete round.
    pub(super) const fn health(&self) -> &HealthSummary {
        &self.health
    }

    /// A round begins without a deadline of its own, so that an idle hosting game can sleep. The
    /// probes of the clock wake a server with peers ten times per second.
    pub(super) fn deadline(&self) -> Option<Micros> {
        self.round.as_ref().map(|_| self.step_at)
    }

    /// Takes the next step if it is due, and returns those of its rooms that `has_work` selects.
    pub(super) fn step(
        &mut self,
        io: &mut ServerIo<'_>,
        has_work: impl Fn(&RoomRecord, &Copies, &ServerIo<'_>) -> bool,
    ) -> Vec<GroupId> {
        let (mut selected, mut reports) = (Vec::new(), 0);
        if io.now < self.step_at {
            return selected;
        }
        let (first, mut health) = mem::take(&mut self.round)
            .unwrap_or_else(|| (GroupId::DEFAULT_ROOM, directory_health(io.cluster)));
        let state = io.directory.state();
        for (visited, room) in state.rooms_from(first).enumerate() {
            if visited == STEP_ROOMS || reports == STEP_REPORTS_MAX {
                (self.round, self.step_at) = (Some((room.id, health)), io.now + STEP_INTERVAL);
                return selected;
            }
            let copies = Copies::of(room, io.cluster);
            let wanted = copies::wanted(room, state, &io.config.rooms);
            health = health.with(copies.health(wanted), || room.label());
            if !io.cluster.has_failed() {
                reports += usize::from(report_copy(room, io));
                selected.extend(has_work(room, &copies, io).then_some(room.id));
            }
        }
        (self.health, self.step_at) = (health, io.now + ROUND_INTERVAL);
        selected
    }
}

/// Returns a summary that covers only the directory.
pub(crate) fn directory_health(cluster: &Cluster) -> HealthSummary {
    let voters = &cluster.directory().members().voters;
    let health = Copies::of_directory(voters, cluster).health(voters.len());
    HealthSummary::default().with(health, || DIRECTORY_NAME.to_owned())
}

/// Tells the directory the state of this server's copy. Returns `false` if it knows that already.
fn report_copy(room: &RoomRecord, io: &mut ServerIo<'_>) -> bool {
    let replica = io.cluster.replica();
    let state = copies::own_state(room, io.cluster);
    let Some(state) = state.filter(|state| *state != room.copy_state(replica)) else {
        return false;
    };
    let change = DirectoryChange::SetCopy {
        room: room.id,
        replica,
        state,
    };
    directory::submit(io.now, change, io.cluster);
    true
}
