//! The connection to the session, and who this player is in it.

use godot::obj::InstanceId;
use synced_client::{
    event::{EndReason, Joined},
    session_channel::SessionChannel,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    link::CloseReason,
    short_text::Role,
};

use super::{ownership::Myself, threads::NetworkThreads};

/// Where the session stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ConnectionState {
    #[default]
    Offline,
    Connecting,
    Joined,
    Reconnecting,
}

/// The threads behind the session, and this player's identity.
#[derive(Debug, Default)]
pub(crate) struct SessionConnection {
    state: ConnectionState,
    threads: Option<NetworkThreads>,
    /// This player has left a session whose server is in this game, and that is ending.
    is_closing: bool,
    /// Threads of former sessions, which may still send their last message. They have to end before the library is unloaded.
    retired: Vec<NetworkThreads>,
    me: PlayerId,
    last_spawn_counter: u32,
    /// The scene that was open when the game was last told of the session.
    notified_scene: Option<Option<InstanceId>>,
    /// Why the connection was last lost or refused; empty without a fault.
    fault: &'static str,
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

    /// Ends the server of this game, if it has one. [`silent_end`](Self::silent_end) tells when its port is free.
    pub(crate) fn close_server(&mut self) -> bool {
        let threads = self.threads.as_ref();
        self.is_closing = threads
            .filter(|threads| threads.is_hosting())
            .inspect(|threads| threads.stop())
            .is_some();
        self.is_closing
    }

    /// Why the session has ended, if no event tells of it.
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

    /// The queues to and from the client's thread.
    pub(crate) fn channel(&mut self) -> Option<&mut SessionChannel> {
        self.threads.as_mut().map(NetworkThreads::channel)
    }

    /// This player's id; [`PlayerId::SERVER`] without a session.
    pub(crate) const fn me(&self) -> PlayerId {
        self.me
    }

    /// This player, who has these roles, for the policies of nodes.
    pub(crate) fn myself<'a>(&self, roles: &'a [Role]) -> Myself<'a> {
        Myself {
            id: self.me,
            is_host: self.is_hosting(),
            roles,
        }
    }

    /// Whether an owner is this player. Never true for nobody, even before this player has an id.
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

    pub(crate) const fn fault(&self) -> &'static str {
        self.fault
    }

    pub(crate) const fn set_fault(&mut self, code: &'static str) {
        self.fault = code;
    }

    /// Begins to connect.
    pub(crate) fn begin(&mut self, threads: NetworkThreads) {
        self.fault = "";
        self.threads = Some(threads);
        self.state = ConnectionState::Connecting;
    }

    pub(crate) const fn welcomed(&mut self, player: PlayerId) {
        self.me = player;
    }

    pub(crate) fn joined(&mut self, joined: &Joined) {
        self.state = ConnectionState::Joined;
        self.fault = "";
        self.me = joined.player;
        self.last_spawn_counter = self.last_spawn_counter.max(joined.last_spawn_counter);
    }

    /// This player, if a scene is to be told of the session that has not been told of it.
    pub(crate) fn joined_in(&mut self, scene: Option<InstanceId>) -> Option<PlayerId> {
        let is_new = self.is_joined() && self.notified_scene.replace(scene) != Some(scene);
        is_new.then_some(self.me)
    }

    /// The connection is lost. Returns whether it was up.
    pub(crate) fn reconnecting(&mut self) -> bool {
        let was_up = self.state == ConnectionState::Joined;
        if was_up {
            self.state = ConnectionState::Reconnecting;
        }
        was_up
    }

    /// Ends the session. Its threads are not waited for.
    pub(crate) fn end(&mut self) {
        self.retired
            .extract_if(.., |threads| threads.is_finished())
            .for_each(NetworkThreads::finish);
        if let Some(threads) = self.threads.take() {
            threads.stop();
            self.retired.push(threads);
        }
        self.is_closing = false;
        self.notified_scene = None;
        self.state = ConnectionState::Offline;
        self.me = PlayerId::SERVER;
        self.last_spawn_counter = 0;
    }

    /// Leaves the session and waits for all threads. For the end of the game only.
    pub(crate) fn finish(self) {
        let all = self.threads.into_iter().chain(self.retired);
        all.for_each(NetworkThreads::finish);
    }
}
