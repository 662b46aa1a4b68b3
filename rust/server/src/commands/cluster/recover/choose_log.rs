//! Chooses each group's log to recover from, and builds the state of the new replicas.

use std::{fmt, slice};

use synced_consensus::{INDEX_GAP, RecreatedLog, TERM_GAP};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    store::{MemberAddress, Members, StoredGroup},
    time::Micros,
};
use synced_server_core::{StoredRoom, stored_rooms};

use super::survey::{Logs, Survey, last};
use crate::{
    config::{checks::VOTERS_MAX, cluster::initial_members},
    exit::Failure,
};

/// The state of the new replicas.
pub(crate) struct RecoveredLogs {
    pub(crate) incarnation: u32,
    /// Each group in the order of its id, with the server that its log came from.
    pub(crate) groups: Vec<(ServerId, StoredGroup)>,
}

impl RecoveredLogs {
    /// Chooses the most up-to-date log of each group.
    ///
    /// # Errors
    /// Fails if no folder has data, or if the directory or the default room cannot be decoded.
    pub(crate) fn of(
        servers: &[MemberAddress],
        survey: &Survey,
        unix_now: Micros,
    ) -> Result<Self, Failure> {
        let incarnation = incarnation(survey, unix_now);
        let here: Vec<_> = survey.here().map(|folder| folder.server).collect();
        let mut servers = servers.to_vec();
        if servers.len() > VOTERS_MAX {
            // A majority of the voters must be among the recovered servers.
            servers.sort_by_key(|member| !here.contains(&member.peer.server));
        }
        let mut logs = survey.logs();
        let room_logs = logs.split_off(&GroupId::FIRST_ROOM);
        let mut groups = Vec::new();
        for logs in logs.values() {
            let Some((from, best)) = best_of(logs) else {
                continue;
            };
            let recreated = recreate(best, logs, initial_members(&servers, incarnation));
            groups.push((from, recreated.map_err(|error| undecodable(from, &error))?));
        }
        let directory = groups
            .iter()
            .find(|(_, group)| group.group == GroupId::DIRECTORY);
        let listed = directory
            .map(|(from, group)| {
                stored_rooms(slice::from_ref(group)).map_err(|error| undecodable(*from, &error))
            })
            .transpose()?;
        // A room that the directory does not list has been closed.
        for (id, room) in listed.into_iter().flatten() {
            groups.push(recover_room(
                id,
                &room,
                room_logs.get(&id),
                &here,
                incarnation,
            )?);
        }
        if groups.is_empty() {
            return Err(Failure::storage(
                "no folder has data to recover; to start with an empty world, \
                 create a new cluster with `synced cluster init`",
            ));
        }
        Ok(Self {
            incarnation,
            groups,
        })
    }

    /// The groups that a server is a member of.
    pub(crate) fn held_by(&self, server: ServerId) -> Vec<StoredGroup> {
        let replica = ReplicaId::new(server, self.incarnation);
        let groups = self.groups.iter().map(|(_, group)| group);
        let is_member = |members: &Members| {
            members.voters.contains(&replica) || members.learners.contains(&replica)
        };
        groups
            .filter(|group| is_member(&group.snapshot.members))
            .cloned()
            .collect()
    }
}

/// Continues the best log beyond the indexes and terms of all logs.
fn recreate(best: &StoredGroup, logs: &Logs<'_>, members: Members) -> Result<StoredGroup, String> {
    let furthest = logs
        .values()
        .map(|log| last(log).1.0.max(log.hard_state.committed.0));
    let latest = logs
        .values()
        .map(|log| last(log).0.0.max(log.hard_state.term.0));
    let recreated = RecreatedLog {
        members,
        index: LogIndex(furthest.max().unwrap_or_default() + INDEX_GAP),
        term: Term(latest.max().unwrap_or_default() + TERM_GAP),
    };
    let mut former = best.clone();
    let committed = logs.values().map(|log| log.hard_state.committed).max();
    former.hard_state.committed = committed.unwrap_or_default().min(last(best).1);
    let parts = if best.group == GroupId::DIRECTORY {
        best.snapshot.parts.clone()
    } else {
        synced_server_core::rebase_snapshot(&best.snapshot.parts, recreated.index)
            .map_err(|error| error.to_string())?
    };
    Ok(recreated.restore_from(&former, parts))
}

/// Of equal logs, prefers one that knows the members to a replica that was still empty.
fn best_of<'a>(logs: &Logs<'a>) -> Option<(ServerId, &'a StoredGroup)> {
    let best = logs
        .iter()
        .max_by_key(|(_, log)| (last(log), !log.snapshot.members.voters.is_empty()));
    best.map(|(server, log)| (*server, *log))
}

/// Recreates a room on the servers that the directory assigns to it. The members in the room's own
/// snapshot may predate a move, and those servers would delete their copies.
fn recover_room(
    id: GroupId,
    room: &StoredRoom,
    logs: Option<&Logs<'_>>,
    here: &[ServerId],
    incarnation: u32,
) -> Result<(ServerId, StoredGroup), Failure> {
    let mut servers: Vec<_> = room
        .servers
        .iter()
        .copied()
        .filter(|server| here.contains(server))
        .collect();
    let is_placed = !servers.is_empty();
    if !is_placed {
        servers.extend(here.first());
    }
    let voters = servers
        .iter()
        .map(|server| ReplicaId::new(*server, incarnation));
    let members = Members {
        voters: voters.collect(),
        ..Members::default()
    };
    let recovered = logs.and_then(|logs| {
        let (from, best) = best_of(logs)?;
        let group = recreate(best, logs, members.clone()).ok()?;
        // A server keeps a room that is not assigned to it only while the room is running.
        Some((
            from,
            StoredGroup {
                is_unloaded: best.is_unloaded && is_placed,
                ..group
            },
        ))
    });
    if let Some(recovered) = recovered {
        return Ok(recovered);
    }
    eprintln!(
        "warning: no folder has an intact copy of room {}, so it starts with an empty world",
        room.code
    );
    let empty = StoredGroup::new(id, Members::default());
    Ok((
        servers[0],
        recreate(&empty, logs.unwrap_or(&Logs::new()), members).map_err(Failure::internal)?,
    ))
}

fn undecodable(server: ServerId, error: &dyn fmt::Display) -> Failure {
    Failure::storage(format_args!(
        "cannot decode the data of {server}: {error}; remove its data and repeat this command to \
         use another server's log"
    ))
}

/// Returns an incarnation above all known ones. As for any server that lost its state, it is at
/// least the Unix time in seconds.
fn incarnation(survey: &Survey, unix_now: Micros) -> u32 {
    let seconds = u32::try_from(unix_now.0 / 1_000_000).unwrap_or(u32::MAX);
    let known = survey.salvages().flat_map(|salvage| {
        let members = salvage.groups.iter().map(|group| &group.snapshot.members);
        let lists =
            members.flat_map(|members| [&members.voters, &members.outgoing, &members.learners]);
        let replicas = lists.flatten().map(|replica| replica.incarnation());
        replicas.chain([salvage.incarnation_max])
    });
    known
        .max()
        .map_or(seconds, |known| seconds.max(known.saturating_add(1)))
}
