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
use crate::{
    scene::advice,
    state::{Label, Proposal, SessionHandle, SessionState},
};

/// Proposes to mute or unmute a player, and returns the proposal's sequence number.
///
/// # Errors
/// Returns a message if the player is unknown, or this player's rank is too low.
pub(crate) fn set_muted(
    session: &SessionHandle,
    player_id: i64,
    is_muted: bool,
) -> Result<i64, String> {
    change_player(session, player_id, |state, player| {
        let rank = state.roster.rank(state.connection.me());
        if rank == Rank::Player {
            return Err(
                "only the host and players with the role \"moderator\" can mute a player for \
                 everyone. To stop hearing a player, call voice.set_player_volume()",
            );
        }
        if is_muted && player != state.connection.me() && rank <= state.roster.rank(player) {
            return Err(
                "only a player of a lower rank can be muted. Check can_kick_player() first",
            );
        }
        Ok(Mutation::SetMuted { player, is_muted })
    })
}

pub(crate) fn may_kick(state: &SessionState, player: PlayerId) -> bool {
    let target = state.roster.kick_target(clock::now(), player);
    target.is_some_and(|target| state.roster.rank(state.connection.me()) > target.rank)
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
        .filter(|seconds| *seconds <= MAX_BAN_S)
        .ok_or_else(|| format!("ban_seconds is {ban_seconds}: choose 0 to {MAX_BAN_S}"))?;
    let mut ban = None;
    let sequence = change_player(session, player_id, |state, player| {
        if !may_kick(state, player) {
            return Err(
                "only the host and moderators can kick, and only players of a lower rank who are \
                 present or have left in the last three minutes. Check can_kick_player() first",
            );
        }
        ban = state
            .roster
            .kick_target(clock::now(), player)
            .filter(|target| ban_s > 0 && target.identity.is_some())
            .map(|target| RoomBan {
                target: ClientMarks {
                    identity: target.identity,
                    ..ClientMarks::default()
                },
                by: Some(Rank::Server),
                until: clock::unix_now() + Micros::from_secs(ban_s.into()),
                reason,
                player,
                name: target.name,
            });
        Ok(Mutation::Kick {
            player,
            reason,
            ban_s,
        })
    })?;
    session.with(|state| change_saved_bans(state, |bans| bans.extend(ban)));
    Ok(sequence)
}

/// Proposes to lift the bans of a former player, or all for the id 0. Returns the proposal's
/// sequence number.
///
/// # Errors
/// Returns a message if the id is invalid, or this player is neither host nor moderator.
pub(crate) fn unban(session: &SessionHandle, player_id: i64) -> Result<i64, String> {
    let id = u32::try_from(player_id).map_err(|_| format!("{player_id} is not a player id"))?;
    let player = (id != 0).then_some(PlayerId(id));
    session.with(|state| {
        let rank = state.roster.rank(state.connection.me());
        if rank == Rank::Player {
            return Err("only the host and moderators can lift a ban".to_owned());
        }
        change_saved_bans(state, |bans| {
            bans.retain(|ban| !ban.is_lifted_by(rank, player))
        });
        let sequence = state.propose(Proposal::labeled(
            Mutation::Unban { player },
            Label::Moderation,
        ));
        Ok(sequence.ok_or(advice::NOT_JOINED)?.0.cast_signed())
    })
}

fn change_saved_bans(state: &mut SessionState, change: impl FnOnce(&mut Vec<RoomBan>)) {
    if let Some(bans) = state
        .connection
        .threads_mut()
        .and_then(|threads| threads.bans_mut())
    {
        change(bans);
    }
}
