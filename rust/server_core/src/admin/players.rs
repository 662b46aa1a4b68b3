//! Lists, kicks and bans players. Errors are messages for the operator.

use serde_json::{Value, json};
use synced_protocol::{
    id::PlayerId,
    message::{AccountHash, NetworkHash, Refusal},
    short_text::{Reason, Role},
    time::Micros,
};
use synced_world::{Player, World};

use super::request::Target;
use crate::{
    gateway::{Gateway, bans::Ban, event::ConnectionState},
    room::{Room, io::RoomIo},
};

/// Lists the players who are connected to this server.
pub(super) fn list(world: &World, gateway: &Gateway) -> Value {
    let players = gateway.connections().filter_map(|(id, state)| {
        let ConnectionState::Joined(player) = state else {
            return None;
        };
        let known = world.player(player)?;
        let roles: Vec<_> = known.roles().iter().map(Role::as_str).collect();
        let address = gateway.address(id)?.0.ip().to_canonical();
        Some(json!({"player": player.0, "name": known.name(), "address": address, "roles": roles}))
    });
    players.collect()
}

/// Removes players and, unless `ban` is zero, bans them for that long. Returns the removed players.
pub(super) fn kick(
    target: &Target,
    ban: Micros,
    reason: &str,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Value, String> {
    let players = find(target, room.world().players(), io.gateway)?;
    let (reason, now) = (Reason::new(reason), io.cluster.session_time(io.now));
    let mut refusal = Refusal::Removed { reason, minutes: 0 };
    if ban > Micros::ZERO {
        let new_ban = |who: &str, account, network| {
            Ban::new(who, account, network, now + ban, reason).ok_or_else(|| {
                format!("{who} is on the server's own machine and has no account, so a ban is not possible: omit --ban")
            })
        };
        let bans = match target {
            Target::Account(name) => vec![new_ban(
                name,
                Some(io.gateway.admission().account(name)?),
                NetworkHash::UNKNOWN,
            )?],
            Target::Address(address) => vec![new_ban(
                &address.to_string(),
                None,
                io.gateway.network_hash(*address),
            )?],
            Target::Player(_) | Target::Name(_) => {
                let (_, known) = players.first().ok_or_else(|| {
                    format!("{target} is not in the session: ban an account or an address instead")
                })?;
                vec![new_ban(known.name(), account_of(known), known.network())?]
            }
        };
        refusal = bans.first().map_or(refusal, |ban| ban.refusal(now));
        io.gateway.bans_mut().add(now, bans);
    } else if players.is_empty() {
        return Err(format!("{target} is not in the session"));
    }
    let describe =
        |(id, known): &(PlayerId, &Player)| (*id, json!({"player": id.0, "name": known.name()}));
    let (ids, removed): (Vec<_>, Vec<_>) = players.iter().map(describe).unzip();
    for player in ids {
        room.kick(player, &refusal, io);
    }
    Ok(json!({ "removed": removed }))
}

pub(super) fn unban(who: &str, gateway: &mut Gateway) -> Result<Value, String> {
    let network = who
        .parse()
        .ok()
        .map(|address| gateway.network_hash(address));
    if gateway.bans_mut().remove(who, network) {
        Ok(json!({}))
    } else {
        Err(format!("{who:?} is not banned"))
    }
}

/// Returns the players that match a target.
pub(super) fn find<'a>(
    target: &Target,
    players: impl Iterator<Item = (PlayerId, &'a Player)>,
    gateway: &Gateway,
) -> Result<Vec<(PlayerId, &'a Player)>, String> {
    let account = match target {
        Target::Account(name) => Some(gateway.admission().account(name)?),
        _ => None,
    };
    let matches = players.filter(|(id, known)| match target {
        Target::Player(number) => id.0 == *number,
        Target::Name(name) => known.name() == name,
        Target::Account(_) => account_of(known) == account,
        Target::Address(address) => {
            let network = gateway.network_hash(*address);
            network != NetworkHash::UNKNOWN && known.network() == network
        }
    });
    let matches: Vec<_> = matches.collect();
    if matches!(target, Target::Name(_)) && matches.len() > 1 {
        let ids: Vec<_> = matches.iter().map(|(id, _)| id.0.to_string()).collect();
        return Err(format!(
            "{} players are called {target}: use one of the ids {}",
            ids.len(),
            ids.join(", ")
        ));
    }
    Ok(matches)
}

fn account_of(player: &Player) -> Option<AccountHash> {
    player.admission().map(|admission| admission.account)
}
