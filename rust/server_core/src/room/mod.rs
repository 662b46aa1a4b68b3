//! A room: one world with its players, rules, log and live values.
//!
//! [`Room`] only connects its components. Each component has private state, takes the other
//! components that it needs as arguments, and returns events. The methods that handle events are in
//! `clients`, `peers`, `commits` and `between_rooms`.

mod agreement;
mod between_rooms;
mod clients;
mod commits;
mod context;
pub(crate) mod io;
mod kicks;
mod leader;
mod leader_link;
mod live;
pub(crate) mod log;
pub(crate) mod maintenance;
mod messages;
mod peers;
mod player_data;
mod players;
mod proposals;
mod publish;
mod reports;
pub(crate) mod rules;
pub(crate) mod save_feed;
mod start;
pub(crate) mod tally;
mod touch_check;
mod transactions;
mod views;
mod voice;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::PlayerId,
    message::{Game, Refusal},
    time::Micros,
};
use synced_world::{Effect, Player, World};

pub(crate) use self::players::{
    access::{check_grant, check_password},
    resume_tokens::{game_server_key, hash_join_key, is_resume_token},
};
use self::{
    agreement::Agreement,
    io::RoomIo,
    leader::LeaderState,
    leader_link::LeaderLink,
    live::LiveLane,
    log::{RoomLog, backup_parts::BackupParts},
    messages::MessageRelay,
    players::Players,
    proposals::Proposals,
    publish::{audit::ViewAudits, join_snapshot::JoinSnapshots, publisher::Publisher},
    reports::ReportDesk,
    rules::{
        ActiveRules,
        game_rules::RuleSet,
        scene_rules::{SceneDescription, SceneRules},
    },
    save_feed::{SaveFeed, SaveSupplement},
    tally::Tally,
    views::Views,
    voice::VoiceRelay,
};
use crate::{
    cluster::{Cluster, load::Presence, room_group::RoomGroup},
    config::Limits,
    secret::Secret,
    stats::ServerStats,
    timers::earliest,
};

/// One replica of a room. Every server applies all commits and sends their results to its own
/// players.
#[derive(Debug)]
pub(crate) struct Room {
    world: World,
    /// The effects of the last commit; kept to reuse the allocation.
    effects: Vec<Effect>,
    players: Players,
    proposals: Proposals,
    link: LeaderLink,
    /// Present while this server is the leader.
    leader: Option<LeaderState>,
    rules: ActiveRules,
    log: RoomLog,
    agreement: Agreement,
    backup: BackupParts,
    /// Whether a snapshot was requested while a backup was being restored.
    is_snapshot_deferred: bool,
    publisher: Publisher,
    views: Views,
    join_snapshots: JoinSnapshots,
    audits: ViewAudits,
    live: LiveLane,
    messages: MessageRelay,
    voice: VoiceRelay,
    reports: ReportDesk,
    tally: Tally,
    /// Present in a hosting game.
    save_feed: Option<SaveFeed>,
    /// Whether this replica has stopped applying the log, because it would diverge if it continued.
    has_failed: bool,
}

// Configuration and state.
impl Room {
    pub(crate) fn new(limits: &Limits, secret: Secret) -> Self {
        Self {
            world: World::new(),
            effects: Vec::new(),
            players: Players::new(secret),
            proposals: Proposals::default(),
            link: LeaderLink::default(),
            leader: None,
            rules: ActiveRules::new(secret),
            log: RoomLog::default(),
            agreement: Agreement::new(secret),
            backup: BackupParts::default(),
            is_snapshot_deferred: false,
            publisher: Publisher::new(limits),
            views: Views::default(),
            join_snapshots: JoinSnapshots::new(secret),
            audits: ViewAudits::default(),
            live: LiveLane::new(),
            messages: MessageRelay::default(),
            voice: VoiceRelay::default(),
            reports: ReportDesk::new(secret),
            tally: Tally::default(),
            save_feed: None,
            has_failed: false,
        }
    }

    pub(crate) const fn world(&self) -> &World {
        &self.world
    }

    /// No entry in the world is later than this timestamp.
    pub(crate) const fn stamp(&self) -> HlcTimestamp {
        self.log.stamp()
    }

    /// Whether the game server is connected to this server.
    pub(crate) fn serves_game_server(&self) -> bool {
        self.players.serves_game_server()
    }

    /// Whether this server leads the room, and a game server must be started for it.
    pub(crate) fn misses_game_server(&self, now: Micros) -> bool {
        self.leader
            .as_ref()
            .is_some_and(|leader| leader.misses_game_server(now))
    }

    /// Whether this server leads a data room, and a player with a record in it is playing.
    pub(crate) fn is_watched(&self, now: Micros) -> bool {
        self.leader
            .as_ref()
            .is_some_and(|leader| leader.is_watched(now))
    }

    /// On the leader of a data room, deletes some records that were last used before a session
    /// time.
    pub(crate) fn expire_records(&mut self, before: Micros, io: &mut RoomIo<'_>) {
        if !self.is_restoring(io.now) {
            self.as_leader(io, |leader, context| leader.expire_records(before, context));
        }
    }

    pub(crate) const fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(crate) fn serves(&self, now: Micros, group: &RoomGroup, cluster: &Cluster) -> bool {
        self.link.serves(now, group, cluster)
    }

    /// Returns a number that changes with each commit, and with each live value from a local
    /// player.
    pub(crate) const fn activity(&self) -> u64 {
        self.world
            .log_index()
            .0
            .wrapping_add(self.live.blocks_relayed())
    }

    /// Whether the room waits for something that raises no event: a lease, or space in the log.
    pub(crate) fn is_waiting(&self, io: &RoomIo<'_>) -> bool {
        self.log.queued() > 0
            || io.gateway.has_leader_update()
                && io.gateway.connections().len() > io.gateway.player_count()
    }

    /// Frees the memory that only a room with players needs.
    pub(crate) fn release_buffers(&mut self) {
        self.publisher.restart_at(self.world.log_index());
        self.live.release_buffers();
        self.messages = MessageRelay::default();
        self.voice = VoiceRelay::default();
        self.join_snapshots.release_buffers();
    }

    pub(crate) const fn scene_rules(&self) -> Option<&SceneRules> {
        self.rules.scene_rules()
    }

    /// Returns the current players, and the players who left recently.
    pub(crate) fn recent_players(&self) -> impl Iterator<Item = (PlayerId, &Player)> {
        self.players.recent(&self.world)
    }

    pub(crate) fn set_scene_rules(&mut self, scenes: SceneRules, io: &mut RoomIo<'_>) {
        self.rules.set_scene_rules(scenes);
        self.update_world(io);
    }

    /// Removes the rules and the clients of the version that the room has left. The rules of its
    /// new version must be set before the next event.
    pub(crate) fn leave_version(&mut self, former: &Game, io: &mut RoomIo<'_>) {
        self.rules.clear_scene_rules();
        self.set_rules(io.now, RuleSet::new());
        if let Some(leader) = &mut self.leader {
            leader.drop_waiting_players();
        }
        let players = io
            .gateway
            .connections()
            .filter(|(_, state)| state.is_player());
        for (id, _) in players.collect::<Vec<_>>() {
            let (server, client) = (io.game().clone(), former.clone());
            io.gateway.clear_backlog(id);
            self.leave(id, io);
            io.gateway
                .refuse(io.now, id, Refusal::Game { server, client }, "");
        }
        self.handle_released(io);
        // The requests of servers that learned of the new version earlier were dropped.
        self.announce_leadership(&io.cluster.peer_ids(), io);
    }

    pub(crate) fn follow_host(
        &mut self,
        descriptions: std::sync::mpsc::Receiver<SceneDescription>,
    ) {
        self.rules.follow_host(descriptions);
    }

    pub(crate) fn supplement_saves(&mut self) -> SaveSupplement {
        let (feed, supplement) = SaveFeed::new(&self.world);
        self.save_feed = Some(feed);
        supplement
    }

    pub(crate) fn set_rules(&mut self, now: Micros, rules: RuleSet) {
        self.log.set_speculative(!rules.is_empty());
        self.rules.set_game_rules(now, rules);
    }

    /// The number of absent players whose places a newcomer may take. Only the leader knows it.
    pub(crate) fn vacancies(&self) -> usize {
        self.leader.as_ref().map_or(0, LeaderState::vacancies)
    }

    pub(crate) fn add_stats(&self, stats: &mut ServerStats) {
        self.players.add_stats(stats);
        self.proposals.add_stats(stats);
        self.log.add_stats(stats);
        self.agreement.add_stats(stats);
        self.publisher.add_stats(stats);
        self.join_snapshots.add_stats(stats);
        self.live.add_stats(stats);
    }
}

// Timers, and the work that follows each event.
impl Room {
    pub(crate) fn deadline(&self) -> Option<Micros> {
        let is_ticking = self.leader.is_some() && self.world.players().len() > 0;
        earliest([
            self.players.deadline(),
            self.link.deadline(),
            self.leader.as_ref().and_then(LeaderState::deadline),
            self.rules.deadline().filter(|_| is_ticking),
            self.log.deadline(),
            self.agreement.deadline(),
            self.join_snapshots.deadline(),
            self.audits.deadline(),
            self.views.deadline(),
            self.live.deadline(),
            self.live.values_deadline(),
            self.live.trackers_deadline(),
            self.reports.deadline(),
            self.live.history().deadline(),
            self.tally.deadline(&self.world),
        ])
    }

    /// Handles the timeouts that are due. Runs before each event.
    pub(crate) fn run_timers(&mut self, io: &mut RoomIo<'_>) {
        let now = io.now;
        if self
            .leader
            .as_ref()
            .and_then(LeaderState::deadline)
            .is_some_and(|at| at <= now)
        {
            self.as_leader(io, LeaderState::run_timers);
        }
        self.players.expire_waiting(io);
        if self.link.take_timeout(now) {
            self.redirect_unless_serving(io);
        }
        if self.rules.take_tick(now) && self.leader.is_some() && self.world.players().len() > 0 {
            self.as_leader(io, LeaderState::tick_rules);
        }
        self.handle_released(io);
    }

    /// Does the next step of incremental work, such as snapshots. Runs when the deadline has
    /// passed.
    pub(crate) fn tick(&mut self, io: &mut RoomIo<'_>) {
        if self.live.deadline().is_some_and(|at| at <= io.now) {
            self.live.replicate(self.views.changed_at(), io);
            announce_presence(io);
        }

        self.live.tick_trackers(&self.world, &self.views, io);
        self.log.continue_snapshot(io);
        self.reports.tick(io);
        self.live.history_mut().expire(io.now);
        if let Some(repaired) = self.agreement.tick(&self.world, io) {
            self.send_players_to(None, io);
            self.replace_world(repaired, io.timestamp().max(self.log.stamp()), io);
        }
        self.join_snapshots
            .tick(&self.world, &self.live, &self.views, io);
        self.audits.tick(&self.world, &self.views, io);
        let searched = self.views.search(&self.world, io);
        self.on_published(searched);
        self.live.tick_values(&self.world, &self.views, io);
    }

    /// Sends the datagrams that are due. Runs after each event.
    pub(crate) fn send_live(&mut self, io: &mut RoomIo<'_>) {
        self.live.send(&self.world, &self.views, io);
    }

    /// Continues the work that was waiting for the log. Runs after the log is polled.
    pub(crate) fn resume_waiting_work(&mut self, io: &mut RoomIo<'_>) {
        self.handle_released(io);
        if io.cluster.group().is_diverged() && io.gateway.player_count() > 0 {
            self.send_players_to(None, io);
        }
        self.log.flush_queue(&self.world, io);
        if self.log.reacts_on_append(io) {
            self.as_leader(io, LeaderState::react_to_accepted);
        }
        if self.is_snapshot_deferred && !self.backup.is_incomplete() {
            self.is_snapshot_deferred = false;
            self.log.start_snapshot(&self.world, io);
        }
        if self
            .leader
            .as_ref()
            .is_some_and(LeaderState::has_deferred_requests)
        {
            self.as_leader(io, LeaderState::handle_deferred_requests);
        }
        while let Some(event) = self.players.resume_next_waiting(&self.world, io) {
            self.on_player_event(event, io);
        }
        self.start_join_snapshots(io);
        self.link.update_watchers(io);
        if self.tally.is_due(io.now, &self.world) {
            self.tally.count(
                &self.world,
                &self.live,
                &self.join_snapshots,
                &mut self.publisher,
                io,
            );
            if io.holds_player_data() {
                tally::count_undecided_records(&self.world, self.log.latest_world(&self.world), io);
            }
        }
        self.handle_released(io);
        if listeners(io) != io.cluster.announced_players() {
            announce_presence(io);
            self.live.wake(io.now);
        }
    }
}

/// Tells the other replicas how many players this server has in the room.
fn announce_presence(io: &mut RoomIo<'_>) {
    let presence = Presence {
        players: listeners(io),
        loss: io.gateway.highest_loss(io.now, None),
    };
    io.cluster.announce(io.now, presence);
}

/// A recorder counts as a player, because other servers relay live data only to players.
fn listeners(io: &RoomIo<'_>) -> u32 {
    io.gateway.player_count() as u32 + u32::from(io.is_recorded_live())
}
