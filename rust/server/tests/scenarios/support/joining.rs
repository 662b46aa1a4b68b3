//! Joins the tests' servers as Ann.

use synced_client::{SessionConfig, event::EndReason};
use synced_harness::bot::{Bot, address};
use synced_protocol::{message::SignedToken, room::RoomRequest};

/// Ann's settings, to which a test adds its own. Her session ends with its first connection.
pub fn ann() -> SessionConfig {
    let mut config = Bot::config("cups", "", "Ann");
    config.retry.reconnect = false;
    config
}

pub fn with_token(token: &str) -> SessionConfig {
    let token = SignedToken(token.to_owned());
    SessionConfig { token, ..ann() }
}

pub fn with_version(version: &str) -> SessionConfig {
    let mut config = ann();
    version.clone_into(&mut config.game.version);
    config
}

pub fn in_room(room: RoomRequest) -> SessionConfig {
    SessionConfig { room, ..ann() }
}

/// Returns the bot that has joined, or the reason why it could not.
pub fn join(invitation: &str, config: SessionConfig) -> Result<Bot, EndReason> {
    let mut bot = Bot::start(&address(invitation).unwrap(), config).unwrap();
    match bot.wait_for_join(drop) {
        Ok(()) => Ok(bot),
        Err(fault) => Err(bot.seen().end.clone().ok_or(fault).unwrap()),
    }
}
