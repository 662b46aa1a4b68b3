//! Tells the server whether this player is away from the game.

use bytes::Bytes;
use synced_protocol::{
    control::encode, message::ClientMessage, presence::AwayReport, time::Micros,
};

use crate::report::Report;

#[derive(Debug, Default)]
pub(crate) struct AwayReports(Report<AwayReport>);

impl AwayReports {
    pub(crate) fn set(&mut self, report: AwayReport) {
        // Servers assume presence.
        if report != AwayReport::default() || self.0.current().is_some() {
            self.0.set(report, AwayReport::eq);
        }
    }

    pub(crate) fn is_away(&self) -> bool {
        self.0.current().is_some_and(|report| report.is_away)
    }

    pub(crate) fn connected(&mut self) {
        self.0.connected();
    }

    pub(crate) fn poll_frame(&mut self, now: Micros) -> Option<Bytes> {
        encode(&ClientMessage::Away(self.0.poll(now)?)).ok()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.0.poll_deadline()
    }
}
