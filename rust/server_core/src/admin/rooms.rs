//! Lists, moves and closes rooms. A request that changes the directory gets a temporary
//! error until this server sees the change, so the operator's command repeats it.

use std::collections::BTreeSet;

use serde_json::Value;
use synced_events::json;
use synced_protocol::{
    game_server::Ticket,
    id::{GroupId, ServerId},
    room::{RoomCode, RoomProperty, RoomValue},
    time::Micros,
};

use crate::{
    directory::{
        self,
        change::DirectoryChange,
        copies::{self, Copies},
        record::{RoomRecord, listed_bytes},
    },
    requests::{
        self, CloseRoom, DEFAULT_ROOM, Empty, ErrorKind, LedRoom, LedRooms, RequestError, Room,
        RoomPage, RoomRef,
    },
    room::game_server_key,
    room_table::{Rooms, io::ServerIo},
};

/// The number of rooms per response.
const PAGE_ROOMS: usize = 500;
/// The largest number of servers that an operator can move a room to.
const REPLICAS_MAX: usize = 5;
const NO_QUORUM: &str = "most of the room's copies are unreachable or damaged: restart their \
    servers, or add --force, which can lose or duplicate what is moving between this room and \
    others";
const HOLDS_PLAYER_DATA: &str = "the room holds the data of many players: delete one player's \
    data with `synced players delete-data`, or add --force to delete that of all of them";
pub(super) const HAS_TRANSACTIONS: &str = "the room is finishing its transactions with other \
    rooms: if one of those has lost most of its servers, restart them or close that room first \
    with --force";

pub(super) fn find<'a>(room: &RoomRef, io: &ServerIo<'a>) -> Result<&'a RoomRecord, RequestError> {
    let state = io.directory.state();
    let Some(text) = room.code() else {
        return state
            .room(GroupId::DEFAULT_ROOM)
            .ok_or_else(|| "the default room is missing".into());
    };
    let not_found = |error| RequestError::of_kind(ErrorKind::NotFound, error);
    let code = parse_code(text).map_err(not_found)?;
    state.by_code(code).ok_or_else(|| {
        not_found(if state.was_closed(code) {
            format!("room {code} has been closed")
        } else {
            format!("no room has the code {code}: see `synced rooms`")
        })
    })
}

/// Fails for as long as this server's copy of the directory may lack a room or a ban.
pub(super) fn require_current(io: &ServerIo<'_>) -> Result<(), RequestError> {
    if io.cluster.has_caught_up(GroupId::DIRECTORY) {
        return Ok(());
    }
    Err(RequestError::temporary(
        "this server's directory may be outdated: check `synced status`",
    ))
}

pub(super) fn ticket(room: &RoomRef, io: &ServerIo<'_>) -> Result<requests::Ticket, RequestError> {
    let room = find(room, io)?;
    let game = io.directory.game_of(room, io.config, io.cluster);
    if io.config.game_server_mode(game).is_none() {
        return Err(
            "this room's game has no game servers: start the server with --game-server external"
                .into(),
        );
    }
    let ticket = Ticket {
        room: room.info().map(|info| info.code),
        key: game_server_key(io.secret.for_room(room.id)),
    };
    Ok(requests::Ticket {
        ticket: ticket.to_string(),
    })
}

pub(super) fn parse_code(text: &str) -> Result<RoomCode, String> {
    text.parse()
        .map_err(|error| format!("{text:?} is not a room code: {error}"))
}

pub(super) fn list(from: u32, io: &ServerIo<'_>) -> RoomPage {
    let mut rooms = io
        .directory
        .state()
        .rooms_from(GroupId(from).max(GroupId::FIRST_ROOM));
    let page = rooms.by_ref().take(PAGE_ROOMS);
    RoomPage {
        rooms: page.map(|room| entry(room, io)).collect(),
        next: rooms.next().map(|room| room.id.0),
    }
}

/// Returns a room's entry in the list.
pub(super) fn entry(room: &RoomRecord, io: &ServerIo<'_>) -> Room {
    let copies = Copies::of(room, io.cluster);
    let wanted = copies::wanted(room, io.directory.state(), &io.config.rooms);
    let lacks = |server: &ServerId| copies.current().all(|other| other != *server);
    Room {
        health: Some(copies.health(wanted)),
        lacking: room
            .servers()
            .filter(lacks)
            .map(|server| server.0)
            .collect(),
        ..without_health(room, io)
    }
}

fn without_health(room: &RoomRecord, io: &ServerIo<'_>) -> Room {
    if let Some(mut entry) = describe(room) {
        // The setting is only an upper bound, which matters again when servers are added.
        let servers = io.cluster.directory().latest_replicas().len();
        entry.replicas = entry.replicas.min(replica_count(servers.max(1)));
        return entry;
    }
    let mut entry = without_settings(room);
    if !io.cluster.is_clustered() {
        entry.servers = vec![io.cluster.replica().server().0];
    }
    let game = io.directory.default_game(io.config, io.cluster);
    Room {
        code: DEFAULT_ROOM.to_owned(),
        game: game.name.clone(),
        game_version: game.version.clone(),
        persistent: true,
        players_max: io.config.players_max,
        replicas: replica_count(entry.servers.len()),
        ..entry
    }
}

fn replica_count(servers: usize) -> u8 {
    u8::try_from(servers).unwrap_or(u8::MAX)
}

/// Returns the numbers of players and nodes by code, for those of the rooms that this server leads.
/// The directory does not know a room's leader, and learns of its players late.
pub(super) fn led(codes: Vec<String>, held: &Rooms, io: &ServerIo<'_>) -> LedRooms {
    let own_id = io.cluster.directory().own_id();
    let led = codes.into_iter().filter_map(|code| {
        let id = find(&code.clone().into(), io).ok()?.id;
        let world = held.world(id).filter(|_| held.leader(id) == Some(own_id))?;
        let (players, nodes) = (world.player_count(), world.nodes().len());
        Some((
            code,
            LedRoom {
                players,
                nodes,
                size_bytes: listed_bytes(world),
            },
        ))
    });
    led.collect()
}

/// Returns a room's settings and servers, or `None` for the default room.
pub(super) fn describe(room: &RoomRecord) -> Option<Room> {
    let settings = room.settings.as_ref()?;
    let info = &settings.info;
    let property = |property: &RoomProperty| {
        let value = match &property.value {
            RoomValue::Bool(value) => Value::from(*value),
            RoomValue::Int(value) => Value::from(*value),
            RoomValue::Float(value) => Value::from(*value),
            RoomValue::Text(value) => Value::from(value.as_str()),
        };
        (property.key.clone(), value)
    };
    Some(Room {
        code: info.code.to_string(),
        name: info.name.clone(),
        game: settings.game.name.clone(),
        game_version: settings.game.version.clone(),
        public: info.is_public,
        has_password: info.has_password,
        persistent: info.is_persistent,
        data_room: settings.data_room,
        players_max: info.players_max,
        resume_grace_ms: settings.resume_grace.map(|grace| (grace.0 / 1_000) as u32),
        region: info.region.clone(),
        replicas: settings.replicas,
        properties: info.properties.iter().map(property).collect(),
        ..without_settings(room)
    })
}

/// Returns what the directory knows about every room, including the default room.
fn without_settings(room: &RoomRecord) -> Room {
    Room {
        created_at: room.created_at.map(json::time),
        visited_at: room.visited_at.map(json::time),
        size_bytes: room.status.usage.bytes,
        players: room.status.players,
        servers: room.members().map(|server| server.0).collect(),
        target: room.target.iter().map(|server| server.0).collect(),
        damaged: room.damaged.iter().map(|server| server.0).collect(),
        ..Room::default()
    }
}

/// Closes a room once `seal` has succeeded, or at once with `force`. A room that seems to have no
/// quorum needs `force` too, because it may merely be out of this server's reach.
pub(super) fn close(
    request: &CloseRoom,
    io: &mut ServerIo<'_>,
    seal: impl FnOnce(&mut ServerIo<'_>) -> Result<Micros, RequestError>,
) -> Result<Empty, RequestError> {
    let code = refuse_default_room(&request.room)?;
    match find(&request.room, io) {
        Ok(room) if room.holds_player_data() && !request.force => Err(HOLDS_PLAYER_DATA.into()),
        Ok(room) => {
            let until = if request.force {
                Micros(u64::MAX)
            } else if Copies::of(room, io.cluster).has_majority() {
                seal(io)?
            } else {
                return Err(RequestError::temporary(NO_QUORUM));
            };
            Err(submit(
                DirectoryChange::Close {
                    room: room.id,
                    until,
                    only_if_empty: false,
                },
                io,
            ))
        }
        Err(_) if parse_code(code).is_ok_and(|code| io.directory.state().was_closed(code)) => {
            Ok(Empty {})
        }
        Err(error) => Err(error),
    }
}

pub(super) fn move_to(
    room: &RoomRef,
    to: &[u16],
    io: &mut ServerIo<'_>,
) -> Result<Option<Room>, RequestError> {
    refuse_default_room(room)?;
    let room = find(room, io)?;
    let target: Vec<_> = to.iter().copied().map(ServerId).collect();
    if !(1..=REPLICAS_MAX).contains(&target.len()) || BTreeSet::from_iter(to).len() != to.len() {
        return Err(format!("name 1 to {REPLICAS_MAX} different servers").into());
    }
    if room.target == target && room.is_pinned {
        return if room.has_arrived() {
            Ok(describe(room))
        } else {
            Err(RequestError::temporary("the room is still moving"))
        };
    }
    let is_fit = |server: &ServerId| {
        io.directory
            .state()
            .server(*server)
            .is_some_and(|record| !record.is_leaving)
            && io.cluster.is_up(*server)
            && !io.cluster.is_drained(*server)
    };
    if let Some(server) = target.iter().find(|server| !is_fit(server)) {
        return Err(format!(
            "{server} is not in the cluster, is down or is drained: see `synced status`"
        )
        .into());
    }
    Err(submit(
        DirectoryChange::Place {
            room: room.id,
            target,
            is_pinned: true,
        },
        io,
    ))
}

/// Returns the change without which a room's leadership would return from `leader` to another
/// server, if it needs one.
pub(super) fn prefer(
    room: &RoomRecord,
    leader: ServerId,
) -> Result<Option<DirectoryChange>, String> {
    if room.settings.is_none() || room.is_pinned && room.target.first() == Some(&leader) {
        return Ok(None);
    }
    let mut target = room.target.clone();
    let position = target.iter().position(|server| *server == leader);
    let position = position.ok_or_else(|| format!("to: the room is moving away from {leader}"))?;
    target[..=position].rotate_right(1);
    Ok(Some(DirectoryChange::Place {
        room: room.id,
        target,
        is_pinned: true,
    }))
}

/// Returns the room's code.
fn refuse_default_room(room: &RoomRef) -> Result<&str, &'static str> {
    room.code()
        .ok_or("the default room can be neither closed nor moved")
}

pub(super) fn submit(change: DirectoryChange, io: &mut ServerIo<'_>) -> RequestError {
    directory::submit(io.now, change, io.cluster);
    RequestError::temporary("the directory has not confirmed the change: check `synced status`")
}
