//! Loads and saves the session's room, and claims cached units.

use synced_protocol::{link::ConnectionId, message::Welcome};

use super::Session;
use crate::cache::{DeviceCache, RoomStore};

impl Session {
    /// Makes the join start from the stored copy of its room, and stores that room during play and
    /// at the end, unless a game hosts it. Call this before the session is driven.
    pub fn cache_in(&mut self, store: Box<dyn RoomStore>) {
        self.device = DeviceCache::new(store);
    }

    pub(super) fn load_room(&mut self, welcome: &Welcome) {
        if self.replica.is_none() && self.offered.is_none() && self.repairs.accepts_patch() {
            let observers = (!welcome.has_all_in_range).then(|| self.observers.current());
            self.offered = self
                .device
                .load(self.now, self.room.code(), observers, &mut self.units);
            self.meter.counters.nodes_offered = self
                .offered
                .as_ref()
                .map_or(0, |world| world.nodes().len() as u64);
        }
    }

    pub(super) fn save_room(&mut self) {
        if let Some(world) = &self.replica
            && !self.events.is_out_of_memory()
        {
            self.device
                .save(self.now, self.room.code(), world, &self.units);
        }
    }

    /// Reports the observers, behind the claims for the units near them.
    pub(super) fn send_observers(&mut self, connection: ConnectionId) {
        let Some(world) = &self.replica else { return };
        let report = self.observers.poll_frame(self.now);
        let claims =
            self.units
                .poll_frames(self.now, &self.observers.current(), report.is_some(), world);
        claims
            .into_iter()
            .chain(report)
            .for_each(|frame| self.send_frame(connection, frame));
    }
}
