//! Collects the state of all rooms at one cut from the servers.

use std::{collections::VecDeque, mem};

use synced_events::RoomName;
use synced_protocol::{
    hexadecimal,
    id::{GroupId, ServerId},
    store::StoredGroup,
    time::Micros,
    versions::{Format, UnknownFormat},
};

use super::{
    file::{ServiceBackup, saved_group},
    servers::Servers,
};
use crate::{
    directory::stored::read_directory,
    requests::{
        CopyHead, CopyReport, CutRelation, GetCopies, GetCopyParts, GetService, HoldCut,
        ReleaseCut, Service,
    },
};

/// How far the cut lies ahead, in addition to the time that it takes to reach all servers.
const LEAD: Micros = Micros::from_millis(300);
/// The number of rooms per request. Reading them delays a server's players by about a millisecond.
const BATCH_ROOMS: usize = 16;
/// A room is dead if it has lacked a majority for this long. All transactions that it could still
/// have voted on have then passed their deadline.
pub(crate) const DEAD_AFTER: Micros = Micros::from_secs(4);
/// The time after which a room that has a majority, but no readable state, fails the backup.
const ROOM_TIME_MAX: Micros = Micros::from_secs(30);

/// The result of a [`Collector`].
#[derive(Debug)]
pub struct Collected {
    /// It is complete only if no room is dead. A dead room has its longest remaining log, if any.
    pub backup: ServiceBackup,
    /// The rooms without a majority.
    pub dead: Vec<DeadRoom>,
}

/// A room of which most replicas are lost or do not respond.
#[derive(Debug, Clone)]
pub struct DeadRoom {
    /// The room's group.
    pub group: GroupId,
    /// The room's code.
    pub name: RoomName,
    /// The server with the longest remaining log.
    pub source: Option<ServerId>,
    /// The room's servers that do not respond, and may thus still have their copies.
    pub silent: Vec<ServerId>,
}

/// Why a [`Collector`] has given up. It has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CollectError {
    /// The directory has no majority, or is invalid.
    #[error("the directory cannot be read from a majority of the servers: see `synced status`")]
    NoDirectory,
    /// No server has a group's state at the cut, so another cut is needed.
    #[error("a room was restarted or closed while it was being read: repeat the command")]
    CutLost,
    /// A room has a majority, which does not make progress.
    #[error("room {0} does not commit its log, or cannot be read from disk: see `synced status`")]
    Stalled(RoomName),
    /// The servers run a newer release than this program.
    #[error("this program cannot read the service: {0}")]
    OtherFormat(#[from] UnknownFormat),
}

/// One attempt at reading the whole service.
#[derive(Debug, Default)]
pub struct Collector {
    /// When the servers were first contacted.
    probed_at: Option<Micros>,
    service: Option<Service>,
    pending: VecDeque<Pending>,
    groups: Vec<StoredGroup>,
    dead: Vec<DeadRoom>,
}

#[derive(Debug)]
struct Pending {
    /// `source` and `silent` describe the room once it turns out to be dead. Until then, `silent`
    /// has all of its servers.
    room: DeadRoom,
    /// Since when the room is asked for without a break.
    asked_since: Option<Micros>,
    dead_since: Option<Micros>,
}

/// What the answers for one group allow.
enum Verdict<'a> {
    Take(&'a CopyHead),
    Wait,
    NoMajority(Option<&'a CopyHead>),
    CutLost,
}

impl Collector {
    /// Makes one round of requests. Call it again after a few milliseconds while it returns `None`.
    /// `now` is any monotonic time.
    pub fn step(
        &mut self,
        now: Micros,
        servers: &mut impl Servers,
    ) -> Option<Result<Collected, CollectError>> {
        let Some(cut) = self.service.as_ref().map(|service| service.time) else {
            return self.begin(now, servers).err().map(Err);
        };
        let result = self.read_batch(now, cut, servers);
        let service = self
            .service
            .take_if(|_| result.is_err() || self.pending.is_empty())?;
        for server in servers.ids() {
            let _ = servers.ask(server, ReleaseCut { cut });
        }
        let Self { groups, dead, .. } = mem::take(self);
        let backup = ServiceBackup { service, groups };
        Some(result.map(|()| Collected { backup, dead }))
    }

    /// The first call measures how long it takes to reach all servers, and the second sets the cut.
    fn begin(&mut self, now: Micros, servers: &mut impl Servers) -> Result<(), CollectError> {
        let answers = servers
            .ids()
            .into_iter()
            .filter_map(|server| servers.ask(server, GetService {}).ok());
        let mut service = answers
            .max_by_key(|service| service.time)
            .ok_or(CollectError::NoDirectory)?;
        if let Some(probed_at) = self.probed_at.replace(now) {
            service.time = service.time + LEAD + now.since(probed_at);
            for server in servers.ids() {
                let _ = servers.ask(server, HoldCut { cut: service.time });
            }
            self.service = Some(service);
            self.want(GroupId::DIRECTORY, RoomName(None), Vec::new());
        }
        Ok(())
    }

    fn want(&mut self, group: GroupId, name: RoomName, silent: Vec<ServerId>) {
        self.pending.push_back(Pending {
            room: DeadRoom {
                group,
                name,
                source: None,
                silent,
            },
            asked_since: None,
            dead_since: None,
        });
    }

    fn read_batch(
        &mut self,
        now: Micros,
        cut: Micros,
        servers: &mut impl Servers,
    ) -> Result<(), CollectError> {
        let batch: Vec<_> = self
            .pending
            .drain(..self.pending.len().min(BATCH_ROOMS))
            .collect();
        let (answers, silent) = ask_for_copies(&batch, cut, servers);
        // In reverse, so that the rooms which return to the front keep their order.
        for (position, mut pending) in batch.into_iter().enumerate().rev() {
            let copies: Vec<_> = answers.iter().filter_map(|all| all.get(position)).collect();
            let group = pending.room.group;
            let mut fetch = |head, is_salvage| {
                download(
                    head,
                    GetCopyParts {
                        cut,
                        group,
                        is_salvage,
                        from: 0,
                    },
                    servers,
                )
            };
            match judge(&copies) {
                Verdict::CutLost => return Err(CollectError::CutLost),
                Verdict::Take(head) => {
                    if let Some(stored) = fetch(head, false) {
                        self.add(stored)?;
                        continue;
                    }
                }
                Verdict::Wait if copies.contains(&&CopyReport::Waiting) => {}
                Verdict::Wait => pending.dead_since = None,
                Verdict::NoMajority(_)
                    if now < *pending.dead_since.get_or_insert(now) + DEAD_AFTER =>
                {
                    // Thousands of rooms can be dead, so they wait together.
                    pending.asked_since = None;
                    self.pending.push_back(pending);
                    continue;
                }
                Verdict::NoMajority(_) if group == GroupId::DIRECTORY => {
                    return Err(CollectError::NoDirectory);
                }
                Verdict::NoMajority(best) => {
                    let stored = best.and_then(|head| fetch(head, true));
                    if stored.is_some() == best.is_some() {
                        self.groups.extend(stored);
                        self.dead.push(declare_dead(pending.room, best, &silent));
                        continue;
                    }
                }
            }
            if now > *pending.asked_since.get_or_insert(now) + ROOM_TIME_MAX {
                return Err(match group {
                    GroupId::DIRECTORY => CollectError::NoDirectory,
                    _ => CollectError::Stalled(pending.room.name),
                });
            }
            self.pending.push_front(pending);
        }
        Ok(())
    }

    fn add(&mut self, stored: StoredGroup) -> Result<(), CollectError> {
        Format::of_all(stored.messages())?;
        if stored.group == GroupId::DIRECTORY {
            let directory = read_directory(&stored).map_err(|_| CollectError::NoDirectory)?;
            for room in directory.rooms_from(GroupId::DEFAULT_ROOM) {
                let servers = room.members().chain(room.target.iter().copied());
                self.want(room.id, room.name(), servers.collect());
            }
        }
        self.groups.push(stored);
        Ok(())
    }
}

/// Returns each server's reports in the order of `batch`, and the servers that did not answer.
fn ask_for_copies(
    batch: &[Pending],
    cut: Micros,
    servers: &mut impl Servers,
) -> (Vec<Vec<CopyReport>>, Vec<ServerId>) {
    let request = GetCopies {
        cut,
        groups: batch.iter().map(|wanted| wanted.room.group).collect(),
    };
    let (mut answers, mut silent) = (Vec::new(), Vec::new());
    for server in servers.ids() {
        match servers.ask(server, request.clone()) {
            Ok(copies) => answers.push(copies),
            Err(_) => silent.push(server),
        }
    }
    (answers, silent)
}

fn judge<'a>(copies: &[&'a CopyReport]) -> Verdict<'a> {
    // An empty replica has promised nothing, and may have replaced one with a longer log.
    let heads = || {
        copies.iter().filter_map(|copy| match *copy {
            CopyReport::Held(head) if !head.members.voters.is_empty() => Some(head),
            _ => None,
        })
    };
    let rank = |head: &&CopyHead| {
        (
            head.relation == CutRelation::Captured,
            head.last,
            head.relation == CutRelation::Before,
            // Only a voter can tell whether a room that seems dead still has a leader.
            head.members.voters.contains(&head.replica),
        )
    };
    let best = heads().max_by_key(rank);
    // Any entry after the best log was committed by a majority of that log's members.
    let has_majority = best.is_some_and(|best| {
        best.members
            .has_majority(|voter| heads().any(|head| head.replica == voter))
    });
    match best.map(|best| (best, best.relation)) {
        Some((best, CutRelation::Captured)) => Verdict::Take(best),
        Some((best, CutRelation::Before)) if has_majority => Verdict::Take(best),
        _ if copies.contains(&&CopyReport::Waiting) => Verdict::Wait,
        _ if copies.contains(&&CopyReport::Closed) => Verdict::CutLost,
        Some((_, CutRelation::After)) => Verdict::CutLost,
        _ if has_majority => Verdict::Wait,
        _ => Verdict::NoMajority(best),
    }
}

fn declare_dead(room: DeadRoom, best: Option<&CopyHead>, silent: &[ServerId]) -> DeadRoom {
    let voters = best
        .into_iter()
        .flat_map(|copy| copy.members.voters.iter().chain(&copy.members.outgoing));
    let own: Vec<_> = voters
        .map(|voter| voter.server())
        .chain(room.silent)
        .collect();
    DeadRoom {
        source: best.map(|head| head.replica.server()),
        silent: silent
            .iter()
            .copied()
            .filter(|server| own.contains(server))
            .collect(),
        ..room
    }
}

fn download(
    head: &CopyHead,
    request: GetCopyParts,
    servers: &mut impl Servers,
) -> Option<StoredGroup> {
    let mut parts = Vec::new();
    loop {
        let from = parts.len();
        let next = servers
            .ask(head.replica.server(), GetCopyParts { from, ..request })
            .ok()?;
        for part in next.parts {
            parts.push(hexadecimal::decode(&part)?.into());
        }
        if next.whole {
            return Some(saved_group(request.group, head.last, parts));
        }
    }
}
