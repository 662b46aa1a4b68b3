//! What a session has told its game, and which connections it has used.

use std::collections::BTreeSet;

use synced_protocol::{
    id::LogIndex,
    link::{CloseCode, CloseReason, ConnectionId, Event, Output},
};
use synced_world::World;

use crate::mirror::Mirror;

#[derive(Debug, Default)]
pub struct SessionLog {
    pub game: Mirror,
    /// The connections and attempts that neither end has closed.
    pub open: BTreeSet<ConnectionId>,
    /// The largest size of `open` so far.
    pub open_max: usize,
    /// The number of attempts to connect.
    pub attempts: usize,
    log_index: LogIndex,
}

impl SessionLog {
    pub fn record_input(&mut self, event: &Event) {
        if let Event::Closed { connection, reason } = event {
            assert_ne!(*reason, CloseReason::ByPeer(CloseCode::Malformed));
            self.open.remove(connection);
        }
    }

    pub fn record_output(&mut self, output: &Output) {
        match output {
            Output::Connect { connection, .. } => {
                self.attempts += 1;
                self.open.insert(*connection);
                self.open_max = self.open_max.max(self.open.len());
            }
            Output::Close { connection, .. } => drop(self.open.remove(connection)),
            Output::Frame { .. } | Output::Datagram { .. } => {}
        }
    }

    pub fn record_world(&mut self, world: Option<&World>) {
        let log_index = world.map_or(LogIndex::ZERO, World::log_index);
        assert!(log_index >= self.log_index, "the log index went backwards");
        self.log_index = log_index;
    }
}
