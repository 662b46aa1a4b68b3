//! This server's part in a [backup of the service](crate::backup): keeps the state of its replicas
//! at a cut, and hands it out.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use bytes::Bytes;
use synced_consensus::{GroupPresence, GroupStatus};
use synced_protocol::{
    error::DecodeError, hexadecimal, hlc::HlcTimestamp, id::GroupId, message::LogEntry, replica,
    store::StoredGroup, time::Micros, versions::Format,
};
use synced_world::World;

use super::recovery::salvage;
use crate::{
    directory::{
        change::{DirectoryChange, DirectoryEntry},
        state::DirectoryState,
    },
    requests::{
        CopyHead, CopyParts, CopyReport, CutRelation, Empty, GetCopies, GetCopyParts, RequestError,
    },
    room::log::{restore::snapshot_stamp, snapshot::ReplicaParts},
    room_table::{Rooms, io::ServerIo},
};

/// A cut is released after this long without a request, because its command has been interrupted.
const IDLE_TIME_MAX: Micros = Micros::from_secs(60);
/// The number of backups that can run at the same time.
const CUTS_MAX: usize = 4;
/// No further snapshots of unloaded rooms are kept for a cut beyond this many bytes.
const READ_BYTES_MAX: usize = 32 << 20;
/// The number of parts that are encoded at once, which delays the players of all rooms.
const PARTS_PER_RESPONSE: usize = 4;

type Parts = Box<dyn Iterator<Item = Result<Bytes, DecodeError>> + Send>;

#[derive(Debug, Default)]
pub(crate) struct Cuts {
    held: BTreeMap<Micros, Cut>,
    /// The unloaded rooms that the store is reading. This outlasts the cuts, because such a result
    /// must never be taken for that of a load.
    reading: BTreeSet<GroupId>,
}

#[derive(Debug, Default)]
struct Cut {
    used_at: Micros,
    /// The groups that have passed the cut.
    captured: BTreeMap<GroupId, (CopyHead, State)>,
    /// The unloaded rooms of the last request.
    reads: BTreeMap<GroupId, Read>,
    download: Option<Download>,
}

#[derive(Debug)]
enum Read {
    Requested,
    Failed,
    Done(StoredGroup),
}

/// The state of a group. Copies share their nodes and records with the original.
#[derive(Debug, Clone)]
enum State {
    Directory(Box<DirectoryState>),
    Room(Box<World>, HlcTimestamp),
    Stored(Vec<Bytes>),
}

struct Download {
    group: GroupId,
    sent: usize,
    parts: Parts,
}

impl fmt::Debug for Download {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Download({}, {})", self.group, self.sent)
    }
}

impl Cuts {
    /// Releases the abandoned cuts, and returns whether any is left.
    pub(crate) fn is_holding(&mut self, now: Micros) -> bool {
        !self.held.is_empty() && {
            self.held.retain(|_, cut| now < cut.used_at + IDLE_TIME_MAX);
            !self.held.is_empty()
        }
    }

    /// Keeps a group's state for each cut that this entry is about to pass.
    pub(crate) fn before_commit(
        &mut self,
        group: GroupId,
        entry: &[u8],
        rooms: &Rooms,
        io: &ServerIo<'_>,
    ) {
        let Some(before) = changed_at(group, rooms, io) else {
            return;
        };
        if group != GroupId::DIRECTORY {
            if self.held.range(before..).next().is_some()
                && let Ok(LogEntry { hlc, .. }) = replica::decode(entry)
            {
                self.capture(group, hlc.physical(), rooms, io);
            }
        } else if let Ok(DirectoryEntry { at, change }) = replica::decode(entry) {
            self.capture(group, at, rooms, io);
            // A closed room is deleted without another entry of its own.
            if let DirectoryChange::Close { room, .. } = change
                && let Some(intents) = rooms.world(room).map(World::intents)
                && intents.is_idle()
                && at < intents.sealed_until()
            {
                self.capture(room, at, rooms, io);
            }
        }
    }

    fn capture(&mut self, group: GroupId, until: Micros, rooms: &Rooms, io: &ServerIo<'_>) {
        for (&time, cut) in self.held.range_mut(..until) {
            if let Some(state) = State::before(time, group, rooms, io)
                && let Some(status) = io.cluster.consensus().status(group)
            {
                cut.captured
                    .insert(group, (head(status, CutRelation::Captured), state));
            }
        }
    }

    pub(crate) fn is_reading(&self, group: GroupId) -> bool {
        self.reading.contains(&group)
    }

    pub(crate) fn on_read(&mut self, group: GroupId, stored: Option<StoredGroup>) {
        self.reading.remove(&group);
        for cut in self.held.values_mut() {
            if matches!(cut.reads.get(&group), Some(Read::Requested)) {
                cut.reads.remove(&group);
                if cut.has_space() {
                    cut.reads
                        .insert(group, stored.clone().map_or(Read::Failed, Read::Done));
                }
            }
        }
    }

    pub(super) fn hold(&mut self, time: Micros, now: Micros) -> Empty {
        touch(&mut self.held, time, now);
        Empty {}
    }

    pub(super) fn release(&mut self, time: Micros) -> Empty {
        self.held.remove(&time);
        Empty {}
    }

    pub(super) fn copies(
        &mut self,
        request: &GetCopies,
        rooms: &mut Rooms,
        io: &mut ServerIo<'_>,
    ) -> Vec<CopyReport> {
        let (time, cut) = (request.cut, touch(&mut self.held, request.cut, io.now));
        cut.reads.retain(|group, _| request.groups.contains(group));
        // Whatever this server helps to commit from now on has only effects after the cut.
        let has_passed = io.cluster.stamp(io.now).physical() > time;
        let describe = |&group: &GroupId| {
            if let Some((head, _)) = cut.captured.get(&group) {
                return CopyReport::Held(head.clone());
            }
            match io.cluster.consensus().presence(group) {
                _ if !has_passed => CopyReport::Waiting,
                _ if rooms.is_damaged(group) => CopyReport::Absent,
                GroupPresence::Absent if io.directory.state().was_removed(group) => {
                    CopyReport::Closed
                }
                GroupPresence::Absent => CopyReport::Absent,
                GroupPresence::Loading => CopyReport::Waiting,
                GroupPresence::Running => describe_running(time, group, rooms, io),
                GroupPresence::Unloaded => match cut.reads.get(&group) {
                    Some(Read::Done(stored)) => describe_stored(time, stored, io),
                    Some(Read::Failed) => CopyReport::Absent,
                    _ if io.cluster.failure().is_some() => CopyReport::Absent,
                    _ => {
                        if cut.has_space() && self.reading.insert(group) {
                            cut.reads.insert(group, Read::Requested);
                            io.cluster.consensus_mut().read_group(group);
                        }
                        CopyReport::Waiting
                    }
                },
            }
        };
        request.groups.iter().map(describe).collect()
    }

    pub(super) fn parts(
        &mut self,
        request: &GetCopyParts,
        rooms: &Rooms,
        io: &ServerIo<'_>,
    ) -> Result<CopyParts, RequestError> {
        let (group, cut) = (request.group, touch(&mut self.held, request.cut, io.now));
        if request.from == 0 {
            cut.download = cut.state(request, rooms, io).map(|state| Download {
                group,
                sent: 0,
                parts: state.into_parts(io.cluster.format()),
            });
        }
        let download = cut
            .download
            .as_mut()
            .filter(|download| (download.group, download.sent) == (group, request.from));
        let download = download.ok_or("the copy has changed since it was described")?;
        let parts = download.parts.by_ref().take(PARTS_PER_RESPONSE);
        let parts: Result<Vec<_>, _> = parts
            .map(|part| part.map(|part| hexadecimal::encode(&part)))
            .collect();
        let parts = parts.map_err(|error| error.to_string())?;
        download.sent += parts.len();
        Ok(CopyParts {
            whole: parts.len() < PARTS_PER_RESPONSE,
            parts,
        })
    }
}

/// Returns a cut. A server that has restarted meanwhile begins to hold it again.
fn touch(held: &mut BTreeMap<Micros, Cut>, time: Micros, now: Micros) -> &mut Cut {
    if held.len() >= CUTS_MAX && !held.contains_key(&time) {
        held.pop_first();
    }
    let cut = held.entry(time).or_default();
    cut.used_at = now;
    cut
}

impl Cut {
    fn has_space(&self) -> bool {
        let bytes = self.reads.values().map(|read| match read {
            Read::Done(stored) => stored.snapshot.parts.iter().map(Bytes::len).sum(),
            Read::Requested | Read::Failed => 0,
        });
        bytes.sum::<usize>() < READ_BYTES_MAX
    }

    fn state(&self, request: &GetCopyParts, rooms: &Rooms, io: &ServerIo<'_>) -> Option<State> {
        let group = request.group;
        if let Some((_, state)) = self.captured.get(&group) {
            return Some(state.clone());
        }
        match (
            io.cluster.consensus().presence(group),
            self.reads.get(&group),
        ) {
            (GroupPresence::Running, _) if request.is_salvage => {
                let (world, stamp) = salvage(group, rooms, io)?;
                Some(State::Room(Box::new(world), stamp))
            }
            (GroupPresence::Running, _) => State::before(request.cut, group, rooms, io),
            (_, Some(Read::Done(stored))) => Some(State::Stored(stored.snapshot.parts.clone())),
            _ => None,
        }
    }
}

impl State {
    /// Returns the state of a running group, unless it has passed the cut.
    fn before(cut: Micros, group: GroupId, rooms: &Rooms, io: &ServerIo<'_>) -> Option<Self> {
        (changed_at(group, rooms, io)? <= cut).then(|| match rooms.trusted(group) {
            Some(room) => Self::Room(Box::new(room.world().clone()), room.stamp()),
            None => Self::Directory(Box::new(io.directory.state().clone())),
        })
    }

    fn into_parts(self, format: Format) -> Parts {
        match self {
            Self::Directory(state) => Box::new(
                state
                    .parts()
                    .map(move |part| replica::encode(format, &part)),
            ),
            Self::Room(world, stamp) => Box::new(
                ReplicaParts::new(*world, stamp).map(move |part| replica::encode(format, &part)),
            ),
            Self::Stored(parts) => Box::new(parts.into_iter().map(Ok)),
        }
    }
}

fn changed_at(group: GroupId, rooms: &Rooms, io: &ServerIo<'_>) -> Option<Micros> {
    if group == GroupId::DIRECTORY {
        return Some(io.directory.state().time());
    }
    Some(rooms.trusted(group)?.stamp().physical())
}

fn head(status: GroupStatus, relation: CutRelation) -> CopyHead {
    CopyHead {
        replica: status.replica,
        last: (status.last_term, status.last),
        members: status.members,
        relation,
    }
}

fn describe_running(
    cut: Micros,
    group: GroupId,
    rooms: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> CopyReport {
    let Some(status) = io.cluster.consensus().status(group) else {
        return CopyReport::Absent;
    };
    let relation = if changed_at(group, rooms, io).is_none_or(|at| at > cut) {
        CutRelation::After
    } else if status.applied < status.last {
        // A dormant room would take long to elect the leader that decides these entries.
        rooms.keep_awake(group, io);
        CutRelation::Uncommitted
    } else {
        CutRelation::Before
    };
    CopyReport::Held(head(status, relation))
}

fn describe_stored(cut: Micros, stored: &StoredGroup, io: &ServerIo<'_>) -> CopyReport {
    let relation = match snapshot_stamp(&stored.snapshot.parts) {
        Err(_) => return CopyReport::Absent,
        Ok(stamp) if stamp.physical() > cut => CutRelation::After,
        Ok(_) if stored.entries.is_empty() => CutRelation::Before,
        Ok(_) => CutRelation::Uncommitted,
    };
    CopyReport::Held(CopyHead {
        replica: io.cluster.replica(),
        last: stored.last(),
        members: stored.snapshot.members.clone(),
        relation,
    })
}
