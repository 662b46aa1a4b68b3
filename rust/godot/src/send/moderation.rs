//! Checks and proposes mutes, kicks and bans.

use synced_protocol::{
    id::PlayerId,
    moderation::{ClientMarks, MAX_BAN_S, Rank, RoomBan},
    mutation::Mutation,
    short_text::Reason,
    time::Micros,
};
use synced_transport::clock;

use super::visibility::change_player;
use crate::state::{SessionHandle, SessionState};

/// Proposes to mute or unmute a player, and returns the proposal's sequence number.
///
/// # Errors
/// Returns a message if the player is unknown, or this player is neither host nor moderator.
pub(crate) fn set_muted(
    session: &SessionHandle,
    player_id: i64,
    is_muted: bool,
) -> Result<i64, String> {
    change_player(session, player_id, |state, player| {
        if state.roster.rank(state.connection.me()) == Rank::Player {
            return Err(
                "only the host and players with the role \"moderator\" can mute a player for \
                 everyone. To stop hearing a player, call set_player_volume()",
            );
        }
        Ok(Mutation::SetMuted { player, is_muted })
    })
}

pub(crate) fn may_kick(state: &SessionState, player: PlayerId) -> bool {
    state.roster.rank(state.connection.me()) > state.roster.rank(player)
}

/// Proposes to kick a player, and returns the proposal's sequence number.
///
/// # Errors
/// Returns a message if an argument is invalid, or this player may not kick the other.
pub(crate) fn kick(
    session: &SessionHandle,
    player_id: i64,
    reason: Reason,
    ban_seconds: i64,
) -> Result<i64, String> {
    let ban_s = u32::try_from(ban_seconds)
        .ok()
        .filter(|it| *it <= MAX_BAN_S)
        .ok_or_else(|| format!("ban_seconds is {ban_seconds}: choose 0 to {MAX_BAN_S}"))?;
    let mut target = ClientMarks::default();
    let sequence = change_player(session, player_id, |state, player| {
        if !may_kick(state, player) {
            return Err(
                "only the host and moderators can kick, and only players of a lower rank. Check \
                 can_kick_player() first",
            );
        }
        let entry = state.roster.players().get(&player);
        target.identity = entry.and_then(|it| it.identity);
        Ok(Mutation::Kick {
            player,
            reason,
            ban_s,
        })
    })?;
    session.with(|state| {
        if let Some(threads) = state.connection.threads_mut()
            && ban_s > 0
            && target.identity.is_some()
        {
            threads.keep_ban(RoomBan {
                target,
                by: Some(Rank::Server),
                until: clock::unix_now() + Micros::from_secs(ban_s.into()),
                reason,
            });
        }
    });
    Ok(sequence)
}
