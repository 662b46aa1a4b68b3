//! A server's part in the kicks and bans by a room's host and moderators.

use synced_protocol::{
    id::PlayerId,
    message::{Change, LogEntry, Refusal},
    moderation::{ClientMarks, MAX_HOST_BAN_S, Rank},
    mutation::{Mutation, Transaction},
};
use synced_world::World;

use super::{io::RoomIo, live::history::History};

/// Returns what a client is told if the room keeps it out.
pub(super) fn refusal(client: &ClientMarks, world: &World, io: &RoomIo<'_>) -> Option<Refusal> {
    let now = io.cluster.session_time(io.now);
    let ban = world.ban_of(now, client)?;
    Some(ban.refusal(now, io.info().map(|info| info.code)))
}

/// Returns the present player whom an applied entry kicks, and what that player is told. Keeps the
/// evidence against the kick's author for that player.
pub(super) fn on_applied(
    entry: &LogEntry,
    world: &World,
    history: &mut History,
    io: &mut RoomIo<'_>,
) -> Option<(PlayerId, Refusal)> {
    let Change::Transaction {
        player: author,
        transaction,
        ..
    } = &entry.change
    else {
        return None;
    };
    let (player, reason) = transaction.steps.iter().find_map(|step| match *step {
        Mutation::Kick { player, reason, .. } => Some((world.present_as(player)?, reason)),
        _ => None,
    })?;
    let (at, kicked) = (entry.hlc.physical(), world.player(player)?);
    history.on_kick(*author, player, kicked.network(), io);
    let refusal = match world.ban_of(at, &kicked.marks()) {
        Some(ban) => ban.refusal(at, io.info().map(|info| info.code)),
        None => Refusal::Removed {
            reason: reason.to_string(),
            minutes: 0,
        },
    };
    Some((player, refusal))
}

/// Limits a host's bans in a room that outlasts its players. Whoever finds such a room empty
/// becomes its host, and must not be able to close it to its regulars.
pub(super) fn limit_bans(world: &World, player: PlayerId, transaction: &mut Transaction) {
    for step in &mut transaction.steps {
        if let Mutation::Kick { ban_s, .. } = step
            && world.rank(player) < Rank::Moderator
        {
            *ban_s = MAX_HOST_BAN_S.min(*ban_s);
        }
    }
}
