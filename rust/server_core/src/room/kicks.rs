//! A server's part in the kicks and bans by a room's host and moderators.

use synced_protocol::{
    id::PlayerId,
    message::{Change, LogEntry, Refusal},
    moderation::{ClientMarks, MAX_HOST_BAN_S, Rank},
    mutation::{Mutation, Transaction},
};
use synced_world::World;

use super::io::RoomIo;

/// Returns what a client is told if the room keeps it out.
pub(super) fn refusal(client: &ClientMarks, world: &World, io: &RoomIo<'_>) -> Option<Refusal> {
    let now = io.cluster.session_time(io.now);
    let ban = world.ban_of(now, client)?;
    Some(ban.refusal(now, io.info().map(|info| info.code)))
}

/// Returns the players whom an applied entry kicks, and what each of them is told.
pub(super) fn kicked_by(
    entry: &LogEntry,
    world: &World,
    io: &RoomIo<'_>,
) -> Vec<(PlayerId, Refusal)> {
    let Change::Transaction { transaction, .. } = &entry.change else {
        return Vec::new();
    };
    let kicked = transaction.steps.iter().filter_map(|step| {
        let Mutation::Kick { player, reason, .. } = *step else {
            return None;
        };
        let at = entry.hlc.physical();
        let refusal = match world.ban_of(at, &world.player(player)?.marks()) {
            Some(ban) => ban.refusal(at, io.info().map(|info| info.code)),
            None => Refusal::Removed { reason, minutes: 0 },
        };
        Some((player, refusal))
    });
    kicked.collect()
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
