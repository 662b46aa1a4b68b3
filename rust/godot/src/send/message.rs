//! Checks and sends the messages of scripts.

use synced_client::OutgoingMessage;
use synced_protocol::{
    id::PlayerId,
    messaging::{Channel, Recipients, Service},
};

use crate::{engine::transfer, scene::advice, state::SessionState};

/// Sends a message to the listed players, or with `None` to all others.
///
/// # Errors
/// Returns a message for the developer. Nothing is sent in that case.
pub(crate) fn send(
    state: &mut SessionState,
    players: Option<&[i64]>,
    bytes: &[u8],
    transfer_mode: i64,
    channel: i64,
) -> Result<(), String> {
    let (delivery, number) = transfer::check(transfer_mode, channel, bytes.len())?;
    if state.is_alone() {
        // As in a session of one player, whose id is 1.
        return match players.into_iter().flatten().find(|id| **id != 1) {
            Some(id) => Err(format!("player {id} is not in the session")),
            None => Ok(()),
        };
    }
    if !state.connection.is_joined() {
        return Err(advice::NOT_JOINED.to_owned());
    }
    if state.connection.is_replaying() {
        return Err("a recording has no receivers. Check replay.is_active() first".to_owned());
    }
    let find = |id: &i64| {
        let player = u32::try_from(*id).ok().map(PlayerId);
        let player = player.filter(|player| state.roster.players().contains_key(player));
        player.ok_or_else(|| format!("player {id} is not in the session"))
    };
    let to = match players {
        None => Recipients::Others,
        Some([player]) => Recipients::One(find(player)?),
        Some(players) => {
            let mut players = players.iter().map(find).collect::<Result<Vec<_>, _>>()?;
            players.sort_unstable();
            players.dedup();
            Recipients::Listed(players)
        }
    };
    state.connection.send_message(OutgoingMessage {
        to,
        channel: Channel {
            service: Service::Script,
            number,
        },
        delivery,
        bytes: bytes.to_vec().into(),
    });
    Ok(())
}
