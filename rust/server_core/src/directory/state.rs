//! The replicated state of the directory. Every server applies the same changes to its own copy.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    num::NonZeroU64,
    sync::Arc,
};

use synced_protocol::{
    id::{GroupId, ReplicaId, ServerId, mix},
    limits::MAX_LISTED_ROOMS,
    maintenance::Maintenance,
    message::{Game, JoinKeyHash},
    room::{RoomCode, RoomFilter, RoomInfo, RoomRefusal},
    store::{LogSnapshot, MemberAddress},
    time::Micros,
    typed,
};

use super::{
    change::{AccountKey, DirectoryChange, DirectoryPart, OpenRequest, RoomSearch},
    record::{CopyState, RoomRecord, RoomSettings, RoomStatus, ServerRecord},
    ring::Ring,
    versions::GameReach,
};
use crate::{bans::BanList, gateway::attempts::Requester, reports::ReportList};

/// The number of closed rooms whose codes are remembered, to tell them from mistyped codes.
const CLOSED_CODES_MAX: usize = 4_096;
/// The number of rooms per part of a snapshot. A record has at most about 1,500 bytes.
const PART_ROOMS: usize = 32;
/// The number of bans per part of a snapshot. A ban has at most about 5,100 bytes.
const PART_BANS: usize = 12;

/// The result of an [`OpenRequest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Opened {
    Created(GroupId),
    Found(GroupId),
    /// No room was found, and the request or a limit forbids creating one.
    Nothing,
}

/// The part of the directory that a change has affected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Applied {
    Maintenance,
    Servers,
    Bans,
    Reports,
    Time,
    Erased(NonZeroU64),
    Room(GroupId),
    Open(JoinKeyHash, Opened),
}

/// The summed weights of the rooms that a server should hold, and of those that it should lead.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct RoomLoad {
    pub(super) replicas: u32,
    pub(super) leaders: u32,
}

#[derive(Debug, Clone)]
pub(crate) struct DirectoryState {
    /// The session time of the latest entry.
    time: Micros,
    servers: BTreeMap<ServerId, ServerRecord>,
    rooms: BTreeMap<GroupId, Arc<RoomRecord>>,
    next_room: GroupId,
    default_game: Option<Game>,
    /// `None` for a service that has begun before format 24.
    account_key: Option<AccountKey>,
    /// It is kept when it is over, for the players who were disconnected during a cancellation.
    maintenance: Option<Maintenance>,
    closed: VecDeque<RoomCode>,
    bans: BanList,
    reports: ReportList,
    index: RoomIndex,
    loads: BTreeMap<ServerId, RoomLoad>,
}

/// Finds rooms by their settings.
#[derive(Debug, Default, Clone)]
struct RoomIndex {
    by_code: BTreeMap<RoomCode, GroupId>,
    by_request: BTreeMap<JoinKeyHash, GroupId>,
    /// By the [key](typed::name_key) of the name.
    by_name: BTreeSet<(String, GroupId)>,
    /// Persistent rooms are counted separately, so that they never prevent a temporary one.
    by_creator: BTreeSet<(Requester, bool, GroupId)>,
    public: BTreeSet<GroupId>,
    data_rooms: usize,
}

impl RoomIndex {
    fn insert(&mut self, id: GroupId, settings: &RoomSettings) {
        self.by_code.insert(settings.info.code, id);
        self.by_request.insert(settings.request, id);
        self.data_rooms += usize::from(settings.data_room.is_some());
        self.by_name.extend(
            settings
                .is_named
                .then(|| (typed::name_key(&settings.info.name), id)),
        );
        self.by_creator.extend(
            settings
                .creator
                .map(|creator| (creator, settings.info.is_persistent, id)),
        );
        self.public.extend(settings.info.is_public.then_some(id));
    }

    fn remove(&mut self, id: GroupId, settings: &RoomSettings) {
        self.by_code.remove(&settings.info.code);
        self.by_request.remove(&settings.request);
        self.data_rooms -= usize::from(settings.data_room.is_some());
        self.by_name
            .remove(&(typed::name_key(&settings.info.name), id));
        if let Some(creator) = settings.creator {
            self.by_creator
                .remove(&(creator, settings.info.is_persistent, id));
        }
        self.public.remove(&id);
    }
}

// Queries.
impl DirectoryState {
    pub(crate) const fn time(&self) -> Micros {
        self.time
    }

    pub(crate) fn servers(&self) -> impl Iterator<Item = (ServerId, &ServerRecord)> {
        self.servers.iter().map(|(id, server)| (*id, server))
    }

    pub(crate) fn server(&self, id: ServerId) -> Option<&ServerRecord> {
        self.servers.get(&id)
    }

    /// Returns the host of a server's peer address. Servers with the same host fail together.
    fn machine(&self, id: ServerId) -> &str {
        let address = self
            .server(id)
            .map_or("", |server| &server.address.peer.address);
        address.rsplit_once(':').map_or(address, |(host, _)| host)
    }

    /// Returns how many of `others` run on the machine of `server`.
    pub(super) fn count_beside(&self, server: ServerId, others: &[ServerId]) -> usize {
        let machine = self.machine(server);
        let beside = others
            .iter()
            .filter(|other| self.machine(**other) == machine);
        beside.count()
    }

    pub(super) fn ring(&self, servers: impl IntoIterator<Item = ServerId>) -> Ring<'_> {
        Ring::new(
            servers
                .into_iter()
                .map(|server| (server, self.machine(server))),
        )
    }

    pub(crate) const fn bans(&self) -> &BanList {
        &self.bans
    }

    pub(crate) const fn reports(&self) -> &ReportList {
        &self.reports
    }

    pub(crate) fn room(&self, id: GroupId) -> Option<&RoomRecord> {
        self.rooms.get(&id).map(Arc::as_ref)
    }

    /// Returns the rooms with ids from `first`, in order.
    pub(crate) fn rooms_from(&self, first: GroupId) -> impl Iterator<Item = &RoomRecord> {
        self.rooms.range(first..).map(|(_, room)| room.as_ref())
    }

    /// Returns the number of rooms other than the default room.
    pub(crate) fn room_count(&self) -> usize {
        self.index.by_code.len()
    }

    pub(crate) fn by_code(&self, code: RoomCode) -> Option<&RoomRecord> {
        self.room(*self.index.by_code.get(&code)?)
    }

    /// Like [`Self::by_code`], for a player, to whom the rooms with players' data are unknown.
    pub(crate) fn joinable(&self, code: RoomCode) -> Option<&RoomRecord> {
        self.by_code(code).filter(|room| !room.holds_player_data())
    }

    pub(crate) fn by_request(&self, request: JoinKeyHash) -> Option<&RoomRecord> {
        self.room(*self.index.by_request.get(&request)?)
    }

    pub(crate) const fn maintenance(&self) -> Option<Maintenance> {
        self.maintenance
    }

    pub(crate) const fn account_key(&self) -> Option<AccountKey> {
        self.account_key
    }

    pub(super) const fn default_game(&self) -> Option<&Game> {
        self.default_game.as_ref()
    }

    /// Returns the room with exactly this name in every version of a game: an operator's if there
    /// is one, or else the oldest.
    fn by_exact_name(&self, name: &str, game: &str) -> Option<&RoomRecord> {
        let rooms = self.alike(name, game);
        rooms
            .filter(|(_, settings)| settings.info.name == name)
            .min_by_key(|(_, settings)| !settings.is_operators)
            .map(|(room, _)| room)
    }

    /// Returns the room that a typed name leads to.
    ///
    /// # Errors
    /// Returns [`RoomRefusal::AmbiguousName`] if rooms have several other forms of the name.
    pub(crate) fn by_name(
        &self,
        name: &str,
        game: &str,
    ) -> Result<Option<&RoomRecord>, RoomRefusal> {
        let names = self.alike(name, game).map(|(_, room)| &*room.info.name);
        let names = BTreeSet::from_iter(names);
        let found = match names.first() {
            _ if names.contains(name) => name,
            Some(only) if names.len() == 1 => only,
            Some(_) => return Err(RoomRefusal::AmbiguousName),
            None => return Ok(None),
        };
        Ok(self.by_exact_name(found, game))
    }

    /// The rooms of a game that have a form of a name, the oldest first.
    fn alike<'a>(
        &'a self,
        name: &str,
        game: &str,
    ) -> impl Iterator<Item = (&'a RoomRecord, &'a RoomSettings)> {
        let key = typed::name_key(name);
        let ids = (key.clone(), GroupId(0))..=(key, GroupId(u32::MAX));
        let rooms = self
            .index
            .by_name
            .range(ids)
            .filter_map(|(_, id)| self.room(*id));
        rooms
            .filter_map(|room| Some((room, &**room.settings.as_ref()?)))
            .filter(move |(_, settings)| settings.game.name == game)
    }

    pub(crate) fn was_closed(&self, code: RoomCode) -> bool {
        self.closed.contains(&code)
    }

    /// Whether a room has been closed. A room that this copy has not heard of yet has a later id.
    pub(crate) fn was_removed(&self, id: GroupId) -> bool {
        id < self.next_room && self.room(id).is_none()
    }

    /// Returns the fullest public rooms of a game that match a filter.
    pub(crate) fn list(&self, reach: &GameReach, filter: &RoomFilter) -> Vec<RoomInfo> {
        let mut rooms: Vec<_> = self
            .public(reach, filter)
            .filter(|(room, info)| !filter.has_space || room.taken_places() < info.players_max)
            .map(|(room, _)| room)
            .collect();
        rooms.sort_by_key(|room| Reverse(room.taken_places()));
        rooms
            .into_iter()
            .take(MAX_LISTED_ROOMS)
            .filter_map(RoomRecord::info)
            .collect()
    }

    fn public(
        &self,
        reach: &GameReach,
        filter: &RoomFilter,
    ) -> impl Iterator<Item = (&RoomRecord, &RoomInfo)> {
        self.index.public.iter().filter_map(move |id| {
            let room = self.room(*id)?;
            let settings = room.settings.as_ref()?;
            (reach.includes(room) && filter.matches(&settings.info))
                .then_some((room, &settings.info))
        })
    }

    pub(super) fn load(&self, server: ServerId) -> RoomLoad {
        self.loads.get(&server).copied().unwrap_or_default()
    }

    pub(super) fn is_in_region(&self, server: ServerId, region: &str) -> bool {
        self.server(server)
            .is_some_and(|server| server.region == region)
    }
}

// Changes.
impl DirectoryState {
    /// Creates a directory with only the default room.
    pub(crate) fn new() -> Self {
        let mut state = Self {
            time: Micros::ZERO,
            servers: BTreeMap::new(),
            rooms: BTreeMap::new(),
            next_room: GroupId::FIRST_ROOM,
            default_game: None,
            account_key: None,
            maintenance: None,
            closed: VecDeque::new(),
            bans: BanList::default(),
            reports: ReportList::default(),
            index: RoomIndex::default(),
            loads: BTreeMap::new(),
        };
        state.insert(RoomRecord::new(GroupId::DEFAULT_ROOM, None, Vec::new()));
        state
    }

    /// Applies a change that was appended at session time `now`.
    pub(super) fn apply(&mut self, now: Micros, change: DirectoryChange) -> Applied {
        let is_first = self.time == Micros::ZERO && self.account_key.is_none();
        self.advance_to(now);
        match change {
            DirectoryChange::RecordTime => Applied::Time,
            DirectoryChange::EraseHistory(key) => Applied::Erased(key),
            DirectoryChange::Found(key) => {
                self.account_key = self.account_key.or(is_first.then_some(key));
                Applied::Time
            }
            DirectoryChange::PlayerReports(change) => {
                self.reports.apply(change);
                Applied::Reports
            }
            DirectoryChange::SetServers(servers) => {
                self.set_servers(servers);
                Applied::Servers
            }
            DirectoryChange::ForgetServer(server) => {
                self.servers.remove(&server);
                Applied::Servers
            }
            DirectoryChange::Ban(ban) => {
                self.bans.drop_expired(now);
                self.bans.insert(*ban);
                Applied::Bans
            }
            DirectoryChange::Unban(ban) => {
                self.bans.remove(&ban);
                Applied::Bans
            }
            DirectoryChange::Open(request) => {
                Applied::Open(request.settings.request, self.open(now, *request))
            }
            DirectoryChange::Report(room, status) => {
                self.update(room, |room| report(now, room, status))
            }
            DirectoryChange::Visit(room, at) => {
                self.update(room, |room| room.visited_at = room.visited_at.max(Some(at)))
            }
            DirectoryChange::Place {
                room,
                target,
                is_pinned,
            } => self.update(room, |room| {
                if !target.is_empty() {
                    (room.target, room.is_pinned) = (target, is_pinned);
                    room.is_reported = false;
                }
            }),
            DirectoryChange::SetCopy {
                room,
                replica,
                state,
            } => self.update(room, |room| {
                room.incomplete.retain(|(other, _)| *other != replica);
                if state != CopyState::Current && room.status.members.contains(&replica) {
                    room.incomplete.push((replica, state));
                }
            }),
            DirectoryChange::SetDamaged {
                room,
                server,
                is_damaged,
            } => self.update(room, |room| {
                room.damaged.retain(|damaged| *damaged != server);
                room.damaged.extend(is_damaged.then_some(server));
            }),
            DirectoryChange::SetVersion { room, from, to } => self.update(room, |room| {
                if let Some(settings) = room
                    .settings
                    .as_mut()
                    .filter(|settings| settings.game.version == from)
                {
                    Arc::make_mut(settings).game.version = to;
                }
            }),
            DirectoryChange::Announce(maintenance) => {
                self.maintenance = Some(maintenance);
                Applied::Maintenance
            }
            DirectoryChange::SetDefaultGame(game) => {
                self.default_game = Some(game);
                Applied::Room(GroupId::DEFAULT_ROOM)
            }
            DirectoryChange::Close {
                room,
                until,
                only_if_empty,
            } => {
                let has_players = self.room(room).is_some_and(|room| room.status.players > 0);
                if now < until && !(only_if_empty && has_players) {
                    self.close(room);
                }
                Applied::Room(room)
            }
        }
    }

    /// Records that the service has run until this session time.
    pub(crate) fn advance_to(&mut self, now: Micros) {
        self.time = self.time.max(now);
        self.reports.drop_abandoned(now);
    }

    fn set_servers(&mut self, servers: Vec<ServerRecord>) {
        self.servers.extend(
            servers
                .into_iter()
                .map(|server| (server.address.peer.server, server)),
        );
    }

    fn open(&mut self, now: Micros, request: OpenRequest) -> Opened {
        let settings = &request.settings;
        if let Some(room) = self.by_request(settings.request) {
            return Opened::Found(room.id);
        }
        let is_open = |(room, info): &(&RoomRecord, &RoomInfo)| {
            !info.has_password
                && room.has_quorum(|server| !request.down.contains(&server))
                && room.expected_players(now) < info.players_max
        };
        let found = match &request.search {
            RoomSearch::None => None,
            RoomSearch::ByName => self
                .by_exact_name(&settings.info.name, &settings.game.name)
                .map(|room| room.id),
            RoomSearch::LikeName => match self.by_name(&settings.info.name, &settings.game.name) {
                Ok(found) => found.map(|room| room.id),
                Err(_) => return Opened::Nothing,
            },
            RoomSearch::ByFilter { filter, has_size } => self
                .public(&request.reach, filter)
                .filter(is_open)
                .filter(|(_, info)| !has_size || info.players_max == settings.info.players_max)
                .max_by_key(|(room, _)| {
                    // Players cost one address nothing, so their number must not attract others.
                    let is_expecting = room.expected_players(now) > 0;
                    (
                        room.status.usage.sites.max(is_expecting.into()),
                        Reverse(room.id),
                    )
                })
                .map(|(room, _)| room.id),
        };
        let opened = found.map_or_else(|| self.create(now, request), Opened::Found);
        if let Opened::Created(id) | Opened::Found(id) = opened {
            self.update(id, |room| {
                room.reserved = (room.expected_players(now).saturating_add(1), now)
            });
        }
        opened
    }

    fn create(&mut self, now: Micros, request: OpenRequest) -> Opened {
        let OpenRequest {
            mut settings,
            servers,
            ..
        } = request;
        let is_persistent = settings.info.is_persistent;
        let owned = settings.creator.map(|creator| {
            self.index
                .by_creator
                .range(
                    (creator, is_persistent, GroupId(0))
                        ..=(creator, is_persistent, GroupId(u32::MAX)),
                )
                .count()
        });
        if servers.is_empty()
            || self.room_count() - self.index.data_rooms >= request.rooms_max as usize
            || owned.is_some_and(|owned| owned >= request.rooms_per_creator_max as usize)
            || self.next_room.0 == u32::MAX
        {
            return Opened::Nothing;
        }
        let id = self.next_room;
        self.next_room.0 += 1;
        // The request's hash makes the replacement as unpredictable as the original.
        let mut seed = u128::from_le_bytes(settings.request.0) as u64;
        while self.by_code(settings.info.code).is_some() {
            seed = mix(seed.wrapping_add(1));
            settings.info.code = RoomCode::generate(seed);
        }
        let servers = self.place(id, &settings, servers);
        self.insert(RoomRecord {
            created_at: Some(now),
            ..RoomRecord::new(id, Some(Arc::new(settings)), servers)
        });
        Opened::Created(id)
    }

    /// Returns the replicas of a new room, the preferred leader first. Servers of other regions
    /// only fill up a region that is too small.
    fn place(
        &self,
        room: GroupId,
        settings: &RoomSettings,
        mut available: Vec<ReplicaId>,
    ) -> Vec<ReplicaId> {
        let count = usize::from(settings.replicas.max(1));
        let all = || available.iter().map(|replica| replica.server());
        let is_local = |server: &ServerId| self.is_in_region(*server, &settings.info.region);
        let has_local = all().any(|server| is_local(&server));
        let ring = self.ring(all().filter(|server| !has_local || is_local(server)));
        // Ties are broken differently for each room.
        let shuffled = |ServerId(server)| mix(u64::from(room.0) << 16 | u64::from(server));
        let fewest = ring.servers().map(|server| self.load(server).leaders).min();
        let team_of = |leader| ring.team(leader).take(count);
        let leader = (ring.servers())
            .filter(|server| Some(self.load(*server).leaders) == fewest)
            .min_by_key(|&leader| {
                let replicas = team_of(leader).map(|server| u64::from(self.load(server).replicas));
                (replicas.sum::<u64>(), shuffled(leader))
            });
        let team: Vec<_> = leader.into_iter().flat_map(team_of).collect();
        available.sort_by_cached_key(|replica| {
            let server = replica.server();
            let position = team.iter().position(|member| *member == server);
            let load = self.load(server).replicas;
            (position.unwrap_or(count), load, shuffled(server))
        });
        available.truncate(count);
        available
    }

    fn close(&mut self, id: GroupId) {
        let Some(settings) = self.room(id).and_then(|room| room.settings.clone()) else {
            return;
        };
        if let Some(room) = self.rooms.remove(&id) {
            count(&mut self.loads, &room, u32::wrapping_sub);
        }
        self.index.remove(id, &settings);
        if self.closed.len() == CLOSED_CODES_MAX {
            self.closed.pop_front();
        }
        self.closed.push_back(settings.info.code);
    }

    fn insert(&mut self, room: RoomRecord) {
        if let Some(settings) = &room.settings {
            self.index.insert(room.id, settings);
        }
        count(&mut self.loads, &room, u32::wrapping_add);
        self.rooms.insert(room.id, Arc::new(room));
    }

    /// Changes a room in a way that does not affect the index.
    fn update(&mut self, id: GroupId, change: impl FnOnce(&mut RoomRecord)) -> Applied {
        if let Some(room) = self.rooms.get_mut(&id) {
            count(&mut self.loads, room, u32::wrapping_sub);
            change(Arc::make_mut(room));
            count(&mut self.loads, room, u32::wrapping_add);
        }
        Applied::Room(id)
    }
}

// Recovery.
impl DirectoryState {
    /// Forgets the servers that are not at these addresses, and leaves out the next `lost` ids of
    /// rooms. The next leader lists the missing servers.
    pub(crate) fn continue_on(&mut self, addresses: &[MemberAddress], lost: u32) {
        self.servers
            .retain(|_, server| addresses.contains(&server.address));
        self.next_room.0 = self.next_room.0.saturating_add(lost);
    }

    /// Continues at another session time. Bans and rooms keep the time that they have left. Other
    /// dates stay, unless they would be in the future.
    pub(crate) fn set_time(&mut self, to: Micros) {
        let by_us = to.offset_from(std::mem::replace(&mut self.time, to));
        self.bans.shift(by_us);
        self.reports.shift_later_than(to, by_us);
        self.maintenance = None;
        for room in self.rooms.values_mut().map(Arc::make_mut) {
            room.reserved = Default::default();
            room.visited_at = room.visited_at.map(|at| at.shifted(by_us));
            let usage = &mut room.status.usage;
            usage.oldest_use = usage.oldest_use.map(|at| at.shifted(by_us));
            // The later of the two dates decides when the room expires.
            room.created_at = room.created_at.map(|at| match room.visited_at {
                Some(visited_at) if at <= visited_at => at,
                _ => at.shifted(by_us),
            });
        }
    }

    /// Records that a room begins a new log with this snapshot.
    pub(crate) fn recreate_room(&mut self, id: GroupId, start: &LogSnapshot) {
        self.update(id, |room| {
            room.status.members.clone_from(&start.members.voters);
            (room.status.term, room.status.index) = (start.term, start.index);
            let target = room.members().collect();
            room.is_pinned &= room.target == target;
            (room.target, room.is_reported, room.is_original) = (target, true, false);
            room.damaged.clear();
            room.incomplete.clear();
        });
    }
}

// Snapshots.
impl DirectoryState {
    /// Returns the parts of a snapshot. Later changes do not affect them.
    pub(crate) fn parts(&self) -> impl Iterator<Item = DirectoryPart> + Send + use<> {
        let head = DirectoryPart::Head {
            time: self.time,
            next_room: self.next_room,
            servers: self.servers.values().cloned().collect(),
            closed: self.closed.iter().copied().collect(),
            default_game: self.default_game.clone(),
            maintenance: self.maintenance.map(Box::new),
        };
        let mut rooms = self.rooms.values().cloned().collect::<Vec<_>>().into_iter();
        let rooms = std::iter::from_fn(move || {
            let part: Vec<_> = rooms
                .by_ref()
                .take(PART_ROOMS)
                .map(Arc::unwrap_or_clone)
                .collect();
            (!part.is_empty()).then_some(DirectoryPart::Rooms(part))
        });
        let bans: Vec<_> = self.bans.active(Micros::ZERO).cloned().collect();
        let bans: Vec<_> = bans
            .chunks(PART_BANS)
            .map(|part| DirectoryPart::Bans(part.to_vec()))
            .collect();
        let reports = self
            .reports
            .snapshot()
            .into_iter()
            .map(DirectoryPart::Reports);
        std::iter::once(head)
            .chain(rooms)
            .chain(bans)
            .chain(reports)
            .chain(self.account_key.map(DirectoryPart::AccountKey))
    }

    /// Adds a part of a snapshot to a new directory.
    pub(super) fn restore(&mut self, part: DirectoryPart) {
        match part {
            DirectoryPart::Head {
                time,
                next_room,
                servers,
                closed,
                default_game,
                maintenance,
            } => {
                (self.time, self.default_game) = (time, default_game);
                self.maintenance = maintenance.map(|boxed| *boxed);
                (self.next_room, self.closed) = (next_room, closed.into());
                self.set_servers(servers);
            }
            DirectoryPart::Rooms(rooms) => rooms.into_iter().for_each(|room| self.insert(room)),
            DirectoryPart::Reports(parts) => {
                parts.into_iter().for_each(|part| self.reports.add(part))
            }
            DirectoryPart::AccountKey(key) => self.account_key = Some(key),
            DirectoryPart::Bans(bans) => bans.into_iter().for_each(|ban| self.bans.insert(ban)),
        }
    }
}

fn count(loads: &mut BTreeMap<ServerId, RoomLoad>, room: &RoomRecord, add: fn(u32, u32) -> u32) {
    for (position, server) in room.target.iter().enumerate() {
        let load = loads.entry(*server).or_default();
        load.replicas = add(load.replicas, room.weight());
        if position == 0 {
            load.leaders = add(load.leaders, room.weight());
        }
    }
}

/// Ignores a report that a later one has overtaken.
fn report(now: Micros, room: &mut RoomRecord, status: RoomStatus) {
    if (status.term, status.index) < (room.status.term, room.status.index) {
        return;
    }
    if room.status.players > 0 || status.players > 0 {
        room.visited_at = room.visited_at.max(Some(now));
    }
    let before = &room.status.members;
    room.is_original &= status.members.len() == before.len()
        && status.members.iter().all(|member| before.contains(member));
    room.incomplete
        .retain(|(replica, _)| status.members.contains(replica));
    (room.status, room.is_reported) = (status, true);
    if room.target.is_empty() {
        room.target = room.members().collect();
    }
}
