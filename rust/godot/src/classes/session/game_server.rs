//! `SyncedSession`: joining a room as its game server.

use std::env;

use godot::prelude::*;
use synced_protocol::{
    game_server::{Ticket, URL_VARIABLE},
    room::{Password, RoomRequest},
};

use super::SyncedSession;
use crate::{
    classes::context,
    engine::game_server,
    session::{
        network::{self, StartFault},
        options::Options,
        room_options,
        settings::StreamSettings,
    },
    state::NetworkThreads,
};

#[godot_api(secondary)]
impl SyncedSession {
    /// Returns `true` if this process is a game server: a headless game that
    /// `synced serve --game-server` has started as the host of one room. The result is valid before
    /// the session starts.
    ///
    /// A game server joins its room by itself. Every method that starts a session, such as
    /// [method host] or [method join_room], leads to that room and ignores its arguments. The
    /// process quits when the session ends.
    ///
    /// A game server has every permission and sees every node. It has a player id, which is
    /// [method get_host_id] for everybody, but it takes no player slot, and is missing from
    /// [method get_players] and from the signals about players. It does receive
    /// [signal session_joined], so do not spawn an avatar there:
    /// ```gdscript
    /// func _on_session_joined(_player_id: int) -> void:
    ///     if not SyncedSession.is_game_server() and not $SyncedSpawner.has_own_instance():
    ///         $SyncedSpawner.spawn("res://avatar.tscn")
    /// ```
    #[func]
    fn is_game_server(&self) -> bool {
        game_server::ticket().is_some()
    }

    /// Joins unless a script has done so while the main scene became ready.
    #[func(gd_self, rename = _join_as_game_server)]
    fn join_as_game_server(this: Gd<Self>) {
        if context::session().with(|state| state.connection.is_offline()) {
            Self::begin(this, "is_game_server", |_, _| {
                Err::<NetworkThreads, _>(
                    "the ticket was removed from the environment"
                        .to_owned()
                        .into(),
                )
            });
        }
    }
}

impl SyncedSession {
    /// Makes a game server join at the start of the first frame.
    pub(crate) fn start_up(mut this: Gd<Self>) {
        if game_server::ticket().is_some() {
            this.call_deferred("_join_as_game_server", &[]);
        }
    }

    /// Starts a client for the room of a ticket.
    pub(super) fn connect_game_server(
        &self,
        ticket: &str,
        streams: StreamSettings,
    ) -> Result<NetworkThreads, StartFault> {
        let Ticket { room, key } = ticket
            .parse::<Ticket>()
            .map_err(|fault| fault.to_string())?;
        game_server::start();
        let given = vdict! { "identity" => false, "player_name" => "Game server" };
        let options = Options::new(&given, &["identity", "player_name"])?;
        let url = env::var(URL_VARIABLE)
            .or_else(|_| room_options::server_url(&options))
            .map_err(|_| {
                format!("this game server has no server. Set {URL_VARIABLE} to its invite URL")
            })?;
        let room = room.map_or(RoomRequest::Default, |code| RoomRequest::Code {
            code,
            password: Password::default(),
        });
        let mut route = self.route(&url, &options, streams, room)?;
        route.config.host_token = Some(key);
        // Hidden state does not belong in the cache, and the emulated network is that of players.
        (route.cache_bytes, route.conditioner) = (0, None);
        network::connect(route, self.state.borrow().connection.seen_before())
    }
}
