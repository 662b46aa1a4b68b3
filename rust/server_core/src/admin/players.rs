//! Lists, kicks and bans players. Errors are messages for the operator.

use std::{cmp::Reverse, net::IpAddr};

use synced_protocol::{
    control::PROTOCOL_VERSION,
    id::{GroupId, PlayerId},
    limits::{MAX_OPERATOR_REASON_CHARS, MAX_REASON_BYTES},
    message::{AccountHash, NetworkHash, Refusal},
    moderation::RoomBan,
    network::Network,
    short_text::{Role, ShortText},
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
        self, ActiveBan, Banned, Empty, ErrorKind, Kick, LiftRoomBan, PlayerConnection, Removal,
        RemovedPlayer, RequestError, Who,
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
    check_reason(&request.reason, request.ban_s, io)?;
    if matches!(&request.who, Who::Account(name) if name.trim().is_empty()) {
        return Err("who: enter an account, which is the subject of a player's token".into());
    }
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
        reason: request.reason.clone(),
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

/// Refuses a reason that the player would not get whole.
pub(super) fn check_reason(reason: &str, ban_s: u32, io: &ServerIo<'_>) -> Result<(), String> {
    let length = reason.chars().count();
    if length > MAX_OPERATOR_REASON_CHARS {
        Err(format!(
            "reason: enter at most {MAX_OPERATOR_REASON_CHARS} characters, not {length}"
        ))
    } else if ban_s > 0 && reason.len() > MAX_REASON_BYTES && !io.cluster.format().includes(24) {
        Err(format!(
            "reason: enter at most {MAX_REASON_BYTES} bytes until the upgrade is finalized"
        ))
    } else {
        Ok(())
    }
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
            match Network::of(*address).map(Network::address) {
                Some(IpAddr::V6(prefix)) => format!("{prefix}/56"),
                _ => address.to_string(),
            },
            BanTarget::Network(io.port.network_hash(*address)),
        ),
        (_, Some(known)) => (known.name().to_owned(), BanTarget::of(known)),
        (_, None) => return Ok(None),
    };
    let until = io.cluster.session_time(io.now) + Micros::from_secs(request.ban_s.into());
    let ban = Ban::new(&who, target, until, &request.reason);
    ban.map(Some).ok_or_else(|| {
        format!(
            "{who} is on the server's own machine and has no account, so a ban is not possible: \
             kick the player instead"
        )
    })
}

/// Ids come first, because a player can choose a ban's id as a name.
pub(super) fn find_ban(who: &str, io: &ServerIo<'_>) -> Result<Ban, RequestError> {
    require_current(io)?;
    let network = who
        .parse()
        .map(|address| BanTarget::Network(io.port.network_hash(address)));
    let now = io.cluster.session_time(io.now);
    let active = || io.directory.state().bans().active(now);
    let named = Vec::from_iter(active().filter(|ban| ban.who == who || network == Ok(ban.target)));
    match (active().find(|ban| ban.id() == who), &named[..]) {
        (Some(ban), _) | (None, &[ban]) => Ok(ban.clone()),
        (None, []) => Err(not_found(format!(
            "{who:?} is not banned from all rooms: see `synced players bans`, and for a room's \
             ban add --room"
        ))),
        (None, several) => Err(choose(
            who,
            several.iter().map(|ban| describe_ban(ban, now)),
        )),
    }
}

pub(super) fn describe_ban(ban: &Ban, now: Micros) -> ActiveBan {
    let kind = match ban.target {
        BanTarget::Account(_) => "account",
        BanTarget::Network(_) => "address",
        BanTarget::Device(_) => "device",
    };
    ActiveBan {
        who: ban.who.clone(),
        id: ban.id(),
        kind: kind.to_owned(),
        remaining_s: ban.seconds_left(now),
        reason: ban.reason.clone(),
        room: None,
    }
}

fn choose(who: &str, bans: impl Iterator<Item = ActiveBan>) -> RequestError {
    let choice = |ban: ActiveBan| {
        let (id, kind, minutes) = (ban.id, ban.kind, ban.remaining_s.div_ceil(60));
        format!("{id} ({kind}, {minutes} minutes left, {:?})", ban.reason)
    };
    let choices = Vec::from_iter(bans.map(choice)).join(", ");
    format!("several bans match {who:?}: use one of the ids {choices}").into()
}

pub(super) fn add_ban(ban: Ban, io: &mut ServerIo<'_>) -> Result<Banned, RequestError> {
    match io.directory.state().bans().covering(&ban) {
        Some(in_force) => Ok(Banned {
            banned: *in_force == ban,
            ban: describe_ban(in_force, io.cluster.session_time(io.now)),
        }),
        None => Err(submit(DirectoryChange::Ban(Box::new(ban)), io)),
    }
}

/// Lists the bans by a room's hosts and moderators. Those of one player are lifted together, so
/// only the longest is listed.
pub(super) fn room_bans(room: &str, now: Micros, world: &World) -> Vec<ActiveBan> {
    let mut bans = Vec::from_iter(active_room_bans(now, world));
    bans.sort_by_key(|ban| (ban.player, Reverse(ban.until)));
    bans.dedup_by_key(|ban| ban.player);
    let describe = |ban: &RoomBan| ActiveBan {
        who: ban.name.to_string(),
        room: Some(room.to_owned()),
        id: ban.player.0.to_string(),
        kind: "player".to_owned(),
        remaining_s: ban.until.since(now).0.div_ceil(1_000_000) as u32,
        reason: ban.reason.to_string(),
    };
    bans.into_iter().map(describe).collect()
}

fn active_room_bans(now: Micros, world: &World) -> impl Iterator<Item = &RoomBan> {
    let bans = world.bans().iter();
    bans.filter(move |ban| ban.by.is_some() && ban.until > now)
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
    let active = || active_room_bans(now, world);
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
