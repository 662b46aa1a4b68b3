//! Keeps a loaded room in step with the directory: its members, its leader, its reports, and its
//! end once it is empty.

use synced_consensus::{Pace, TargetMembers};
use synced_protocol::{
    id::{GroupId, ServerId},
    message::NetworkHash,
    store::MemberAddress,
    time::Micros,
};
use synced_world::World;

use super::expiry::{Visits, expire_records, is_expired, oldest_use};
use crate::{
    cluster::config::PLAYERS_MORE_MAX,
    directory::{
        self,
        change::DirectoryChange,
        copies::Copies,
        record::{RoomRecord, RoomStatus, RoomUsage, listed_bytes},
    },
    room::{Room, io::RoomIo, tally::saved_holdings},
};

/// The time after which a request to the directory, or a change of members or leader, is repeated.
const RETRY_INTERVAL: Micros = Micros::from_millis(200);
/// A room is in play until it has had no commit and no live data for this long.
const ACTIVITY_WINDOW: Micros = Micros::from_secs(2);
/// A room that was just opened expects a player, so it does not become dormant for this long.
const OPENING_TIME: Micros = Micros::from_secs(1);
/// An empty persistent room is compacted after this time, so that it is ready to be unloaded.
const COMPACTION_DELAY: Micros = Micros::from_secs(1);
/// A persistent room that was loaded for a move or a backup is unloaded after this time.
const UNVISITED_TIME: Micros = Micros::from_secs(2);
/// The same for a data room. The watch that loads it is dropped, so it must await the repetition.
const UNWATCHED_TIME: Micros = Micros::from_secs(4);
/// A follower waits this long with unloading, until the leader has released it in Raft.
const UNLOAD_DELAY: Micros = Micros::from_millis(20);
/// The time after which a leader expects the seal of a room to be committed.
const SEAL_DELAY: Micros = Micros::from_millis(20);
/// Leadership returns to a server once that has been connected for this long.
const STABLE_TIME: Micros = Micros::from_secs(5);

/// Whether a room stays in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(super) enum Residence {
    Loaded,
    Unloaded,
}

/// The counts whose change makes a check due.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
struct Occupancy {
    /// The players in the world.
    players: usize,
    /// The places in a public room that a newcomer may take from absent players.
    vacancies: usize,
    has_local_players: bool,
    has_game_server: bool,
    has_connections: bool,
    /// Whether the room has open transactions with other rooms, had one a moment ago, or is a
    /// data room that expects one.
    has_transactions: bool,
}

impl Occupancy {
    const fn is_in_use(self) -> bool {
        self.players > 0 || self.has_local_players || self.has_transactions
    }
}

#[derive(Debug)]
pub(super) struct Upkeep {
    opened_at: Micros,
    check_at: Option<Micros>,
    occupancy: Occupancy,
    /// The room's activity counter at the start of the current window.
    activity: u64,
    /// The end of the current window, while the room is in play.
    active_until: Option<Micros>,
    empty_since: Option<Micros>,
    /// Since when the game server is alone in the room.
    abandoned_since: Option<Micros>,
    was_visited: bool,
    /// A server with players and with the room's rules, which this leader lacks.
    successor: Option<ServerId>,
    visits: Visits,
    is_expiry_logged: bool,
    /// When this follower considers sending its players to the leader.
    gather_at: Option<Micros>,
    /// The time from which this follower tries to unload the room, as its leader did.
    unload_at: Option<Micros>,
    /// The last report, and the time at which it is repeated.
    reported: Option<(RoomStatus, Micros)>,
}

impl Upkeep {
    pub(super) fn new(now: Micros) -> Self {
        Self {
            opened_at: now,
            check_at: Some(now),
            occupancy: Occupancy::default(),
            activity: 0,
            active_until: None,
            empty_since: None,
            abandoned_since: None,
            was_visited: false,
            successor: None,
            visits: Visits::default(),
            is_expiry_logged: false,
            gather_at: None,
            unload_at: None,
            reported: None,
        }
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.check_at
    }

    pub(super) const fn is_active(&self) -> bool {
        self.active_until.is_some()
    }

    /// Makes a check due at `at`, or earlier.
    pub(super) fn check_by(&mut self, at: Micros) {
        self.check_at = Some(self.check_at.map_or(at, |known| known.min(at)));
    }

    /// Handles a change of the room's leader or members.
    pub(super) fn on_group_changed(&mut self, now: Micros) {
        (self.unload_at, self.successor) = (None, None);
        // By then, a new leader has its lease.
        self.gather_at = Some(now + RETRY_INTERVAL);
        self.check_by(now);
    }

    /// Passes the leadership on to a server that has the room's rules.
    pub(super) fn yield_to(&mut self, now: Micros, server: ServerId) {
        if self.successor.replace(server).is_none() {
            self.check_by(now);
        }
    }

    /// Treats the room as if it had just been opened.
    pub(super) fn keep_awake(&mut self, now: Micros) {
        self.opened_at = now;
        self.check_by(now);
    }

    pub(super) fn on_leader_unloaded(&mut self, now: Micros) {
        self.unload_at = Some(now + UNLOAD_DELAY);
        self.check_by(now);
    }

    /// Returns whether a check is due. This runs after each event of the room.
    pub(super) fn is_due(&mut self, room: &Room, io: &RoomIo<'_>) -> bool {
        let occupancy = Occupancy {
            players: room.world().player_count(),
            vacancies: if io.is_public() { room.vacancies() } else { 0 },
            has_local_players: io.gateway.player_count() > usize::from(room.serves_game_server()),
            has_game_server: room.world().game_server().is_some(),
            has_connections: io.gateway.connections().len() > 0,
            has_transactions: has_transactions(room, io) || room.is_watched(io.now),
        };
        std::mem::replace(&mut self.occupancy, occupancy) != occupancy
            || self.check_at.is_some_and(|at| at <= io.now)
            || !self.is_active() && room.activity() != self.activity && io.cluster.is_clustered()
    }

    /// Does the work that is due. `others_active` tells whether other rooms on this server are in
    /// play.
    pub(super) fn check(
        &mut self,
        room: &mut Room,
        record: &RoomRecord,
        others_active: bool,
        io: &mut RoomIo<'_>,
    ) -> Residence {
        self.check_at = None;
        if io.cluster.is_clustered() {
            self.set_pace(room, record, others_active, io);
            vacate_if_leaving(room, record, io);
            self.gather_players(room, record, io);
            self.yield_leadership(io);
        }
        expire_records(room, record, io);
        let is_settled = io.cluster.is_leader() && self.lead(room.world(), record, io);
        let is_visit_listed = self.visits.report(room.world(), record, io);
        if !is_visit_listed {
            self.retry(io);
        }
        if self.occupancy.is_in_use() || room.is_restoring(io.now) {
            (self.empty_since, self.unload_at, self.was_visited) = (None, None, true);
            self.abandoned_since = None;
            if room.is_restoring(io.now) || self.occupancy.has_transactions {
                self.retry(io);
            }
            return Residence::Loaded;
        }
        if record.id == GroupId::DEFAULT_ROOM {
            return Residence::Loaded;
        }
        if self.occupancy.has_game_server {
            // The leader removes it when the room is due to be closed or unloaded.
            self.abandoned_since.get_or_insert(io.now);
            (self.empty_since, self.unload_at) = (None, None);
            return Residence::Loaded;
        }
        let empty_since = *self.empty_since.get_or_insert_with(|| {
            room.release_buffers();
            self.abandoned_since.unwrap_or(io.now)
        });
        // A host must not escape a report by kicking the last witness and leaving.
        let session_time = io.cluster.session_time(io.now);
        if let Some(time) = room.world().moderation().time_for_reports(session_time) {
            self.check_by(io.now + time);
            return Residence::Loaded;
        }
        // A connection may be that of a player who is about to join.
        let has_expired = io.cluster.is_leader()
            && is_visit_listed
            && !self.occupancy.has_connections
            && is_expired(record, io);
        // Only the leader knows of watches, and a follower would compact after each write.
        if record.holds_player_data() && !io.cluster.is_leader() && self.unload_at.is_none() {
            return Residence::Loaded;
        }
        if record.is_persistent() && !has_expired {
            return self.unload(empty_since, is_settled && is_visit_listed, io);
        }
        if has_expired
            || io.cluster.is_leader()
                && self.has_reached(empty_since + io.config.rooms.close_after, io)
        {
            self.close(room, record, has_expired, io);
        }
        Residence::Loaded
    }

    /// Asks the directory to close an empty room, once no other room depends on it.
    fn close(
        &mut self,
        room: &mut Room,
        record: &RoomRecord,
        has_expired: bool,
        io: &mut RoomIo<'_>,
    ) {
        let Some(until) = room.seal(io) else {
            return self.check_by(io.now + SEAL_DELAY);
        };
        if has_expired && !std::mem::replace(&mut self.is_expiry_logged, true) {
            tracing::info!("closing the room, which has had no visit for rooms.expire_after");
        }
        directory::submit(
            io.now,
            DirectoryChange::Close {
                room: record.id,
                until,
                only_if_empty: true,
            },
            io.cluster,
        );
        self.retry(io);
    }

    /// Returns whether a time has come. If not, a check is scheduled for it.
    fn has_reached(&mut self, at: Micros, io: &RoomIo<'_>) -> bool {
        if io.now < at {
            self.check_by(at);
        }
        io.now >= at
    }

    /// Schedules another check. The delay varies by room, so that rooms do not act all at once.
    fn retry(&mut self, io: &RoomIo<'_>) {
        self.check_by(
            io.now + RETRY_INTERVAL + Micros::from_millis((io.cluster.id().0 % 200).into()),
        );
    }

    /// Chooses how closely the replicas watch the room's leader. The fastest pace costs a packet
    /// per tick and pair of servers, which is affordable only while few servers lead.
    fn set_pace(
        &mut self,
        room: &Room,
        record: &RoomRecord,
        others_active: bool,
        io: &mut RoomIo<'_>,
    ) {
        if self.active_until.is_none_or(|until| until <= io.now) {
            let is_active = std::mem::replace(&mut self.activity, room.activity()) != self.activity;
            self.active_until = is_active.then_some(io.now + ACTIVITY_WINDOW);
        }
        if let Some(until) = self.active_until {
            self.check_by(until);
        }
        let is_used = self.occupancy.players > 0
            || self.occupancy.has_game_server
            || self.occupancy.has_connections
            || self.occupancy.has_transactions;
        let copies = Copies::of(record, io.cluster);
        let pace = if is_used && self.is_active() {
            if others_active {
                Pace::Active
            } else {
                Pace::Fast
            }
        } else if is_used
            || record.id == GroupId::DEFAULT_ROOM
            || !record.has_arrived()
            || copies.needs_repair() && copies.has_majority()
            || !self.has_reached(self.opened_at + OPENING_TIME, io)
        {
            Pace::Idle
        } else {
            Pace::Dormant
        };
        io.cluster.consensus_mut().set_pace(record.id, io.now, pace);
    }

    fn yield_leadership(&mut self, io: &mut RoomIo<'_>) {
        self.successor.take_if(|server| {
            !io.cluster.is_leader() || io.has_rules() || !io.cluster.is_up(*server)
        });
        if self.successor.is_some() {
            let id = io.cluster.id();
            // A failed transfer is repeated at the next check.
            let _ = io.cluster.consensus_mut().transfer(id, self.successor);
            self.retry(io);
        }
    }

    /// Sends the players of a small room to its preferred leader, once that has taken over. The
    /// failure of their server is noticed within milliseconds only if it is the leader.
    fn gather_players(&mut self, room: &mut Room, record: &RoomRecord, io: &mut RoomIo<'_>) {
        if !self.gather_at.is_some_and(|at| self.has_reached(at, io)) {
            return;
        }
        self.gather_at = None;
        let Some(leader) = io
            .cluster
            .membership()
            .leader()
            .filter(|_| !io.cluster.is_leader())
        else {
            return;
        };
        if self.occupancy.has_local_players
            && self.occupancy.players <= PLAYERS_MORE_MAX
            && record.settings.is_some()
            && record.target.first() == Some(&leader)
            && io.cluster.region_of(leader) == Some(io.cluster.own_region())
            && io.cluster.accepts_players(io.now, leader)
            && !io.cluster.has_other_games(leader)
        {
            room.send_players_to(Some(leader), io);
        }
    }

    /// Does the leader's work. Returns whether the room is where the directory wants it, no running
    /// server waits for its copy, and the directory knows that.
    fn lead(&mut self, world: &World, record: &RoomRecord, io: &mut RoomIo<'_>) -> bool {
        let membership = io.cluster.membership();
        let is_stable = membership.members().are_settled();
        let is_placed = record.target.is_empty()
            || is_stable && membership.has_voters(&record.target) && has_current_addresses(io);
        if !is_placed {
            let target = TargetMembers {
                voters: record.target.clone(),
                learners: Vec::new(),
                addresses: addresses(record, io),
            };
            io.cluster.change_members(record.id, target);
        }
        let is_reported = is_stable && self.report(world, record, io);
        // Raft replaces a member with a new disk by itself, as long as the room stays loaded.
        let is_settled = is_placed && is_reported && !Copies::of(record, io.cluster).needs_repair();
        if !is_settled || hand_over(record, self.occupancy.players, io) {
            self.retry(io);
        }
        is_settled
    }

    /// Returns whether the directory has the room's status. If not, the status is reported.
    fn report(&mut self, world: &World, record: &RoomRecord, io: &mut RoomIo<'_>) -> bool {
        let members = &io.cluster.membership().members().voters;
        // Nothing lists the default room, so its players need no log entries in the directory.
        let players = if record.settings.is_some() {
            self.occupancy.players as u32
        } else {
            0
        };
        let (sites, vacancies) = if io.info().is_some_and(|info| info.is_public) {
            (count_sites(world), self.occupancy.vacancies as u32)
        } else {
            (0, 0)
        };
        let usage = if players == 0 && io.info().is_some_and(|info| info.is_persistent) {
            RoomUsage {
                sites,
                vacancies,
                saved: saved_holdings(world, io),
                bytes: listed_bytes(world),
                oldest_use: oldest_use(world, io),
            }
        } else {
            RoomUsage {
                sites,
                vacancies,
                ..record.status.usage.clone()
            }
        };
        let Some(position) = io.cluster.consensus().position(record.id) else {
            return false;
        };
        let index = position.last_led.unwrap_or(position.applied);
        // The members compare their copies with the reported index. It must therefore be the last
        // one of a room that may be unloaded, and never one that a former leader failed to commit.
        let is_final = io.cluster.is_clustered()
            && io.info().is_some_and(|info| info.is_persistent)
            && players == 0
            && !self.occupancy.has_transactions
            && !self.occupancy.has_game_server;
        let is_current = |status: &RoomStatus| {
            status.players == players
                && (status.index == index || status.index < index && !is_final)
                && status.usage == usage
                && status.members.len() == members.len()
                && members.iter().all(|member| status.members.contains(member))
        };
        if record.is_reported && is_current(&record.status) {
            self.reported = None;
            return true;
        }
        let is_on_its_way = self
            .reported
            .as_ref()
            .is_some_and(|(status, until)| io.now < *until && is_current(status));
        if !is_on_its_way {
            let status = RoomStatus {
                members: members.clone(),
                term: position.term,
                index,
                players,
                usage,
            };
            directory::submit(
                io.now,
                DirectoryChange::Report(record.id, status.clone()),
                io.cluster,
            );
            self.reported = Some((status, io.now + RETRY_INTERVAL));
        }
        false
    }

    /// Compacts an empty persistent room, and unloads it when its time has come.
    fn unload(&mut self, empty_since: Micros, is_settled: bool, io: &mut RoomIo<'_>) -> Residence {
        let (id, delay) = (io.cluster.id(), io.config.rooms.unload_after);
        let delay = if io.holds_player_data() {
            UNWATCHED_TIME
        } else if self.was_visited {
            delay
        } else {
            delay.min(UNVISITED_TIME)
        };
        if self.unload_at.is_some()
            || self.has_reached(empty_since + COMPACTION_DELAY.min(Micros(delay.0 / 2)), io)
        {
            if io.cluster.is_in_memory() {
                return Residence::Loaded;
            }
            io.cluster.consensus_mut().compact(id);
        }
        let unload_at = self
            .unload_at
            .or(is_settled.then_some((empty_since + delay).max(self.opened_at + OPENING_TIME)));
        if !unload_at.is_some_and(|at| self.has_reached(at, io)) {
            return Residence::Loaded;
        }
        if !io.cluster.consensus_mut().unload_group(id) {
            self.check_by(
                io.now
                    + if is_settled {
                        RETRY_INTERVAL
                    } else {
                        UNLOAD_DELAY
                    },
            );
            return Residence::Loaded;
        }
        if is_settled {
            io.cluster.send_unload(io.now);
        }
        Residence::Unloaded
    }
}

/// Each player on the server's own machine counts as a site. Absent players attract nobody.
fn count_sites(world: &World) -> u32 {
    let players = world
        .players()
        .filter(|(id, player)| world.game_server() != Some(*id) && !player.is_absent());
    let mut sites: Vec<_> = players.map(|(_, player)| player.network().site()).collect();
    sites.sort_unstable();
    sites.dedup_by(|one, other| one == other && *one != NetworkHash::UNKNOWN);
    sites.len() as u32
}

fn has_transactions(room: &Room, io: &RoomIo<'_>) -> bool {
    let intents = room.world().intents();
    let is_recent = || {
        io.cluster.session_time(io.now) < intents.horizon() + ACTIVITY_WINDOW
            || intents
                .reservations(io.cluster.session_time(io.now))
                .next()
                .is_some()
    };
    intents.horizon() > Micros::ZERO && (!intents.is_idle() || is_recent())
}

/// Sends the players to the replicas that stay, before this one stops receiving commits.
fn vacate_if_leaving(room: &mut Room, record: &RoomRecord, io: &mut RoomIo<'_>) {
    let membership = io.cluster.membership();
    let stays = |server| record.target.contains(&server);
    let is_leaving = !stays(membership.own_id())
        && membership
            .voters()
            .any(|voter| stays(voter) && io.cluster.is_up(voter));
    io.cluster.set_leaving(is_leaving);
    if io.gateway.player_count() > 0 && io.cluster.group().is_vacating(io.cluster) {
        room.send_players_to(None, io);
    }
}

/// Transfers leadership from a drained server, or to the preferred leader of a room in play.
/// Returns whether a transfer is still outstanding.
fn hand_over(record: &RoomRecord, players: usize, io: &mut RoomIo<'_>) -> bool {
    let own_id = io.cluster.membership().own_id();
    let mut fit = record.target.iter().copied().filter(|server| {
        io.cluster.is_up(*server)
            && !io.cluster.is_drained(*server)
            && !io.cluster.group().dissents(*server)
    });
    let is_drained = io.cluster.is_drained(own_id);
    let preferred = fit.next().filter(|server| {
        is_drained
            || players > 0
                && record.settings.is_some()
                && record.target[0] == *server
                && io.has_rules()
                && !io.cluster.has_other_games(*server)
    });
    let Some((server, up_since)) =
        preferred.and_then(|server| Some((server, io.cluster.up_since(server)?)))
    else {
        return false;
    };
    if is_drained || io.now >= up_since + STABLE_TIME {
        // A failed transfer is repeated at the next check.
        let _ = io.cluster.consensus_mut().transfer(record.id, Some(server));
    }
    true
}

/// Only the default room stores its members' addresses, because a directory is created from them
/// after a restore.
fn addresses(record: &RoomRecord, io: &RoomIo<'_>) -> Vec<MemberAddress> {
    let of = |server: &ServerId| io.cluster.address_of(*server).cloned();
    record
        .target
        .iter()
        .filter(|_| record.id == GroupId::DEFAULT_ROOM)
        .filter_map(of)
        .collect()
}

fn has_current_addresses(io: &RoomIo<'_>) -> bool {
    let is_current = |address: &MemberAddress| {
        io.cluster.directory().addresses().contains(address)
            || io.cluster.address_of(address.peer.server).is_none()
    };
    io.cluster.membership().addresses().iter().all(is_current)
}
