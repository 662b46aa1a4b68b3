//! The connection to the session, and this player's identity in it.

use godot::obj::InstanceId;
use synced_client::{
    FormerSession, LateReporter, OutgoingMessage,
    event::{EndReason, Joined},
    session_channel::SessionChannel,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    link::CloseReason,
    presence::AwayReport,
    room::RoomInfo,
};
use synced_transport::worker::Worker;

use super::{
    local_session::LocalSession,
    presence::{AwayReason, AwayReasons},
    replay::Replay,
    route::{Route, SeenTimes},
    threads::NetworkThreads,
    world_saves::HostedWorld,
};

/// Whether the game is in a session, or on its way into one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ConnectionState {
    #[default]
    Offline,
    Connecting,
    Joined,
    Reconnecting,
}

/// What runs a session's client.
#[derive(Debug)]
pub(crate) enum SessionLink {
    Network(Box<NetworkThreads>),
    Local(Box<LocalSession>),
    Replay(Box<Replay>),
}

impl From<NetworkThreads> for SessionLink {
    fn from(threads: NetworkThreads) -> Self {
        Self::Network(Box::new(threads))
    }
}

impl From<Replay> for SessionLink {
    fn from(replay: Replay) -> Self {
        Self::Replay(Box::new(replay))
    }
}

/// What the handlers of a session's end can still ask about it.
#[derive(Debug)]
pub(crate) struct EndedSession {
    pub room: Option<RoomInfo>,
    pub identity: Option<PlayerIdentity>,
}

/// The session's link and this player's identity.
#[derive(Debug, Default)]
pub(crate) struct SessionConnection {
    state: ConnectionState,
    link: Option<SessionLink>,
    /// Whether this game has asked for the end of the session.
    is_leaving: bool,
    /// Whether the host has left and its embedded server is shutting down.
    is_closing: bool,
    /// Threads of earlier sessions, which may still be sending their last message. They must exit
    /// before the library is unloaded.
    retired: Vec<NetworkThreads>,
    retired_replays: Vec<Worker<()>>,
    me: PlayerId,
    last_spawn_counter: u32,
    /// `None` in the default room.
    room: Option<Box<RoomInfo>>,
    has_returned: bool,
    presence: AwayReasons,
    /// Whether this game has slept, and does not know yet which roles it has lost meanwhile.
    is_waking: bool,
    /// Whether Godot's multiplayer needs this game to have the host role, or to pass it on.
    wants_host_role: Option<bool>,
    /// The current scene when `session_joined` was last emitted.
    notified_scene: Option<Option<InstanceId>>,
    /// Why the connection was last lost or refused. Empty if there was no error.
    fault: &'static str,
    /// What the sessions that have ended have seen.
    seen_before: SeenTimes,
    sessions_ended: u64,
    ended: Option<EndedSession>,
    /// The last session on a dedicated server, until this game has joined another session.
    former: Option<(Route, FormerSession)>,
}

impl SessionConnection {
    /// The state that the game sees.
    pub(crate) const fn state(&self) -> ConnectionState {
        if self.is_implicit() {
            ConnectionState::Offline
        } else {
            self.state
        }
    }

    /// Whether the game has no session that it has asked for.
    pub(crate) fn is_offline(&self) -> bool {
        self.state() == ConnectionState::Offline
    }

    /// Whether there is not even an implicit session.
    pub(crate) const fn is_idle(&self) -> bool {
        self.link.is_none()
    }

    pub(crate) const fn is_implicit(&self) -> bool {
        matches!(self.link, Some(SessionLink::Local(_)))
    }

    /// Whether this player has joined and is not reconnecting.
    pub(crate) fn is_up(&self) -> bool {
        self.state == ConnectionState::Joined
    }

    /// Whether this player has joined a session that the game has asked for.
    pub(crate) const fn is_joined_explicitly(&self) -> bool {
        self.is_joined() && !self.is_implicit()
    }

    /// Whether this player is in a session, connected or reconnecting. It may be the implicit one.
    pub(crate) const fn is_joined(&self) -> bool {
        let has_joined = matches!(
            self.state,
            ConnectionState::Joined | ConnectionState::Reconnecting
        );
        has_joined && self.link.is_some()
    }

    /// Whether the session's server runs inside this game.
    pub(crate) fn is_hosting(&self) -> bool {
        self.hosted_world().is_some()
    }

    pub(crate) fn hosted_world(&self) -> Option<&HostedWorld> {
        match self.link.as_ref()? {
            SessionLink::Network(threads) => threads.hosted_world(),
            SessionLink::Local(local) => Some(local.world()),
            SessionLink::Replay(_) => None,
        }
    }

    /// The playback, if the session plays a recording.
    pub(crate) fn replay(&self) -> Option<&Replay> {
        match self.link.as_ref()? {
            SessionLink::Replay(replay) => Some(replay),
            _ => None,
        }
    }

    pub(crate) fn replay_mut(&mut self) -> Option<&mut Replay> {
        match self.link.as_mut()? {
            SessionLink::Replay(replay) => Some(replay),
            _ => None,
        }
    }

    pub(crate) fn is_replaying(&self) -> bool {
        self.replay().is_some()
    }

    /// Whether the session has begun, but has not joined yet.
    pub(crate) fn is_connecting(&self) -> bool {
        self.state == ConnectionState::Connecting
    }

    /// Whether the game waits for a whole world: at the first join, or after a seek in a recording.
    pub(crate) fn is_loading(&self) -> bool {
        self.state() == ConnectionState::Connecting || self.replay().is_some_and(Replay::is_seeking)
    }

    /// Runs the client and the server of a local session, which has no threads to do so. In a
    /// hosting game, takes the reports of the server's thread.
    pub(crate) fn step(&mut self) {
        if let Some(SessionLink::Local(local)) = &mut self.link {
            local.step();
        } else if let Some(guests) = self.threads_mut().and_then(NetworkThreads::guests) {
            guests.update();
        }
    }

    /// Stops this game's embedded server, if any. [`silent_end`](Self::silent_end) returns `Some`
    /// once the server's port is free.
    pub(crate) fn close_server(&mut self) -> bool {
        let threads = self.threads();
        self.is_closing = threads
            .filter(|threads| threads.is_hosting())
            .inspect(|threads| threads.stop())
            .is_some();
        self.is_closing
    }

    /// Why the session has ended, in the cases that produce no event.
    pub(crate) fn silent_end(&self) -> Option<EndReason> {
        if let Some(replay) = self.replay() {
            return replay.silent_end();
        }
        let threads = self.threads()?;
        if self.is_closing {
            threads.is_finished().then_some(EndReason::Left)
        } else {
            let stopped = || CloseReason::Broken("the network thread has stopped".to_owned());
            threads.is_cut_off().then(|| EndReason::Closed(stopped()))
        }
    }

    pub(crate) fn threads(&self) -> Option<&NetworkThreads> {
        match self.link.as_ref()? {
            SessionLink::Network(threads) => Some(threads),
            SessionLink::Local(_) | SessionLink::Replay(_) => None,
        }
    }

    pub(crate) fn threads_mut(&mut self) -> Option<&mut NetworkThreads> {
        match self.link.as_mut()? {
            SessionLink::Network(threads) => Some(threads),
            SessionLink::Local(_) | SessionLink::Replay(_) => None,
        }
    }

    /// Differs for each session of this game, and stays the same when a session is resumed.
    pub(crate) const fn session_number(&self) -> u64 {
        self.sessions_ended
    }

    pub(crate) const fn seen_before(&self) -> &SeenTimes {
        &self.seen_before
    }

    /// Asks the server to end the session.
    pub(crate) fn leave(&mut self) {
        self.is_leaving = self.link.is_some();
        if let Some(replay) = self.replay() {
            replay.stop();
        } else if let Some(channel) = self.channel() {
            channel.leave();
            channel.flush();
        }
    }

    pub(crate) const fn is_leaving(&self) -> bool {
        self.is_leaving
    }

    /// The queues to and from the client.
    pub(crate) fn channel(&mut self) -> Option<&mut SessionChannel> {
        Some(match self.link.as_mut()? {
            SessionLink::Network(threads) => threads.channel(),
            SessionLink::Local(local) => local.channel(),
            SessionLink::Replay(replay) => replay.channel(),
        })
    }

    /// This player's id; [`PlayerId::SERVER`] without a session.
    pub(crate) const fn me(&self) -> PlayerId {
        self.me
    }

    /// Whether this game has taken over a player that an earlier run left in the session.
    pub(crate) const fn has_returned(&self) -> bool {
        self.has_returned
    }

    pub(crate) const fn is_away(&self) -> bool {
        self.presence.is_away()
    }

    /// Reports a change at once, because a paused application runs no further frame.
    pub(crate) fn set_away(&mut self, reason: AwayReason, applies: bool) {
        if self.presence.set(reason, applies) {
            self.report_presence();
        }
        if reason == AwayReason::Paused && applies {
            self.fall_asleep();
        }
    }

    /// Records that the game is suspended, or has been. A hosting game keeps its roles.
    pub(crate) fn fall_asleep(&mut self) {
        self.is_waking |= self.is_joined() && self.threads().is_some() && !self.is_hosting();
    }

    /// Records that the log has ended this player's absence.
    pub(crate) fn end_absence(&mut self) {
        self.is_waking &= !self.is_up() || self.presence.is_suspended();
    }

    /// Whether the server does not answer, although this game has not slept.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.state == ConnectionState::Reconnecting && !self.is_waking
    }

    pub(crate) const fn is_waking(&self) -> bool {
        self.is_waking
    }

    /// While this is set, it decides whether the host role is handed over, instead of being away.
    pub(in crate::state) fn set_wants_host_role(&mut self, wants: Option<bool>) {
        let before = self.declines_host_role();
        self.wants_host_role = wants;
        if self.declines_host_role() != before {
            self.report_presence();
        }
    }

    fn declines_host_role(&self) -> bool {
        self.wants_host_role.map_or(self.is_away(), |wants| !wants)
    }

    /// Sends a message at once, without waiting for the end of the frame.
    pub(crate) fn send_message(&mut self, message: OutgoingMessage) {
        if let Some(channel) = self.channel() {
            channel.send_message(message);
            channel.send_now();
        }
    }

    fn report_presence(&mut self) {
        let report = AwayReport {
            is_away: self.is_away(),
            declines_roles: self.declines_host_role(),
        };
        let is_suspended = self.presence.is_suspended() && self.threads().is_some();
        if let Some(channel) = self.channel() {
            channel.set_away(report);
            channel.set_suspended(is_suspended);
            channel.flush();
        }
    }

    /// Whether `owner` is this player. Always false for an unowned node, even before this player
    /// has an id.
    pub(crate) fn is_mine(&self, owner: PlayerId) -> bool {
        self.me != PlayerId::SERVER && owner == self.me
    }

    /// Allocates the id of the next node that this player spawns. Returns `None` without a session.
    pub(crate) fn next_spawn_id(&mut self) -> Option<NodeId> {
        self.is_joined().then(|| {
            self.last_spawn_counter += 1;
            NodeId::spawned(self.me, self.last_spawn_counter)
        })
    }

    /// The room of this session, once its server has accepted this player.
    pub(crate) fn room(&self) -> Option<&RoomInfo> {
        self.room.as_deref()
    }

    /// The session whose end is being signaled, unless a handler has started the next one.
    pub(crate) fn ended(&self) -> Option<&EndedSession> {
        self.ended.as_ref().filter(|_| self.is_offline())
    }

    pub(crate) fn set_ended(&mut self, ended: Option<EndedSession>) {
        self.ended = ended;
    }

    /// Prepares a report of a player of the last session, unless another one has been joined.
    pub(crate) fn late_report(
        &mut self,
        player: PlayerId,
        reason: &str,
    ) -> Option<(&Route, LateReporter)> {
        let (route, former) = self.former.as_mut()?;
        Some((route, former.report(player, reason)))
    }

    /// The room that scripts see.
    pub(crate) fn shown_room(&self) -> Option<&RoomInfo> {
        self.room().or_else(|| self.ended()?.room.as_ref())
    }

    pub(crate) fn set_room(&mut self, room: Box<RoomInfo>) {
        self.room = Some(room);
    }

    pub(crate) const fn fault(&self) -> &'static str {
        self.fault
    }

    pub(crate) const fn set_fault(&mut self, code: &'static str) {
        self.fault = code;
    }

    /// Starts connecting.
    pub(crate) fn begin(&mut self, link: SessionLink) {
        self.fault = "";
        self.link = Some(link);
        self.state = ConnectionState::Connecting;
        if self.is_away() || self.declines_host_role() {
            self.report_presence();
        }
    }

    /// Starts the implicit session. Its spawns are numbered after `last_spawn_counter`.
    pub(in crate::state) fn begin_implicit(
        &mut self,
        local: LocalSession,
        last_spawn_counter: u32,
    ) {
        self.link = Some(SessionLink::Local(Box::new(local)));
        self.state = ConnectionState::Connecting;
        self.last_spawn_counter = last_spawn_counter;
    }

    pub(crate) const fn welcomed(&mut self, player: PlayerId) {
        self.me = player;
    }

    pub(crate) fn joined(&mut self, joined: &Joined) {
        self.state = ConnectionState::Joined;
        if !self.is_implicit() {
            self.fault = "";
            self.former = None;
        }
        self.me = joined.player;
        self.is_waking &= joined.is_absent;
        self.has_returned = joined.has_returned;
        self.last_spawn_counter = self.last_spawn_counter.max(joined.last_spawn_counter);
    }

    /// Returns this player's id if `session_joined` has not been emitted for `scene` yet.
    pub(crate) fn joined_in(&mut self, scene: Option<InstanceId>) -> Option<PlayerId> {
        let is_new =
            self.is_joined_explicitly() && self.notified_scene.replace(scene) != Some(scene);
        is_new.then_some(self.me)
    }

    /// Whether `session_joined` has been emitted in this session.
    pub(crate) const fn has_shown_join(&self) -> bool {
        self.is_joined_explicitly() && self.notified_scene.is_some()
    }

    /// Marks the connection as lost. Returns whether it was connected before.
    pub(crate) fn reconnecting(&mut self) -> bool {
        let was_up = self.state == ConnectionState::Joined;
        if was_up {
            self.state = ConnectionState::Reconnecting;
        }
        was_up
    }

    /// Frees the worlds and the queues of earlier sessions whose threads have exited.
    pub(crate) fn release_retired(&mut self) {
        for threads in self.retired.extract_if(.., |threads| threads.is_finished()) {
            threads.finish(|| {});
        }
        self.retired_replays.retain(|thread| !thread.is_finished());
    }

    /// Ends the session without waiting for its threads.
    pub(crate) fn end(&mut self) {
        match self.link.take() {
            Some(SessionLink::Network(mut threads)) => {
                if let Some(former) = threads.channel().former_session().cloned() {
                    self.former = Some((threads.route().clone(), former));
                }
                self.seen_before.record(threads.route(), threads.seen());
                threads.stop();
                self.retired.push(*threads);
            }
            Some(SessionLink::Replay(replay)) => self.retired_replays.push(replay.retire()),
            Some(SessionLink::Local(_)) | None => {}
        }
        self.sessions_ended += 1;
        self.is_leaving = false;
        self.is_waking = false;
        self.is_closing = false;
        self.notified_scene = None;
        self.room = None;
        self.state = ConnectionState::Offline;
        self.me = PlayerId::SERVER;
        self.last_spawn_counter = 0;
        self.has_returned = false;
    }

    /// Leaves a local session or a recording at once. Only for use when the game exits.
    pub(crate) fn end_local(&mut self) {
        if self.threads().is_none() {
            self.step();
            self.leave();
            self.step();
            self.end();
        }
    }

    /// Leaves the session and joins all threads. Only for use when the game exits.
    /// Calls `meanwhile` as long as it waits for the network.
    pub(crate) fn finish(self, meanwhile: impl Fn()) {
        if let Some(SessionLink::Network(threads)) = self.link {
            threads.finish(&meanwhile);
        }
        for threads in self.retired {
            threads.finish(&meanwhile);
        }
        for thread in self.retired_replays {
            _ = thread.join();
        }
    }
}
