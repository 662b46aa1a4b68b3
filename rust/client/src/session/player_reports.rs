//! Sends reports of other players.

use std::sync::mpsc::Sender;

use synced_protocol::{
    id::PlayerId,
    link::ConnectionId,
    player_report::{ReportOutcome, ReportReason},
};

use super::Session;

impl Session {
    pub(super) fn report_player(
        &mut self,
        player: PlayerId,
        reason: &ReportReason,
        answer: Sender<ReportOutcome>,
    ) {
        match &self.replica {
            None => _ = answer.send(ReportOutcome::UnknownPlayer),
            // The hosting player could read the report, and may be the reported one.
            Some(world) if world.is_hosted() => _ = answer.send(ReportOutcome::NoOperator),
            Some(_) => self.player_reports.add(self.now, player, reason, answer),
        }
    }

    pub(super) fn send_player_reports(&mut self, connection: ConnectionId) {
        while let Some(frame) = self.player_reports.poll_frame() {
            self.send_frame(connection, frame);
        }
    }
}
