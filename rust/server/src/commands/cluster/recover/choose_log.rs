//! Chooses the log to recover from, and builds the state of the new replicas.

use synced_consensus::{INDEX_GAP, RecreatedLog, TERM_GAP};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId, Term},
    store::{MemberAddress, Members, StoredGroup},
    time::Micros,
};

use super::survey::{Survey, group, last};
use crate::exit::Failure;

/// The state of every new replica.
pub(crate) struct RecoveredLog {
    pub(crate) incarnation: u32,
    pub(crate) group: StoredGroup,
}

impl RecoveredLog {
    /// Chooses the most up-to-date log, and also returns the server that it came from.
    ///
    /// # Errors
    /// Fails if no folder has data, or if the chosen snapshot cannot be decoded.
    pub(crate) fn of(
        servers: &[MemberAddress],
        survey: &Survey,
        unix_now: Micros,
    ) -> Result<(ServerId, Self), Failure> {
        let groups = survey.groups();
        let best = groups.iter().max_by_key(|(_, group)| last(group));
        let (best, former) = best.ok_or_else(|| {
            Failure::storage(
                "no folder has data to recover; to start with an empty world, \
                create a new cluster with `synced cluster init`",
            )
        })?;
        let incarnation = incarnation(survey, unix_now);
        let furthest = groups
            .values()
            .map(|group| last(group).1.0.max(group.hard_state.committed.0));
        let latest = groups
            .values()
            .map(|group| last(group).0.0.max(group.hard_state.term.0));
        let recreated = RecreatedLog {
            members: members(servers, incarnation),
            index: LogIndex(furthest.max().unwrap_or_default() + INDEX_GAP),
            term: Term(latest.max().unwrap_or_default() + TERM_GAP),
        };
        let mut former = (*former).clone();
        let committed = groups
            .values()
            .map(|group| group.hard_state.committed)
            .max();
        former.hard_state.committed = committed.unwrap_or_default().min(last(&former).1);
        let parts = synced_server_core::rebase_snapshot(&former.snapshot.parts, recreated.index);
        let parts = parts.map_err(|error| {
            Failure::storage(format_args!(
                "cannot decode the snapshot of {best}: {error}; \
                remove its data and repeat this command to use another server's log"
            ))
        })?;
        let group = recreated.restore_from(&former, parts);
        Ok((*best, Self { incarnation, group }))
    }
}

/// Returns an incarnation above all known ones. As for any server that lost its state, it is at
/// least the Unix time in seconds.
fn incarnation(survey: &Survey, unix_now: Micros) -> u32 {
    let seconds = u32::try_from(unix_now.0 / 1_000_000).unwrap_or(u32::MAX);
    let known = survey.salvages().flat_map(|salvage| {
        let members = group(salvage).map(|group| &group.snapshot.members);
        let lists = members
            .into_iter()
            .flat_map(|members| [&members.voters, &members.outgoing, &members.learners]);
        let replicas = lists.flatten().map(|replica| replica.incarnation());
        replicas.chain([salvage.incarnation_max])
    });
    known
        .max()
        .map_or(seconds, |known| seconds.max(known.saturating_add(1)))
}

fn members(servers: &[MemberAddress], incarnation: u32) -> Members {
    let voter = |member: &MemberAddress| ReplicaId::new(member.peer.server, incarnation);
    Members {
        voters: servers.iter().map(voter).collect(),
        addresses: servers.to_vec(),
        ..Members::default()
    }
}
