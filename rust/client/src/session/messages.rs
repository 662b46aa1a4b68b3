//! Connects the session's messages to its replica and its connection.

use synced_protocol::{
    error::DecodeError,
    id::PlayerId,
    link::{ConnectionId, Output},
};
use synced_world::World;

use super::{Identity, Phase, Session};
use crate::{
    event::SessionEvent,
    inspection::Flow,
    messages::{OutgoingMessage, ReceivedMessage, Roster},
};

impl Session {
    /// The next message from another player.
    pub fn poll_message(&mut self) -> Option<ReceivedMessage> {
        let message = self.messenger.pop_received()?;
        if let (Some(inspector), Some(world)) = (&mut self.meter.inspector, &self.replica) {
            inspector.message(
                self.now,
                world,
                Flow::LiveReceived,
                message.from,
                message.channel,
                &message.bytes,
            );
        }
        Some(message)
    }

    /// The number of [events about players](SessionEvent::changes_players) so far.
    pub(crate) const fn player_changes(&self) -> u64 {
        self.events.player_changes()
    }

    /// Before the first join this client knows no receiver, so the message is dropped.
    pub(super) fn queue_message(&mut self, message: OutgoingMessage) {
        if let Some(roster) = roster(self.identity, self.replica.as_ref()) {
            if let Some(inspector) = &mut self.meter.inspector {
                inspector.message(
                    self.now,
                    roster.world,
                    Flow::LiveSent,
                    roster.own,
                    message.channel,
                    &message.bytes,
                );
            }
            let is_up = matches!(self.phase, Phase::Up { .. });
            self.messenger.send(self.now, roster, is_up, message);
            self.report_dropped_messages();
        }
    }

    pub(super) fn handle_chunks(
        &mut self,
        sender: PlayerId,
        chunks: &[u8],
    ) -> Result<(), DecodeError> {
        let (Phase::Up { .. }, Some(roster)) =
            (&self.phase, roster(self.identity, self.replica.as_ref()))
        else {
            return Ok(());
        };
        let result = self.messenger.receive(self.now, roster, sender, chunks);
        self.report_dropped_messages();
        result
    }

    pub(super) fn send_chunks(&mut self, connection: ConnectionId) {
        if let Some(roster) = roster(self.identity, self.replica.as_ref()) {
            self.messenger.poll(self.now, roster, |bytes| {
                self.outputs
                    .push_back(Output::Datagram { connection, bytes });
            });
        }
    }

    pub(super) fn update_message_links(&mut self) {
        if let Some(roster) = roster(self.identity, self.replica.as_ref()) {
            self.messenger.on_players_changed(self.now, roster);
        }
    }

    fn report_dropped_messages(&mut self) {
        while let Some(player) = self.messenger.pop_dropped() {
            self.emit(SessionEvent::MessagesDropped(player));
        }
    }
}

fn roster(identity: Option<Identity>, world: Option<&World>) -> Option<Roster<'_>> {
    Some(Roster {
        own: identity?.player,
        world: world?,
    })
}
