//! Loads and saves the session's room.

use synced_protocol::message::Welcome;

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
            self.offered = self.device.load(self.now, self.room.code(), observers);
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
            self.device.save(self.now, self.room.code(), world);
        }
    }
}
