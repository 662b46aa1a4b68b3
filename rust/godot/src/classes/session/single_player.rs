//! `SyncedSession`: playing alone.

use godot::{global::Error, prelude::*};
use synced_protocol::time::Micros;

use super::{SyncedSession, methods::host_options};
use crate::{
    classes::{context, driver, optional::OptionalDictionary},
    engine::game_server,
    receive::{apply, reparent_limit::ReparentLimit},
    session::{
        network::{self, StartFault},
        options::Options,
        settings::StreamSettings,
    },
    state::{LocalSession, SessionState},
};

/// The id that the server of the implicit session gives to its first player.
pub(super) const ONLY_PLAYER: i64 = 1;
const OFFLINE_OPTIONS: [&str; 5] = [
    "identity",
    "player_name",
    "mods",
    "scene_rules",
    "world_file",
];
/// A script's call waits for the start, so its events cannot be left to the next frame.
const START_BUDGET: Micros = Micros::from_secs(3_600);

#[godot_api(secondary)]
impl SyncedSession {
    /// Starts a session for this player alone. It behaves like one from [method host] and emits the
    /// same signals, but opens no port and starts no thread.
    ///
    /// Spawning, calls, ownership and transactions also work without any session. Call this method
    /// if the game waits for [signal session_joined], or needs mods or [method save_world].
    ///
    /// The options `player_name`, `identity`, `mods`, `scene_rules` and `world_file` are the same
    /// as for [method host]. Returns [constant OK] if the session has started, and
    /// [signal session_joined] is emitted later. Otherwise prints an error.
    #[func(gd_self)]
    fn play_offline(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Error {
        Self::begin(this, "play_offline", |session, streams| {
            session.local(&options, streams)
        })
    }
}

impl SyncedSession {
    /// Starts the implicit session if there is no other, and joins it before returning.
    pub(in crate::classes) fn ensure_session() {
        let session = context::session();
        let is_due = |state: &mut SessionState| state.connection.is_idle() && state.is_alone();
        if !session.with(is_due) || godot::init::is_editor_hint() || game_server::ticket().is_some()
        {
            return;
        }
        let mut this = Self::singleton();
        let options = vdict! { "identity" => false };
        let started = this
            .bind()
            .start(|session, streams| session.local(&options, streams));
        let mut local = match started {
            Ok((local, _)) => local,
            Err(StartFault::Other(message) | StartFault::PortTaken(message)) => {
                godot_error!("SyncedSession: cannot play without a session: {message}");
                return;
            }
        };
        local.join();
        driver::add_to_tree(&mut this);
        session.with(|state| state.begin_implicit(local));
        // The first pass declares the scene's nodes, and the second one confirms them.
        for _ in 0..2 {
            session.as_shared_code(|| {
                apply::run(&session, START_BUDGET, &mut ReparentLimit::default())
            });
        }
    }

    fn local(
        &self,
        options: &VarDictionary,
        streams: StreamSettings,
    ) -> Result<LocalSession, StartFault> {
        let options = Options::new(options, &OFFLINE_OPTIONS)?;
        let config = self.config(&options, streams)?;
        network::local(host_options(&options, &self.state.borrow())?, config)
    }
}
