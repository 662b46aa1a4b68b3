//! The methods of `SyncedSession.lan`.

use godot::prelude::*;
use synced_transport::lan::Browser;

use super::SyncedSessionLan;
use crate::{
    classes::{context, driver, session::SyncedSession},
    engine::error_log,
    features::lan::LanDiscovery,
    session::server_log,
};

#[godot_api(secondary)]
impl SyncedSessionLan {
    /// Starts searching the local network for games and servers with a `lan_name` (see
    /// [method SyncedSession.host]). The search runs in the background, with or without a session,
    /// until [method stop_discovery] is called. Does nothing if it is already running.
    /// ```gdscript
    /// SyncedSession.lan.games_changed.connect(func(): print(SyncedSession.lan.get_games()))
    /// SyncedSession.lan.start_discovery()
    /// ```
    /// An Android export needs the permission `CHANGE_WIFI_MULTICAST_STATE`, and a macOS export
    /// needs `NSLocalNetworkUsageDescription`.
    #[func(gd_self)]
    fn start_discovery(_this: Gd<Self>) {
        let mut session = SyncedSession::singleton();
        let discovery = context::features().lan;
        if discovery.borrow().is_running() {
            return;
        }
        let game = session.bind().game();
        match Browser::start(game, server_log::warn) {
            Ok(browser) => discovery.with(|discovery| discovery.start(browser)),
            Err(error) => {
                error_log::error(
                    "SyncedSession.lan.start_discovery",
                    &format!("cannot start a thread: {error}"),
                );
            }
        }
        driver::add_to_tree(&mut session);
    }

    /// Ends the search of [method start_discovery], and empties [method get_games].
    #[func]
    fn stop_discovery(&self) {
        context::features().lan.with(LanDiscovery::stop);
    }

    /// Returns the sessions of this game that [method start_discovery] has found, at most 64,
    /// in the order of their discovery. Each is a dictionary with the keys `name`, `address` (its
    /// IP address), `version` (of the game), `joinable` (`false` for another version of the game or
    /// the addon) and `url` (for [method SyncedSession.connect_to_server]; empty unless it is
    /// joinable). A game that has crashed disappears within 15 seconds.
    ///
    /// Anyone on the network can announce any name. Join only a game that the player has chosen,
    /// and do not pass it a `token`.
    #[func]
    fn get_games(&self) -> Array<VarDictionary> {
        context::features().lan.borrow().games()
    }

    /// Returns a code such as `7KQ2-M9XD-40TB`, which is derived from the certificate of the
    /// session's server. If a guest sees the same code as the host, nobody is between them. Show it
    /// in both games after joining by a plain address. Sending it through the session proves
    /// nothing.
    ///
    /// Empty without a server, and for a guest until it has connected. The first call in a session
    /// takes some milliseconds.
    #[func]
    fn get_verification_code(&self) -> GString {
        let state = context::state();
        let state = state.borrow();
        let threads = state.connection.threads();
        let code = threads.and_then(|threads| threads.route().contact.verification_code());
        code.unwrap_or_default().into()
    }
}
