//! Tells the server from where this player looks.

use bytes::Bytes;
use glam::Vec3;
use synced_protocol::{control::encode, message::ClientMessage, time::Micros, view::Observers};

/// The shortest time between two reports.
const REPORT_INTERVAL_MIN: Micros = Micros::from_millis(100);
/// A smaller movement is not reported, in meters.
const MOVEMENT_MIN: f32 = 0.1;

#[derive(Debug)]
pub(crate) struct ObserverReports {
    current: Observers,
    /// The last report, or `None` if it may have been lost with its connection.
    sent: Option<Observers>,
    next_at: Micros,
}

impl ObserverReports {
    pub(crate) const fn new(current: Observers) -> Self {
        Self {
            current,
            sent: None,
            next_at: Micros::ZERO,
        }
    }

    pub(crate) const fn current(&self) -> Observers {
        self.current
    }

    pub(crate) const fn set(&mut self, observers: Observers) {
        self.current = observers;
    }

    /// Handles a new connection. Its hello may be older than the current positions.
    pub(crate) fn connected(&mut self) {
        let has_none = self.current.positions().is_empty()
            && self.sent.is_none_or(|sent| sent == self.current);
        self.sent = has_none.then_some(self.current);
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        if self.poll_deadline()? > now {
            return None;
        }
        self.sent = Some(self.current);
        self.next_at = now + REPORT_INTERVAL_MIN;
        encode(&ClientMessage::Observe(self.current)).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let is_current = |sent: Observers| {
            let (sent, current) = (sent.positions(), self.current.positions());
            let is_near = |(from, to): (&[f32; 3], &[f32; 3])| {
                Vec3::from(*from).distance((*to).into()) < MOVEMENT_MIN
            };
            sent.len() == current.len() && sent.iter().zip(current).all(is_near)
        };
        (!self.sent.is_some_and(is_current)).then_some(self.next_at)
    }
}
