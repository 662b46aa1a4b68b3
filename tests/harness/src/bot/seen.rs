//! A bot's place in its session, and counts of its events.

use synced_client::event::{EndReason, SessionEvent};
use synced_protocol::{
    id::{PlayerId, ServerId},
    room::RoomCode,
};

use crate::{Failure, Outcome};

/// A summary of a bot's events, with a constant size.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Seen {
    /// The bot's id, once it has the whole world.
    pub player: Option<PlayerId>,
    /// The code of the bot's room. The default room has none.
    pub room: Option<RoomCode>,
    /// The server that the bot is connected to, or 0 for a standalone server.
    pub server: ServerId,
    /// The leader of the bot's room, or 0 for a standalone server.
    pub leader: ServerId,
    /// The reason why the session has ended.
    pub end: Option<EndReason>,
    /// How many nodes were spawned or came into view, including those of the first snapshot.
    pub spawns: usize,
    /// How many live values have arrived.
    pub live_values: u64,
    /// How many samples of controllers have arrived.
    pub samples: u64,
}

impl Seen {
    /// Fails if the event ends a session that the bot has not left, or begins a second one.
    pub(super) fn apply(&mut self, event: &SessionEvent) -> Outcome {
        match event {
            SessionEvent::Room(room) => self.room = Some(room.code),
            SessionEvent::Joined(joined) if self.player.is_some() && !joined.resumed => {
                return Err(Failure::new("the player joined anew instead of resuming"));
            }
            SessionEvent::Joined(joined) => self.player = Some(joined.player),
            SessionEvent::ServerChanged { server, .. } => self.server = *server,
            // The list is in the order of succession, which ends with the current leader.
            SessionEvent::Servers(servers) => {
                self.leader = servers.last().map_or(self.leader, |last| last.server);
            }
            SessionEvent::Spawned(_) => self.spawns += 1,
            SessionEvent::LiveValue { .. } => self.live_values += 1,
            SessionEvent::Input { .. } => self.samples += 1,
            SessionEvent::Ended(reason) => {
                self.end = Some(reason.clone());
                if *reason != EndReason::Left {
                    return Err(Failure::new(format_args!("the session ended: {reason:?}")));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
