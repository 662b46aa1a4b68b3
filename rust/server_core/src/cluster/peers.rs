//! The connected servers, and the state that each reported.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, time::Micros};

use super::{config::LOAD_AGE_MAX, load::ServerLoad};

#[derive(Debug, Default)]
pub(super) struct Peers(BTreeMap<ServerId, Peer>);

#[derive(Debug)]
struct Peer {
    up_since: Micros,
    /// The last report, and the local time at which it arrived.
    load: Option<(ServerLoad, Micros)>,
}

impl Peers {
    pub(super) fn add(&mut self, now: Micros, server: ServerId) {
        self.0.insert(
            server,
            Peer {
                up_since: now,
                load: None,
            },
        );
    }

    pub(super) fn remove(&mut self, server: ServerId) {
        self.0.remove(&server);
    }

    pub(super) fn up_since(&self, server: ServerId) -> Option<Micros> {
        Some(self.0.get(&server)?.up_since)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ServerId> {
        self.0.keys().copied()
    }

    pub(super) fn set_load(&mut self, now: Micros, server: ServerId, load: ServerLoad) {
        if let Some(peer) = self.0.get_mut(&server) {
            peer.load = Some((load, now));
        }
    }

    pub(super) fn load(&self, server: ServerId) -> Option<ServerLoad> {
        Some(self.0.get(&server)?.load?.0)
    }

    /// Whether a server has recently reported that it accepts players.
    pub(super) fn accepts_players(&self, now: Micros, server: ServerId) -> bool {
        let load = self.0.get(&server).and_then(|peer| peer.load);
        load.is_some_and(|(load, at)| load.accepts_players && now < at + LOAD_AGE_MAX)
    }
}
