//! The search for games on the local network.

use godot::{classes::PacketPeerUdp, prelude::*};
use synced_transport::lan::{Browser, LanGame};

use crate::state::{NetworkThreads, SessionHandle, Shared};

/// The search and its results.
#[derive(Debug, Default)]
pub(crate) struct LanDiscovery {
    browser: Option<Browser>,
    /// Stopped searches. Their threads must exit before the library is unloaded.
    retired: Vec<Browser>,
    games: Vec<LanGame>,
    has_changed: bool,
    multicast_lock: Option<Gd<PacketPeerUdp>>,
}

impl LanDiscovery {
    pub(crate) const fn is_running(&self) -> bool {
        self.browser.is_some()
    }

    pub(crate) fn start(&mut self, browser: Browser) {
        self.browser = Some(browser);
    }

    pub(crate) fn stop(&mut self) {
        self.retired.retain(|browser| !browser.is_finished());
        self.retired
            .extend(self.browser.take().inspect(Browser::stop));
        self.has_changed |= !self.games.is_empty();
        self.games.clear();
    }

    /// The games as scripts see them.
    pub(crate) fn games(&self) -> Array<VarDictionary> {
        self.games.iter().map(dictionary).collect()
    }

    /// Joins all threads. Only for use when the game exits.
    pub(crate) fn finish(mut self) {
        self.stop();
        self.retired.into_iter().for_each(Browser::join);
    }

    /// Returns whether the list has changed since the last call.
    fn poll(&mut self, is_announcing: bool) -> bool {
        if is_announcing || self.is_running() {
            self.multicast_lock.get_or_insert_with(multicast_lock);
        } else {
            self.multicast_lock = None;
        }
        if let Some(games) = self.browser.as_ref().and_then(Browser::changed_list) {
            self.games = games;
            self.has_changed = true;
        }
        std::mem::take(&mut self.has_changed)
    }
}

/// Emits `games_changed` if the list has changed.
pub(crate) fn run(session: &SessionHandle, discovery: &Shared<LanDiscovery>) {
    let is_announcing = session.with(|state| {
        let threads = state.connection.threads();
        threads.is_some_and(NetworkThreads::is_announcing)
    });
    if discovery.with(|discovery| discovery.poll(is_announcing)) {
        session.part("lan").emit("games_changed", &[]);
    }
}

/// Android drops multicast packets unless the application holds a multicast lock. Godot holds one
/// while any of its sockets may broadcast. The socket is never read.
fn multicast_lock() -> Gd<PacketPeerUdp> {
    let mut socket = PacketPeerUdp::new_gd();
    socket.set_broadcast_enabled(true);
    // This fails only without the right to use sockets, which the search reports itself.
    let _ = socket.bind_ex(0).bind_address("127.0.0.1").done();
    socket
}

fn dictionary(game: &LanGame) -> VarDictionary {
    let entries = [
        ("name", game.name.to_variant()),
        ("address", game.address.ip().to_string().to_variant()),
        ("version", game.version.to_variant()),
        ("joinable", game.is_joinable.to_variant()),
        ("url", game.url().unwrap_or_default().to_variant()),
    ];
    entries
        .into_iter()
        .map(|(key, value)| (key.to_variant(), value))
        .collect()
}
