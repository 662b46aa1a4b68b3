//! Lists, kicks and bans players. Errors are messages for the operator.

use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{GroupId, PlayerId},
    message::{AccountHash, NetworkHash, Refusal},
    moderation::RoomBan,
    short_text::{Reason, Role, ShortText},
    time::Micros,
};
use synced_world::{Player, World};

use super::{
    rooms::{require_current, submit},
    stored_data::edit_once,
};
use crate::{
    bans::{Ban, BanTarget},
    directory::change::DirectoryChange,
    gateway::{event::ConnectionState, port::PlayerPort},
    requests::{
        self, Empty, ErrorKind, Kick, LiftRoomBan, PlayerConnection, Removal, RemovedPlayer,
        RequestError, Who,
    },
    room::{Room, io::RoomIo},
    room_table::{Rooms, io::ServerIo},
    stored_data::OperatorEdit,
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
            protocol: PROTOCOL_VERSION,
            release: io.gateway.release_of(id).map(|release| release.to_string()),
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

/// Removes players from these rooms, or returns the ban that will remove them.
pub(super) fn kick(
    request: &Kick,
    ids: &[GroupId],
    rooms: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Removal, RequestError> {
    let mut players = Vec::new();
    for &room in ids {
        if let Some(world) = rooms.world(room) {
            let found = find(&request.who, world.players(), io.port)?.into_iter();
            players.extend(found.map(|(id, known)| (room, id, known.clone())));
        }
    }
    if let Some(ban) = requested_ban(request, players.first().map(|(.., known)| known), io)? {
        let worlds = rooms
            .loaded_ids()
            .into_iter()
            .filter_map(|id| rooms.world(id));
        let banned = worlds.flat_map(World::players).filter(|(_, known)| {
            !known.hosts() && BanTarget::all_of(known).any(|target| target == ban.target)
        });
        let removed = banned.map(|(id, known)| describe(id, known)).collect();
        return Ok(Removal {
            removed,
            ban: Some(ban),
        });
    }
    // If this server lacks a room, another server may know the player.
    if players.is_empty() && ids.iter().all(|room| rooms.world(*room).is_some()) {
        return Err(not_found(request.no_match()));
    }
    let refusal = Refusal::Removed {
        reason: Reason::new(&request.reason),
        minutes: 0,
    };
    let removed = players.iter().map(|(room, id, known)| {
        rooms.with_room(*room, io, |room, io| room.kick(*id, &refusal, io));
        describe(*id, known)
    });
    Ok(Removal {
        removed: removed.collect(),
        ban: None,
    })
}

fn describe(id: PlayerId, known: &Player) -> RemovedPlayer {
    RemovedPlayer {
        player: id.0,
        name: known.name().to_owned(),
    }
}

/// Returns `None` if no ban is requested, or if it needs a player whom this server has not `found`.
fn requested_ban(
    request: &Kick,
    found: Option<&Player>,
    io: &ServerIo<'_>,
) -> Result<Option<Ban>, String> {
    let (who, target) = match (&request.who, found) {
        _ if request.ban_s == 0 => return Ok(None),
        (Who::Account(name), _) => (
            name.clone(),
            BanTarget::Account(io.port.admission.account(name)?),
        ),
        (Who::Address(address), _) => (
            address.to_string(),
            BanTarget::Network(io.port.network_hash(*address)),
        ),
        (_, Some(known)) => (known.name().to_owned(), BanTarget::of(known)),
        (_, None) => return Ok(None),
    };
    let until = io.cluster.session_time(io.now) + Micros::from_secs(request.ban_s.into());
    let ban = Ban::new(&who, target, until, Reason::new(&request.reason));
    ban.map(Some).ok_or_else(|| {
        format!(
            "{who} is on the server's own machine and has no account, so a ban is not possible: \
             omit --ban"
        )
    })
}

pub(super) fn find_bans(who: &str, io: &ServerIo<'_>) -> Result<Vec<Ban>, RequestError> {
    require_current(io)?;
    let network = who
        .parse()
        .map(|address| BanTarget::Network(io.port.network_hash(address)));
    let active = io
        .directory
        .state()
        .bans()
        .active(io.cluster.session_time(io.now));
    let found: Vec<_> = active
        .filter(|ban| ban.who == who || network == Ok(ban.target))
        .cloned()
        .collect();
    if found.is_empty() {
        return Err(not_found(format!(
            "{who:?} is not banned from all rooms: for a ban by a host or a moderator, add --room"
        )));
    }
    Ok(found)
}

pub(super) fn add_ban(ban: Ban, io: &mut ServerIo<'_>) -> Result<Empty, RequestError> {
    if io.directory.state().bans().covers(&ban) {
        return Ok(Empty {});
    }
    Err(submit(DirectoryChange::Ban(Box::new(ban)), io))
}

pub(super) fn lift_ban(ban: Ban, io: &mut ServerIo<'_>) -> Result<Empty, RequestError> {
    if !io.directory.state().bans().contains(&ban) {
        return Ok(Empty {});
    }
    Err(submit(DirectoryChange::Unban(Box::new(ban)), io))
}

pub(super) fn lift_room_ban(
    request: &LiftRoomBan,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Empty, RequestError> {
    let now = io.cluster.session_time(io.now);
    let plan = |world: &World| find_banned(&request.who, now, world).map(OperatorEdit::Unban);
    edit_once(request.key, plan, room, io).map(|_| Empty {})
}

/// Ids and identities come first, because a player can choose another's as a name.
fn find_banned(who: &str, now: Micros, world: &World) -> Result<PlayerId, RequestError> {
    let active = || {
        world
            .bans()
            .iter()
            .filter(|ban| ban.by.is_some() && ban.until > now)
    };
    let is_identified = |ban: &&RoomBan| {
        who.parse() == Ok(ban.player.0)
            || ban
                .target
                .identity
                .is_some_and(|identity| identity.to_string() == who)
    };
    let mut named = active().filter(|ban| ban.name == ShortText::new(who));
    let only_named = named
        .next()
        .filter(|first| named.all(|ban| ban.player == first.player));
    if let Some(ban) = active().find(is_identified).or(only_named) {
        return Ok(ban.player);
    }
    let listed = Vec::from_iter(active().map(|ban| format!("{} ({:?})", ban.player.0, ban.name)));
    Err(not_found(match listed.join(", ").as_str() {
        "" => "the room has no bans".to_owned(),
        ids => format!("{who:?} does not name one banned player: use one of the ids {ids}"),
    }))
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
