//! Tells the server from where this player looks.

use bytes::Bytes;
use glam::Vec3;
use synced_protocol::{control::encode, message::ClientMessage, time::Micros, view::Observers};

use crate::report::Report;

/// A smaller movement is not reported, in meters.
const MOVEMENT_MIN: f32 = 0.1;

#[derive(Debug, Default)]
pub(crate) struct ObserverReports(Report<Observers>);

impl ObserverReports {
    pub(crate) fn new(current: Observers) -> Self {
        let mut reports = Self::default();
        reports.set(current);
        reports
    }

    pub(crate) fn current(&self) -> Observers {
        self.0.current().copied().unwrap_or_default()
    }

    pub(crate) fn set(&mut self, observers: Observers) {
        // Servers assume that there are no observers.
        if !observers.positions().is_empty() || self.0.current().is_some() {
            self.0.set(observers, are_near);
        }
    }

    /// Handles a new connection. Its hello may be older than the current positions.
    pub(crate) fn connected(&mut self) {
        self.0.connected();
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        encode(&ClientMessage::Observe(self.0.poll(now)?)).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.0.poll_deadline()
    }
}

fn are_near(sent: &Observers, current: &Observers) -> bool {
    let (sent, current) = (sent.positions(), current.positions());
    let is_near = |(from, to): (&[f32; 3], &[f32; 3])| {
        Vec3::from(*from).distance((*to).into()) < MOVEMENT_MIN
    };
    sent.len() == current.len() && sent.iter().zip(current).all(is_near)
}
