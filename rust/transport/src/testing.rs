//! Helpers for this crate's tests.

use std::sync::mpsc;

use synced_protocol::{
    link::{Event, Logic, Output},
    time::Micros,
};

/// A logic that emits at most one output and records its events.
pub(crate) struct EventRecorder {
    first: Option<Output>,
    events: mpsc::Sender<Event>,
}

impl EventRecorder {
    pub(crate) fn new(first: Option<Output>, events: mpsc::Sender<Event>) -> Self {
        Self { first, events }
    }
}

impl Logic for EventRecorder {
    fn handle(&mut self, _: Micros, event: Event) {
        if !matches!(event, Event::Measured(_)) {
            let _ = self.events.send(event);
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.first.take()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        None
    }

    fn is_finished(&self) -> bool {
        false
    }
}
