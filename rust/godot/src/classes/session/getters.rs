//! `SyncedSession`: getters for its state, players, servers and time.

use godot::{
    classes::{Engine, Node},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    typed,
};
use synced_transport::clock;

use super::{SyncedSession, enums::StateValue, players::read_player, single_player::ONLY_PLAYER};
use crate::{classes::driver, engine::rpc, state::ConnectionState};

#[godot_api(secondary)]
impl SyncedSession {
    /// Returns the state of the connection.
    #[func]
    fn get_state(&self) -> StateValue {
        let state = self.state.borrow();
        StateValue(match state.connection.state() {
            ConnectionState::Offline => Self::STATE_OFFLINE,
            ConnectionState::Connecting => Self::STATE_CONNECTING,
            ConnectionState::Joined => Self::STATE_JOINED,
            ConnectionState::Reconnecting => Self::STATE_RECONNECTING,
        })
    }

    /// Returns a code for why the connection was last lost or refused, or an empty string if there
    /// was no error. It is the code of the last [signal session_lost] or [signal session_failed].
    /// Use it after an awaited method, such as [method join_room], has failed.
    ///
    /// The codes are `host_left`, `server_stopping`, `timed_out`, `unreachable`, `untrusted`,
    /// `other_version` (of the game or the addon), `full`, `overloaded`, `name_too_long`, `expired`
    /// (this player was absent for too long), `displaced` (by a newcomer, during an absence),
    /// `suspended` (the game has slept), `superseded` (by another connection of this
    /// player), `kicked` (by an operator, by [method SyncedSessionModeration.kick_player], or for
    /// sending too much or reading too slowly), `banned` (for a time), `out_of_memory`,
    /// `not_invited` and
    /// `failed`. A server that requires signed tokens can also refuse a player with
    /// `token_missing`, `token_expired`, `token_too_early`, `token_other_session`,
    /// `token_unknown_key` or `token_invalid`.
    ///
    /// The codes for rooms are `malformed_code`, `room_not_found`, `room_closed` (also during
    /// play), `wrong_password`, `ambiguous_name`, `too_many_attempts`, `too_many_rooms`,
    /// `room_not_allowed` (by the token), `rooms_disabled`, `rooms_unavailable` and
    /// `invalid_option`. A full room gives
    /// `full`, and a room of another version gives `other_version`. A refused [method change_room]
    /// can also give a code of [signal mutation_rejected]. [method SyncedSessionReplay.play] can
    /// give `bad_recording`. A server that is short of a resource gives `address_work`,
    /// `address_memory`, `address_disk`, `server_memory` or `server_disk`.
    #[func]
    fn get_error_code(&self) -> GString {
        let state = self.state.borrow();
        state.connection.fault().into()
    }

    /// Returns `true` if this player is in a session, even while its connection is being resumed.
    #[func]
    fn is_joined(&self) -> bool {
        let state = self.state.borrow();
        state.connection.is_joined_explicitly()
    }

    /// Returns `true` if the session's server runs inside this game. For game logic, use
    /// [method is_host], which also works with a dedicated server.
    #[func]
    pub(super) fn is_hosting(&self) -> bool {
        let state = self.state.borrow();
        state.connection.is_hosting() && !state.connection.is_implicit()
    }

    /// Returns this player's id in the session, `1` without a session, and `0` while connecting.
    #[func]
    pub(super) fn get_player_id(&self) -> i64 {
        let state = self.state.borrow();
        if state.is_alone() {
            return ONLY_PLAYER;
        }
        i64::from(state.connection.me().0)
    }

    /// Returns the caller's player id inside a method that was called by
    /// [method SyncedNode.call_synced]. The server sets the id, so a player cannot forge it.
    ///
    /// Returns `0` outside such a call, after an `await`, and in calls made by a mod. Returns
    /// [constant VISITOR_ID] in a call from another room. Returns `-1` in a call that came through
    /// Godot's [method Node.rpc], which no server has checked.
    #[func]
    fn get_remote_sender_id(&self) -> i64 {
        let state = self.state.borrow();
        let caller = state.roster.caller();
        // Otherwise any player could pass for a mod, by calling the same method with `rpc()`.
        let is_unchecked =
            caller == PlayerId::SERVER && !state.connection.is_offline() && rpc::is_running();
        if is_unchecked { -1 } else { caller.0.into() }
    }

    /// Returns the names of the players in the session, by player id. A game server is not among
    /// them. Without a session, this player is the only one.
    #[func]
    fn get_players(&self) -> VarDictionary {
        let state = self.state.borrow();
        if state.is_alone() {
            let name = GString::from(&typed::displayable(&self.player_name.to_string()));
            return vdict! { ONLY_PLAYER => &name };
        }
        let players = state.roster.listed_players();
        players
            .map(|(id, player)| {
                let name = GString::from(&typed::displayable(&player.name));
                (i64::from(id.0).to_variant(), name.to_variant())
            })
            .collect()
    }

    /// Returns a player's roles, such as `admin`, from the player's signed token (see the `token`
    /// option of [method connect_to_server]). A `player_id` of `0` means this player.
    #[func]
    fn get_player_roles(&self, #[opt(default = 0)] player_id: i64) -> PackedStringArray {
        read_player(&self.state.borrow(), player_id, |player| {
            let roles = player.roles.iter();
            roles.map(|role| GString::from(role.as_str())).collect()
        })
    }

    /// Returns the round-trip time of a datagram to the server, in milliseconds.
    #[func]
    fn get_round_trip_msec(&self) -> f64 {
        let state = self.state.borrow();
        state.clock.round_trip().as_secs_f64() * 1e3
    }

    /// Returns the current time on the leader's clock, in microseconds since the Unix epoch. Before
    /// the first session, returns the system time.
    ///
    /// During a physics tick, as in [method Node._physics_process], returns the time of that tick
    /// instead. Tick time advances in even steps at any frame rate, so a platform driven by it
    /// carries bodies smoothly.
    #[func(gd_self)]
    fn get_session_time_usec(mut this: Gd<Self>) -> i64 {
        let engine = Engine::singleton();
        if engine.is_in_physics_frame() {
            let tick_time = this
                .bind()
                .state
                .borrow()
                .clock
                .tick_time(engine.get_physics_frames());
            if let Some(time) = tick_time {
                return time.0.cast_signed();
            }
            // The drivers measure the ticks every frame, even without a session.
            driver::add_to_tree(&mut this);
        }
        let now = this.bind().state.borrow().clock.session_time(clock::now());
        now.0.cast_signed()
    }

    /// Returns the URL that another game passes to [method connect_to_server] to join this session.
    /// Empty without a session. The URL leads to the default room: to invite a player to another
    /// room, use [method SyncedSessionInvitations.create].
    #[func]
    fn get_invite_url(&self) -> GString {
        let state = self.state.borrow();
        let threads = state.connection.threads();
        threads
            .map(|threads| GString::from(&threads.invite().to_string()))
            .unwrap_or_default()
    }

    /// Returns the [SyncedNode] with this id, or `null` if it is not in the scene.
    #[func]
    fn get_node_by_id(&self, id: i64) -> Option<Gd<Node>> {
        let state = self.state.borrow();
        let node = state.synced_node(NodeId(id.cast_unsigned()));
        node.map(|node| node.node().clone())
    }
}
