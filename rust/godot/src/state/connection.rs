//! The connection to the session, and this player's identity in it.

use godot::obj::InstanceId;
use synced_client::{
    OutgoingMessage,
    event::{EndReason, Joined},
    session_channel::SessionChannel,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    link::CloseReason,
    room::RoomInfo,
};

use super::{
    presence::{AwayReason, Presence},
    route::SeenTimes,
    threads::NetworkThreads,
};

/// The state of the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ConnectionState {
    #[default]
    Offline,
    Connecting,
    Joined,
    Reconnecting,
}

/// The session's threads and this player's identity.
#[derive(Debug, Default)]
pub(crate) struct SessionConnection {
    state: ConnectionState,
    threads: Option<NetworkThreads>,
    /// Whether the host has left and its embedded server is shutting down.
    is_closing: bool,
    /// Threads of earlier sessions, which may still be sending their last message. They must exit
    /// before the library is unloaded.
    retired: Vec<NetworkThreads>,
    me: PlayerId,
    last_spawn_counter: u32,
    /// `None` in the default room.
    room: Option<Box<RoomInfo>>,
    has_returned: bool,
    presence: Presence,
    /// Whether this game is peer 1 of Godot's multiplayer, which cannot be handed over.
    keeps_host_role: bool,
    /// The current scene when `session_joined` was last emitted.
    notified_scene: Option<Option<InstanceId>>,
    /// Why the connection was last lost or refused. Empty if there was no error.
    fault: &'static str,
    /// What the sessions that have ended have seen.
    seen_before: SeenTimes,
}

impl SessionConnection {
    pub(crate) const fn state(&self) -> ConnectionState {
        self.state
    }

    pub(crate) fn is_offline(&self) -> bool {
        self.state == ConnectionState::Offline
    }

    /// Whether this player is in a session, connected or reconnecting.
    pub(crate) const fn is_joined(&self) -> bool {
        let has_joined = matches!(
            self.state,
            ConnectionState::Joined | ConnectionState::Reconnecting
        );
        has_joined && self.threads.is_some()
    }

    /// Whether the session's server runs inside this game.
    pub(crate) fn is_hosting(&self) -> bool {
        self.threads
            .as_ref()
            .is_some_and(NetworkThreads::is_hosting)
    }

    /// Stops this game's embedded server, if any. [`silent_end`](Self::silent_end) returns `Some`
    /// once the server's port is free.
    pub(crate) fn close_server(&mut self) -> bool {
        let threads = self.threads.as_ref();
        self.is_closing = threads
            .filter(|threads| threads.is_hosting())
            .inspect(|threads| threads.stop())
            .is_some();
        self.is_closing
    }

    /// Why the session has ended, in the cases that produce no event.
    pub(crate) fn silent_end(&self) -> Option<EndReason> {
        let threads = self.threads.as_ref()?;
        if self.is_closing {
            threads.is_finished().then_some(EndReason::Left)
        } else {
            let stopped = || CloseReason::Broken("the network thread has stopped".to_owned());
            threads.is_cut_off().then(|| EndReason::Closed(stopped()))
        }
    }

    pub(crate) const fn threads(&self) -> Option<&NetworkThreads> {
        self.threads.as_ref()
    }

    pub(crate) const fn threads_mut(&mut self) -> Option<&mut NetworkThreads> {
        self.threads.as_mut()
    }

    pub(crate) const fn seen_before(&self) -> &SeenTimes {
        &self.seen_before
    }

    /// Asks the server to end the session.
    pub(crate) fn leave(&mut self) {
        if let Some(channel) = self.channel() {
            channel.leave();
            channel.flush();
        }
    }

    /// The queues to and from the client thread.
    pub(crate) fn channel(&mut self) -> Option<&mut SessionChannel> {
        self.threads.as_mut().map(NetworkThreads::channel)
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
    }

    /// While this is set, being away does not hand over the host role.
    pub(super) fn keep_host_role(&mut self, keeps: bool) {
        self.keeps_host_role = keeps;
        if self.is_away() {
            self.report_presence();
        }
    }

    /// Sends a message at once, without waiting for the end of the frame.
    pub(crate) fn send_message(&mut self, message: OutgoingMessage) {
        if let Some(channel) = self.channel() {
            channel.send_message(message);
            channel.send_now();
        }
    }

    fn report_presence(&mut self) {
        let is_away = self.is_away() && !self.keeps_host_role;
        if let Some(channel) = self.channel() {
            channel.set_away(is_away);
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
    pub(crate) fn begin(&mut self, threads: NetworkThreads) {
        self.fault = "";
        self.threads = Some(threads);
        self.state = ConnectionState::Connecting;
        if self.is_away() {
            self.report_presence();
        }
    }

    pub(crate) const fn welcomed(&mut self, player: PlayerId) {
        self.me = player;
    }

    pub(crate) fn joined(&mut self, joined: &Joined) {
        self.state = ConnectionState::Joined;
        self.fault = "";
        self.me = joined.player;
        self.has_returned = joined.has_returned;
        self.last_spawn_counter = self.last_spawn_counter.max(joined.last_spawn_counter);
    }

    /// Returns this player's id if `session_joined` has not been emitted for `scene` yet.
    pub(crate) fn joined_in(&mut self, scene: Option<InstanceId>) -> Option<PlayerId> {
        let is_new = self.is_joined() && self.notified_scene.replace(scene) != Some(scene);
        is_new.then_some(self.me)
    }

    /// Marks the connection as lost. Returns whether it was connected before.
    pub(crate) fn reconnecting(&mut self) -> bool {
        let was_up = self.state == ConnectionState::Joined;
        if was_up {
            self.state = ConnectionState::Reconnecting;
        }
        was_up
    }

    /// Ends the session without waiting for its threads.
    pub(crate) fn end(&mut self) {
        self.retired
            .extract_if(.., |threads| threads.is_finished())
            .for_each(NetworkThreads::finish);
        if let Some(threads) = self.threads.take() {
            self.seen_before.record(threads.route(), threads.seen());
            threads.stop();
            self.retired.push(threads);
        }
        self.is_closing = false;
        self.notified_scene = None;
        self.room = None;
        self.state = ConnectionState::Offline;
        self.me = PlayerId::SERVER;
        self.last_spawn_counter = 0;
        self.has_returned = false;
    }

    /// Leaves the session and joins all threads. Only for use when the game exits.
    pub(crate) fn finish(self) {
        let all = self.threads.into_iter().chain(self.retired);
        all.for_each(NetworkThreads::finish);
    }
}
