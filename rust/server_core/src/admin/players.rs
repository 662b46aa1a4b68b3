//! Lists, kicks and bans players. Errors are messages for the operator.

use synced_protocol::{
    id::{GroupId, PlayerId},
    message::{AccountHash, NetworkHash, Refusal},
    short_text::{Reason, Role},
    time::Micros,
};
use synced_world::Player;

use crate::{
    gateway::{bans::Ban, event::ConnectionState, port::PlayerPort},
    requests::{
        self, Empty, ErrorKind, Kick, PlayerConnection, Removal, RemovedPlayer, RequestError, Who,
    },
    room::{Room, io::RoomIo},
    room_table::{Rooms, io::ServerIo},
};

/// Lists the players of a room who are connected to this server.
pub(super) fn list(room: &Room, io: &RoomIo<'_>) -> Vec<requests::Player> {
    let code = io.info().map(|info| info.code.to_string());
    let world = room.world();
    let players = io.gateway.connections().filter_map(|(id, state)| {
        let ConnectionState::Joined(player) = state else {
            return None;
        };
        let known = world
            .player(player)
            .filter(|_| world.game_server() != Some(player))?;
        let roles = known.roles().iter().map(Role::as_str);
        let address = io.gateway.address(id)?.0.ip().to_canonical();
        let path = io.gateway.path(id);
        Some(requests::Player {
            player: player.0,
            name: known.name().to_owned(),
            address: address.to_string(),
            roles: roles.map(str::to_owned).collect(),
            room: code.clone(),
            connection: Some(PlayerConnection {
                server: None,
                round_trip_us: path.map(|path| path.round_trip.0),
                loss_percent: path.map(|path| f64::from(path.loss.0) / 100.0),
                sent_bytes_per_second: path.map(|path| path.send_rate),
                received_bytes_per_second: path.map(|path| path.receive_rate),
            }),
        })
    });
    players.collect()
}

/// Removes players from these rooms and, unless `ban_s` is zero, bans them from the whole server.
pub(super) fn kick(
    request: &Kick,
    ids: &[GroupId],
    rooms: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Removal, RequestError> {
    let (target, ban) = (&request.who, Micros::from_secs(request.ban_s.into()));
    let mut players = Vec::new();
    for &room in ids {
        if let Some(world) = rooms.world(room) {
            players.extend(
                find(target, world.players(), io.port)?
                    .into_iter()
                    .map(|(id, known)| (room, id, known.clone())),
            );
        }
    }
    // If this server lacks a room, another server may know the player.
    let knows_all = ids.iter().all(|room| rooms.world(*room).is_some());
    let (reason, now) = (
        Reason::new(&request.reason),
        io.cluster.session_time(io.now),
    );
    let new_ban = |who: &str, account, network| {
        Ban::new(who, account, network, now + ban, reason).ok_or_else(|| {
            format!(
                "{who} is on the server's own machine and has no account, so a ban is not \
                 possible: omit --ban"
            )
        })
    };
    let new_ban = match (target, players.first()) {
        (_, None) if ban == Micros::ZERO && knows_all => {
            return Err(not_found(format!(
                "{target} is not in the session; if the player is in a room with a code, name \
                 that room"
            )));
        }
        _ if ban == Micros::ZERO => None,
        (Who::Account(name), _) => Some(new_ban(
            name,
            Some(io.port.admission.account(name)?),
            NetworkHash::UNKNOWN,
        )?),
        (Who::Address(address), _) => Some(new_ban(
            &address.to_string(),
            None,
            io.port.network_hash(*address),
        )?),
        (_, Some((.., known))) => Some(new_ban(known.name(), account_of(known), known.network())?),
        (_, None) if knows_all => {
            return Err(not_found(format!(
                "{target} is not in the session: ban an account or an address instead"
            )));
        }
        (_, None) => None,
    };
    let refusal = new_ban
        .as_ref()
        .map_or(Refusal::Removed { reason, minutes: 0 }, |ban| {
            ban.refusal(now)
        });
    let bans = Vec::from_iter(new_ban);
    io.port.bans.add(now, bans.clone());
    let removed = players.iter().map(|(room, id, known)| {
        rooms.with_room(*room, io, |room, io| room.kick(*id, &refusal, io));
        RemovedPlayer {
            player: id.0,
            name: known.name().to_owned(),
        }
    });
    let removed = removed.collect();
    Ok(Removal { removed, bans })
}

pub(super) fn unban(who: &str, port: &mut PlayerPort) -> Result<Empty, RequestError> {
    let network = who.parse().ok().map(|address| port.network_hash(address));
    if port.bans.remove(who, network) {
        Ok(Empty {})
    } else {
        Err(not_found(format!("{who:?} is not banned")))
    }
}

/// Returns the players that match a target.
pub(super) fn find<'a>(
    target: &Who,
    players: impl Iterator<Item = (PlayerId, &'a Player)>,
    port: &PlayerPort,
) -> Result<Vec<(PlayerId, &'a Player)>, String> {
    let account = match target {
        Who::Account(name) => Some(port.admission.account(name)?),
        _ => None,
    };
    let matches = players.filter(|(id, known)| match target {
        Who::Player(number) => id.0 == *number,
        Who::Name(name) => known.name() == name,
        Who::Account(_) => account_of(known) == account,
        Who::Address(address) => {
            let network = port.network_hash(*address);
            network != NetworkHash::UNKNOWN && known.network() == network
        }
    });
    let matches: Vec<_> = matches.collect();
    if matches!(target, Who::Name(_)) && matches.len() > 1 {
        let ids: Vec<_> = matches.iter().map(|(id, _)| id.0.to_string()).collect();
        return Err(format!(
            "{} players are called {target}: use one of the ids {}",
            ids.len(),
            ids.join(", ")
        ));
    }
    Ok(matches)
}

fn not_found(error: String) -> RequestError {
    RequestError::of_kind(ErrorKind::NotFound, error)
}

fn account_of(player: &Player) -> Option<AccountHash> {
    player.admission().map(|admission| admission.account)
}
