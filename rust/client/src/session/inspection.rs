//! Starts, stops and reports the collection for a debugger.

use super::Session;
use crate::{event::SessionEvent, inspection::Inspector};

impl Session {
    pub(super) fn set_inspecting(&mut self, is_inspecting: bool) {
        self.meter.inspector = is_inspecting.then(|| Box::new(Inspector::new(self.now)));
    }

    /// The report is dropped if the game is far behind, as it is at a breakpoint.
    pub(super) fn emit_inspection(&mut self) {
        let at = self.session_time(self.now).unwrap_or_default();
        let meter = &mut self.meter;
        let Some(inspector) = &mut meter.inspector else {
            return;
        };
        let stages = [
            &meter.capture,
            &meter.propagation,
            &meter.relay,
            &meter.confirm,
        ];
        let inspection = inspector.finish(self.now, stages, self.downstream.links(at));
        if self.events.takes_live() {
            self.emit(SessionEvent::Inspection(Box::new(inspection)));
        }
    }
}

/// Records a datagram from the server by the events that it has caused.
pub(super) fn record_datagram<'a>(
    inspector: &mut Inspector,
    bytes: usize,
    events: impl Iterator<Item = &'a SessionEvent>,
) {
    for event in events {
        match event {
            SessionEvent::LiveValue { node, value, .. } => inspector.add_value(*node, value),
            SessionEvent::Input { node, .. }
            | SessionEvent::Aim { node, .. }
            | SessionEvent::Detail { node, .. } => inspector.add_block(*node, 0),
            _ => {}
        }
    }
    inspector.live_received(bytes);
}
