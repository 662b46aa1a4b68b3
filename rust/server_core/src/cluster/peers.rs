//! The connected servers, and the load that each reported.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, time::Micros};

use super::{
    config::{LOAD_AGE_MAX, PLAYERS_MORE_MAX, RegionName},
    load::ServerLoad,
};

/// Maps each connected server to its last load report and the local time at which that expires.
#[derive(Debug, Default)]
pub(super) struct Peers(BTreeMap<ServerId, (ServerLoad, Micros)>);

impl Peers {
    pub(super) fn add(&mut self, server: ServerId) {
        self.0.insert(server, Default::default());
    }

    pub(super) fn remove(&mut self, server: ServerId) {
        self.0.remove(&server);
    }

    pub(super) fn contains(&self, server: ServerId) -> bool {
        self.0.contains_key(&server)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = ServerId> {
        self.0.keys().copied()
    }

    pub(super) fn set_load(&mut self, now: Micros, server: ServerId, load: ServerLoad) {
        if let Some(report) = self.0.get_mut(&server) {
            *report = (load, now + LOAD_AGE_MAX);
        }
    }

    /// Returns the load reports that have not expired.
    pub(super) fn loads(&self, now: Micros) -> impl Iterator<Item = (ServerId, &ServerLoad)> {
        let recent = self.0.iter().filter(move |(_, (_, until))| now < *until);
        recent.map(|(server, (load, _))| (*server, load))
    }

    /// Returns a server in the region that has significantly fewer than `players` players. The
    /// redirected player is added to that server's count until its next load report.
    pub(super) fn reserve_less_loaded(
        &mut self,
        now: Micros,
        players: usize,
        region: RegionName,
    ) -> Option<ServerId> {
        let candidates = self
            .loads(now)
            .filter(|(_, load)| load.accepts_players && load.region == region);
        let (server, load) = candidates.min_by_key(|(_, load)| load.players)?;
        let fewest = load.players as usize;
        if players <= fewest + PLAYERS_MORE_MAX + fewest / 4 {
            return None;
        }
        self.0.get_mut(&server)?.0.players += 1;
        Some(server)
    }
}
