//! Sends reports of other players.

use std::sync::mpsc::Sender;

use synced_protocol::{
    id::PlayerId,
    link::{ConnectionId, Target},
    player_report::{ReportOutcome, ReportReason},
};

use super::Session;
use crate::late_reporter::FormerSession;

impl Session {
    /// Returns what the player needs for further reports, once the session has ended. Returns
    /// `None` if the player has never joined, or if a player hosted the game.
    #[must_use]
    pub fn former(&self) -> Option<FormerSession> {
        let identity = self.identity.filter(|own| self.is_ended() && own.joined)?;
        self.replica.as_ref().filter(|world| !world.is_hosted())?;
        let mut servers = Vec::from_iter(self.cluster.servers());
        // The player's own server has recorded what the player has seen.
        let own = self.reported_server.map(|server| server.id);
        servers.sort_by_key(|entry| Some(entry.server) != own);
        let named = servers
            .iter()
            .map(|entry| Target::At(entry.address.clone()));
        let mut targets = Vec::from_iter(named);
        // The addresses in the list may all be unreachable from this network.
        targets.insert(targets.len().min(1), Target::Configured);
        Some(FormerSession::new(
            self.room.code(),
            identity.token,
            self.player_reports.last_number(),
            targets,
        ))
    }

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
