//! Builds the stores of new replicas from what is left of all rooms.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use synced_consensus::RecreatedLog;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, LogIndex, ReplicaId, ServerId},
    intent::{Outcome, Record, TransactionId},
    replica::{self, ReplicaError},
    store::{EntryKind, LogSnapshot, Members, StoredGroup},
    time::Micros,
    versions::Format,
};
use synced_world::World;

use super::{
    history::{END, LOST_IDS, Replayed, continue_at},
    report::{PartialTransaction, RecoveryError, RoomReport},
    settlement::{Settlement, is_unlisted},
};
use crate::{
    backup::ServiceBackup,
    directory::{record::RoomRecord, state::DirectoryState, stored::read_directory},
    room::log::restore::{RestoreError, encode_snapshot, read_snapshot},
};

/// At most this much of a room's last play is undone for the sake of a transaction. A power cut
/// needs far less, and one outdated disk must not set all rooms back.
const UNDO_TIME_MAX: Micros = Micros::from_secs(5);

/// What is left on one server's disk.
#[derive(Debug, Clone, Copy)]
pub struct Remains<'a> {
    /// The replica that wrote the groups.
    pub replica: ReplicaId,
    /// Whether the groups hold every write that the replica has acknowledged.
    pub is_intact: bool,
    /// The groups, each with its snapshot.
    pub groups: &'a [StoredGroup],
}

/// The replicas that continue the service. None of them may have existed before.
#[derive(Debug, Clone)]
pub struct NewReplicas {
    /// The members of the directory.
    pub members: Members,
    /// Those that get a store, and can thus hold rooms. They must include most of the voters.
    pub stored: Vec<ReplicaId>,
}

impl NewReplicas {
    /// Returns the only replica of a standalone server.
    #[must_use]
    pub fn standalone() -> Self {
        Self::all(Members {
            voters: vec![ReplicaId::new(ServerId(1), 0)],
            ..Members::default()
        })
    }

    /// Gives every member a store.
    #[must_use]
    pub fn all(members: Members) -> Self {
        let stored = [&members.voters[..], &members.learners].concat();
        Self { members, stored }
    }

    /// Keeps a room on its servers if they exist, and spreads the other rooms evenly.
    fn members_of(&self, room: &RoomRecord) -> Members {
        let Some(settings) = &room.settings else {
            let mut members = Members {
                learners: Vec::new(),
                ..self.members.clone()
            };
            members.addresses.retain(|address| {
                members
                    .voters
                    .iter()
                    .any(|voter| voter.server() == address.peer.server)
            });
            return members;
        };
        let mut voters = self.stored.clone();
        voters.rotate_left(room.id.0 as usize % self.stored.len().max(1));
        let count = if room.is_pinned {
            room.target.len()
        } else {
            settings.replicas.max(1).into()
        };
        // The servers of a smaller cluster would lead all rooms, which would then move one by one.
        if room.target.len() >= count.min(voters.len()) {
            voters.sort_by_key(|voter| {
                room.target
                    .iter()
                    .position(|server| *server == voter.server())
                    .unwrap_or(usize::MAX)
            });
        }
        voters.truncate(count);
        Members {
            voters,
            ..Members::default()
        }
    }
}

/// The first state of a recovered or restored service. It has no open transactions.
#[derive(Debug)]
pub struct Recovery {
    format: Format,
    directory: DirectoryState,
    groups: BTreeMap<GroupId, StoredGroup>,
    rooms: Vec<RoomReport>,
    unlisted_rooms: usize,
    partial: Vec<PartialTransaction>,
}

/// The copies of one group, the longest log first.
type Copies<'a> = Vec<(Remains<'a>, &'a StoredGroup)>;

/// The copy from which a room continues. Its world is decoded again when it is needed, so that only
/// one world is in memory at a time.
#[derive(Debug, Clone)]
struct Source<'a> {
    server: ServerId,
    log: &'a StoredGroup,
    /// The first entry that is undone.
    end: LogIndex,
    stamp: HlcTimestamp,
    digest: u64,
    /// The entries that can be undone, by the transaction whose part they have run.
    recent_parts: BTreeMap<TransactionId, LogIndex>,
}

type Sources<'a> = BTreeMap<GroupId, Source<'a>>;

impl Recovery {
    /// Recovers every room that the remaining directory lists.
    ///
    /// # Errors
    /// Fails if there are rooms, but no readable directory.
    pub fn of(remains: &[Remains<'_>], new: &NewReplicas) -> Result<Self, RecoveryError> {
        let logs = remains.iter().flat_map(|disk| disk.groups);
        // A damaged copy is passed over below.
        let format = logs
            .filter_map(|log| Format::of_all(log.messages()).ok())
            .max()
            .map_or(Format::OLDEST_WRITTEN, Format::continued);
        let copies = copies_by_group(remains);
        let copies_of = |group| copies.get(&group).map_or(&[][..], Vec::as_slice);
        let directory = match copies_of(GroupId::DIRECTORY) {
            // A server creates its directory when it first starts.
            [] if copies.range(GroupId::FIRST_ROOM..).next().is_none() => {
                Some(DirectoryState::new())
            }
            all => all.iter().find_map(|(_, log)| read_directory(log).ok()),
        };
        let directory = directory.ok_or(RecoveryError::NoDirectory)?;
        let (sources, settlement) = choose_sources(&directory, &copies);
        let stamp = sources
            .values()
            .map(|source| source.stamp)
            .max()
            .unwrap_or_default();
        let partial = settlement.partial(&directory).into_iter();
        let mut recovery = Self {
            format,
            directory: directory.clone(),
            groups: BTreeMap::new(),
            rooms: Vec::new(),
            unlisted_rooms: copies
                .keys()
                .filter(|id| is_unlisted(**id, &directory))
                .count(),
            partial: partial
                .map(|(id, split)| split.report(id, &directory))
                .collect(),
        };
        for room in directory.rooms_from(GroupId::DEFAULT_ROOM) {
            let (source, copies) = (sources.get(&room.id), copies_of(room.id));
            let last = copies
                .first()
                .map(|(_, log)| log.last())
                .unwrap_or_default();
            let log = RecreatedLog::after(
                last.max((room.status.term, room.status.index)),
                new.members_of(room),
            );
            let (group, mut report) = recover_room(room, source, &settlement, log, stamp, format)?;
            report.is_complete = source.is_some_and(|source| source.is_complete(room, copies));
            recovery.directory.recreate_room(room.id, &group.snapshot);
            recovery.groups.insert(room.id, group);
            recovery.rooms.push(report);
        }
        recovery
            .directory
            .continue_on(&new.members.addresses, LOST_IDS);
        recovery.directory.advance_to(stamp.physical());
        let parts = encode_directory(format, &recovery.directory)?;
        let last = copies_of(GroupId::DIRECTORY)
            .first()
            .map(|(_, log)| log.last());
        let log = RecreatedLog::after(last.unwrap_or_default(), new.members.clone());
        recovery.groups.insert(
            GroupId::DIRECTORY,
            log.into_group(GroupId::DIRECTORY, parts),
        );
        Ok(recovery)
    }

    /// Restores a backup. A room that had no copy to save starts empty, and has no `source`.
    ///
    /// # Errors
    /// Fails unless the directory and each saved room match their digests.
    pub fn of_backup(backup: &ServiceBackup, new: &NewReplicas) -> Result<Self, RecoveryError> {
        let remains = Remains {
            replica: ReplicaId::new(ServerId(1), 0),
            is_intact: false,
            groups: &backup.groups,
        };
        let recovery = Self::of(&[remains], new)?;
        let mut empty = recovery.rooms.iter().filter(|room| room.source.is_none());
        match empty.find(|room| {
            backup
                .groups
                .iter()
                .any(|stored| stored.group == room.group)
        }) {
            Some(room) => Err(RecoveryError::Damaged(room.name)),
            None => Ok(recovery),
        }
    }

    /// The format of the new stores. It is that of the old data, so a recovery finalizes no
    /// upgrade.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.format
    }

    /// The latest session time that the service has stored, in microseconds since the Unix epoch.
    #[must_use]
    pub const fn time(&self) -> Micros {
        self.directory.time()
    }

    /// Lets the service continue at an earlier or a later session time. Nothing expires: bans and
    /// rooms keep the time that they have left. All players leave, and announced maintenance ends.
    ///
    /// # Errors
    /// Fails if a snapshot cannot be encoded.
    pub fn at_time(mut self, to: Micros) -> Result<Self, RecoveryError> {
        // The backup of a single room has no time, so its dates stay as they are.
        if self.time() == Micros::ZERO {
            self.directory.advance_to(to);
        }
        let from = self.time();
        self.directory.set_time(to);
        for log in self.groups.values_mut() {
            let parts = &mut Arc::make_mut(&mut log.snapshot).parts;
            *parts = if log.group == GroupId::DIRECTORY {
                encode_directory(self.format, &self.directory)?
            } else {
                let mut world = read_snapshot(parts)?;
                world.set_time(from, to, self.format);
                encode_snapshot(self.format, world, HlcTimestamp::from_physical(to))?
            };
        }
        Ok(self)
    }

    /// What each room keeps, in the order of the rooms' creation.
    #[must_use]
    pub fn rooms(&self) -> &[RoomReport] {
        &self.rooms
    }

    /// The number of rooms that are lost despite their logs, because the directory has lost them.
    #[must_use]
    pub const fn unlisted_rooms(&self) -> usize {
        self.unlisted_rooms
    }

    /// The transactions that could be neither completed nor undone.
    #[must_use]
    pub fn partial(&self) -> &[PartialTransaction] {
        &self.partial
    }

    /// Returns the snapshot with which a group starts.
    #[must_use]
    pub fn snapshot(&self, group: GroupId) -> Option<&LogSnapshot> {
        Some(&self.groups.get(&group)?.snapshot)
    }

    /// Whether a room holds players' own data, which belongs to no version of its game.
    #[must_use]
    pub fn holds_player_data(&self, group: GroupId) -> bool {
        self.directory
            .room(group)
            .is_some_and(|room| room.holds_player_data())
    }

    pub(crate) const fn directory(&self) -> &DirectoryState {
        &self.directory
    }

    /// Returns the content of a server's new store, ordered by group.
    #[must_use]
    pub fn held_by(&self, server: ServerId) -> Vec<StoredGroup> {
        let is_member = |group: &&StoredGroup| {
            let Members {
                voters, learners, ..
            } = &group.snapshot.members;
            voters
                .iter()
                .chain(learners)
                .any(|replica| replica.server() == server)
        };
        self.groups.values().filter(is_member).cloned().collect()
    }
}

impl<'a> Source<'a> {
    fn read(&(remains, log): &(Remains<'a>, &'a StoredGroup)) -> Option<(Self, World)> {
        let Replayed {
            world,
            stamp,
            parts,
            ..
        } = Replayed::of(log, END).ok()?;
        let recent = parts
            .into_iter()
            .filter(|(.., at)| stamp.physical() <= at.physical() + UNDO_TIME_MAX);
        let source = Self {
            server: remains.replica.server(),
            log,
            end: END,
            stamp,
            digest: world.digest(),
            recent_parts: recent.map(|(id, index, _)| (id, index)).collect(),
        };
        Some((source, world))
    }

    /// Whether a majority of the room's last members is intact, and has nothing beyond this log.
    fn is_complete(&self, room: &RoomRecord, copies: &[(Remains<'_>, &StoredGroup)]) -> bool {
        let changed = self
            .log
            .entries
            .iter()
            .rfind(|entry| entry.kind == EntryKind::Membership);
        let reported = Members {
            voters: room.status.members.clone(),
            ..Members::default()
        };
        let members = match changed {
            None => &self.log.snapshot.members,
            Some(entry) if (entry.index..=self.log.last().1).contains(&room.status.index) => {
                &reported
            }
            Some(_) => return false,
        };
        let vouches = |voter| {
            copies.iter().any(|(copy, log)| {
                copy.replica == voter && copy.is_intact && log.last() <= self.log.last()
            })
        };
        self.end == END && self.log.last().1 >= room.status.index && members.has_majority(vouches)
    }
}

fn encode_directory(
    format: Format,
    directory: &DirectoryState,
) -> Result<Vec<Bytes>, RestoreError> {
    let parts: Result<_, _> = directory
        .parts()
        .map(|part| replica::encode(format, &part))
        .collect();
    parts.map_err(|error| RestoreError::Part(ReplicaError::Broken(error)))
}

/// Leaves out the replicas that have never received a log. Among equal logs, the one with the
/// oldest snapshot comes first, because more of it can be undone.
fn copies_by_group<'a>(remains: &[Remains<'a>]) -> BTreeMap<GroupId, Copies<'a>> {
    let mut copies = BTreeMap::<_, Copies<'_>>::new();
    for disk in remains {
        for log in disk
            .groups
            .iter()
            .filter(|log| log.last().1 > LogIndex::ZERO)
        {
            copies.entry(log.group).or_default().push((*disk, log));
        }
    }
    for logs in copies.values_mut() {
        logs.sort_by_key(|(_, log)| (Reverse(log.last()), log.snapshot.index));
    }
    copies
}

/// Chooses the copy from which each room continues, and undoes recent partial transactions.
fn choose_sources<'a>(
    directory: &DirectoryState,
    copies: &BTreeMap<GroupId, Copies<'a>>,
) -> (Sources<'a>, Settlement) {
    let (mut sources, mut settlement) = (Sources::new(), Settlement::default());
    for room in directory.rooms_from(GroupId::DEFAULT_ROOM) {
        let mut copies = copies.get(&room.id).into_iter().flatten();
        if let Some((source, world)) = copies.find_map(Source::read) {
            settlement.set(room.id, &world);
            sources.insert(room.id, source);
        }
    }
    for (id, split) in settlement.partial(directory) {
        let is_recent = |room| sources[room].recent_parts.contains_key(&id);
        // Some of these rooms may already have been set back for an earlier transaction.
        if split.kept_in.iter().any(is_recent)
            && let Some(undone) = undo(id, sources.clone(), settlement.clone(), directory)
        {
            (sources, settlement) = undone;
        }
    }
    (sources, settlement)
}

/// Shortens the logs until no room has run a partial transaction. An undone entry can be the intent
/// of a later transaction, which is then undone too. Returns `None` if a part is too old.
fn undo<'a>(
    first: TransactionId,
    mut sources: Sources<'a>,
    mut settlement: Settlement,
    directory: &DirectoryState,
) -> Option<(Sources<'a>, Settlement)> {
    let mut others: BTreeSet<_> = settlement.partial(directory).into_keys().collect();
    others.remove(&first);
    loop {
        let mut ends = BTreeMap::new();
        let partial = settlement.partial(directory).into_iter();
        for (id, split) in partial.filter(|(id, _)| !others.contains(id)) {
            for room in split.kept_in {
                let end = ends.entry(room).or_insert(END);
                *end = sources.get_mut(&room)?.recent_parts.remove(&id)?.min(*end);
            }
        }
        if ends.is_empty() {
            return Some((sources, settlement));
        }
        for (room, end) in ends {
            let source = sources.get_mut(&room)?;
            source.end = end;
            source.recent_parts.retain(|_, index| *index < end);
            settlement.set(room, &Replayed::of(source.log, end).ok()?.world);
        }
    }
}

fn recover_room(
    room: &RoomRecord,
    source: Option<&Source<'_>>,
    settlement: &Settlement,
    mut log: RecreatedLog,
    stamp: HlcTimestamp,
    format: Format,
) -> Result<(StoredGroup, RoomReport), RecoveryError> {
    let empty = StoredGroup::new(room.id, Members::default());
    let (old, end) = source.map_or((&empty, END), |source| (source.log, source.end));
    let replayed = Replayed::of(old, end)?;
    let mut report = replayed.report(old, room.name(), source.map(|source| source.server));
    let mut world = replayed.world;
    let open = world.intents().open();
    let outcomes: Vec<_> = open
        .map(|intent| (intent.id, settlement.outcome(room.id, intent)))
        .collect();
    for (id, outcome) in &outcomes {
        match outcome {
            Outcome::Committed { .. } => report.completed.push(*id),
            Outcome::Aborted(_) => report.aborted.push(*id),
        }
    }
    continue_at(&mut world, log.index, stamp, stamp.physical(), outcomes)?;
    if !world.intents().is_idle() {
        let forget = Record::Forget(world.intents().committed().map(|(id, _)| id).collect());
        // This record runs no steps, and cannot fail.
        let index = world.log_index().next();
        let _ = world.apply_record(index, stamp, world.format(), &forget, &mut Vec::new());
    }
    log.index = world.log_index();
    let is_unloaded =
        room.settings.is_some() && room.status.players == 0 && world.players().len() == 0;
    let parts = encode_snapshot(format, world, stamp)?;
    // The comparison uses the world that a server will decode.
    let recovered = read_snapshot(&parts)?;
    if report.completed.is_empty() && recovered.digest() != report.digest {
        return Err(RecoveryError::Damaged(report.name));
    }
    report.digest_before = source.map_or(report.digest, |source| source.digest);
    (report.digest, report.nodes) = (recovered.digest(), recovered.nodes().len());
    Ok((
        StoredGroup {
            is_unloaded,
            ..log.into_group(room.id, parts)
        },
        report,
    ))
}
