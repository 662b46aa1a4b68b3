//! Keeps this player's reports of other players until a server has answered them.

use std::sync::mpsc::Sender;

use bytes::Bytes;
use synced_protocol::{
    control::encode,
    id::PlayerId,
    message::ClientMessage,
    player_report::{PlayerReport, REPORT_TIMEOUT, ReportOutcome, ReportReason},
    time::Micros,
};

/// The maximum number of reports without an outcome.
const PENDING_MAX: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct PlayerReports {
    pending: Vec<Pending>,
    last_number: u32,
}

#[derive(Debug)]
struct Pending {
    report: PlayerReport,
    answer: Sender<ReportOutcome>,
    expires_at: Micros,
    is_sent: bool,
}

impl PlayerReports {
    pub(crate) fn add(
        &mut self,
        now: Micros,
        player: PlayerId,
        reason: &ReportReason,
        answer: Sender<ReportOutcome>,
    ) {
        if self.pending.len() == PENDING_MAX {
            let _ = answer.send(ReportOutcome::TooMany);
            return;
        }
        self.last_number = self.last_number.wrapping_add(1);
        self.pending.push(Pending {
            report: PlayerReport {
                number: self.last_number,
                player,
                reason: *reason,
            },
            answer,
            expires_at: now + REPORT_TIMEOUT,
            is_sent: false,
        });
    }

    pub(crate) const fn last_number(&self) -> u32 {
        self.last_number
    }

    /// Handles a new connection of the same player, whose server may not know the reports.
    pub(crate) fn resumed(&mut self) {
        self.pending
            .iter_mut()
            .for_each(|pending| pending.is_sent = false);
    }

    pub(crate) fn poll_frame(&mut self) -> Option<Bytes> {
        let pending = self.pending.iter_mut().find(|pending| !pending.is_sent)?;
        pending.is_sent = true;
        encode(&ClientMessage::Report(Box::new(pending.report.clone()))).ok()
    }

    pub(crate) fn on_outcome(&mut self, number: u32, outcome: ReportOutcome) {
        self.answer(outcome, |pending| pending.report.number == number);
    }

    /// Needs no deadline, because a session wakes every second for its statistics.
    pub(crate) fn expire(&mut self, now: Micros) {
        if !self.pending.is_empty() {
            self.answer(ReportOutcome::Unavailable, |pending| {
                pending.expires_at <= now
            });
        }
    }

    /// Gives up all reports. In another session, their ids belong to other players.
    pub(crate) fn abandon(&mut self) {
        self.answer(ReportOutcome::Unavailable, |_| true);
    }

    fn answer(&mut self, outcome: ReportOutcome, applies: impl FnMut(&mut Pending) -> bool) {
        for pending in self.pending.extract_if(.., applies) {
            let _ = pending.answer.send(outcome);
        }
    }
}
