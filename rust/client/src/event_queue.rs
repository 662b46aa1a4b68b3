//! The queue of events for the game, with memory accounting.

use std::{collections::VecDeque, fmt};

use synced_protocol::{
    intent::Outcome,
    memory::{NODE_BYTES, PROPERTY_BYTES},
    scene_file::LevelName,
    value::Value,
    whereabouts::Whereabouts,
};

use crate::{
    event::SessionEvent,
    limits::{
        QUEUED_EVENTS_LIVE_MAX, QUEUED_EVENTS_LIVE_MEMORY_MAX, QUEUED_EVENTS_MAX,
        QUEUED_EVENTS_MEMORY_MAX,
    },
};

/// Measures all memory that a session holds, including what it has passed to the game.
pub trait MemoryGauge: fmt::Debug + Send {
    /// Whether the session has ever exceeded its limit. The session calls this on its own thread,
    /// after each input and for each event.
    fn is_exceeded(&self) -> bool;
}

/// A FIFO queue of events.
#[derive(Debug, Default)]
pub(crate) struct EventQueue {
    events: VecDeque<SessionEvent>,
    memory_bytes: usize,
    player_changes: u64,
    gauge: Option<Box<dyn MemoryGauge>>,
}

impl EventQueue {
    pub(crate) fn set_gauge(&mut self, gauge: Box<dyn MemoryGauge>) {
        self.gauge = Some(gauge);
    }

    pub(crate) fn is_out_of_memory(&self) -> bool {
        self.gauge.as_ref().is_some_and(|gauge| gauge.is_exceeded())
    }

    /// Once the session is out of memory, only its end is queued, because a single frame can cause
    /// an event for every node. The game never sees the incomplete commit.
    pub(crate) fn push_back(&mut self, event: SessionEvent) {
        if self.is_out_of_memory() && !matches!(event, SessionEvent::Ended(_)) {
            return;
        }
        self.memory_bytes += memory_bytes(&event);
        self.player_changes += u64::from(event.changes_players());
        self.events.push_back(event);
    }

    pub(crate) fn pop_front(&mut self) -> Option<SessionEvent> {
        let event = self.events.pop_front()?;
        self.memory_bytes -= memory_bytes(&event);
        if self.events.is_empty() {
            // Only a whole world needs more.
            self.events.shrink_to(2 * QUEUED_EVENTS_LIVE_MAX);
        }
        Some(event)
    }

    /// The number of [events about players](SessionEvent::changes_players) that were ever queued.
    pub(crate) const fn player_changes(&self) -> u64 {
        self.player_changes
    }

    pub(crate) fn len(&self) -> usize {
        self.events.len()
    }

    /// The events behind the first `count`.
    pub(crate) fn after(&self, count: usize) -> impl Iterator<Item = &SessionEvent> {
        self.events.range(count.min(self.len())..)
    }

    /// Whether the game is so far behind that the session has to end.
    pub(crate) fn has_overflowed(&self) -> bool {
        self.len() > QUEUED_EVENTS_MAX || self.memory_bytes > QUEUED_EVENTS_MEMORY_MAX
    }

    /// Whether the queue has room for live data from a datagram. Later data replaces any that is
    /// dropped.
    pub(crate) fn takes_live(&self) -> bool {
        self.len() < QUEUED_EVENTS_LIVE_MAX && self.memory_bytes < QUEUED_EVENTS_LIVE_MEMORY_MAX
    }

    /// Whether the queue has room for live data from a snapshot. The threshold is higher, because
    /// the events for a whole world are already queued.
    pub(crate) fn takes_snapshot_live(&self) -> bool {
        self.len() < QUEUED_EVENTS_MAX / 2 && self.memory_bytes < QUEUED_EVENTS_MEMORY_MAX / 4 * 3
    }
}

/// Returns an event's [memory](synced_protocol::memory) cost, in bytes.
pub(crate) fn memory_bytes(event: &SessionEvent) -> usize {
    let content = match event {
        // The inline part of the value is already counted in the size of the event.
        SessionEvent::PropertySet { value, .. }
        | SessionEvent::PredictedValue { value, .. }
        | SessionEvent::LiveValue { value, .. } => value.memory_bytes() - size_of::<Value>(),
        SessionEvent::Spawned(spawned) | SessionEvent::Reshaped(spawned) => {
            return spawned.spawn.memory_bytes();
        }
        SessionEvent::Called(call) => {
            let arguments: usize = call.arguments.iter().map(Value::memory_bytes).sum();
            NODE_BYTES + call.method.len() + arguments
        }
        SessionEvent::AudienceChanged { audience, .. } => {
            size_of_val(&**audience) + size_of_val(audience.players.as_slice())
        }
        SessionEvent::Contact(confirmed) => confirmed.contact.bytes(),
        SessionEvent::SceneEnded { nodes } => size_of_val(nodes.as_slice()),
        SessionEvent::Reparented { parent, .. } => PROPERTY_BYTES + parent.path.len(),
        SessionEvent::PlayerJoined(player) | SessionEvent::PlayerReturned(player) => {
            let whereabouts = player.whereabouts.iter().len() * Whereabouts::BYTES_MAX;
            player.name.len() + size_of_val(player.roles.as_slice()) + whereabouts
        }
        SessionEvent::WhereaboutsChanged(..) => Whereabouts::BYTES_MAX,
        SessionEvent::Servers(servers) => {
            let each = servers
                .iter()
                .map(|server| PROPERTY_BYTES + server.address.len());
            each.sum()
        }
        SessionEvent::Files(files) => {
            size_of_val(files.levels.as_slice()) + LevelName::bytes(&files.levels)
        }
        SessionEvent::Room(room) => {
            let each = room
                .properties
                .iter()
                .map(|property| size_of_val(property) + property.bytes());
            size_of_val(&**room) + room.name.len() + room.region.len() + each.sum::<usize>()
        }
        SessionEvent::Detail { detail, .. } => size_of_val(&**detail),
        SessionEvent::Outcome { outcome, .. } => match &**outcome {
            Outcome::Committed { arrived } => {
                size_of::<Outcome>() + size_of_val(arrived.as_slice())
            }
            Outcome::Aborted(_) => size_of::<Outcome>(),
        },
        SessionEvent::MaintenanceAnnounced { message, .. } => message.len(),
        SessionEvent::Stats(stats) => size_of_val(&**stats),
        SessionEvent::Inspection(inspection) => {
            let entries = inspection.timeline.iter().map(|entry| {
                let values = entry.values.iter().flatten().map(Value::memory_bytes);
                size_of_val(entry) + entry.text.len() + values.sum::<usize>()
            });
            size_of_val(inspection.nodes.as_slice()) + entries.sum::<usize>()
        }
        _ => 0,
    };
    size_of::<SessionEvent>() + content
}
