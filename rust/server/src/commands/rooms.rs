//! `synced rooms`: lists, creates, closes, moves and restores rooms, and runs its other commands.

use std::{
    collections::BTreeSet,
    thread,
    time::{Duration, Instant},
};

use http::StatusCode;
use jiff::Timestamp;
use synced_protocol::{hexadecimal, room::RoomCode};
use synced_server_core::{
    BackupFile, RoomHealth,
    requests::{self, Backup, CloseRoom, GetTicket, InRoom, Move, NewRoom, Room},
};

use super::{
    admin_client::AdminClient,
    backup::{self, Saved},
    check_update, recording, repair,
    room_list::all_rooms,
    room_recovery, stored_data,
    table::Table,
    target::Target,
};
use crate::{
    auth::random_secret::random_secret,
    cli::{CreateRoom, MoveRoom, RestoreRoom, Rooms, RoomsCommand},
    config::server_list::server_id,
    exit::{Exit, Failure},
    output,
};

/// The timeout for a move, which copies the room's world to each new server.
const MOVE_TIME_MAX: Duration = Duration::from_secs(120);
/// A rejected move is repeated for this long, because a server that has just started considers the
/// others down.
const DECLINED_TIME_MAX: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a command.
///
/// # Errors
/// Fails if no server responds, if the request is rejected, or if a file cannot be used.
pub(crate) fn run(options: Rooms) -> Result<(), Failure> {
    let target_dir = &options.target_dir;
    // Some commands work on files, and need no server.
    let target = || Target::find(target_dir);
    match options
        .command
        .unwrap_or(RoomsCommand::List { json: false })
    {
        RoomsCommand::List { json: true } => {
            let text = serde_json::to_string_pretty(&all_rooms(target()?.client())?);
            output::print(&format!("{}\n", text.map_err(Failure::internal)?))
        }
        RoomsCommand::List { json: false } => output::print(&list(all_rooms(target()?.client())?)),
        RoomsCommand::Create(options) => {
            let code = create(target()?.client(), creation(options)?)?;
            output::print(&format!("{code}\n"))
        }
        RoomsCommand::Close { room, force } => {
            let closed = target()?.client().ask(&CloseRoom {
                room: room.0.into(),
                force,
            })?;
            output::print(&if closed.was_open {
                format!("closed room {room}\n")
            } else {
                format!("room {room} was already closed\n")
            })
        }
        RoomsCommand::Move(options) => move_room(target()?.client(), &options),
        RoomsCommand::Backup(options) => backup::back_up(&options, target_dir),
        RoomsCommand::Restore(options) if !options.creates_server() => {
            restore(target()?.client(), &options)
        }
        RoomsCommand::Restore(_) if target_dir.directory.is_some() => Err(Failure::configuration(
            "--directory selects a running service, but --data-dir and --world-dir create a new \
             server; pass its folder with --data-dir, or create a cluster with `synced cluster \
             init --from BACKUP`",
        )),
        RoomsCommand::Restore(options) => backup::restore_standalone(&options),
        RoomsCommand::Recover(options) => room_recovery::recover(target()?.client(), &options),
        RoomsCommand::Ticket { room } => {
            let room = room.and_then(|room| room.0).into();
            let ticket = target()?.client().ask(&GetTicket { room })?.ticket;
            output::print(&format!("{ticket}\n"))
        }
        RoomsCommand::Record(options) => recording::record(&options, target_dir),
        RoomsCommand::State(options) => recording::show(&options, target_dir),
        RoomsCommand::Set(options) => stored_data::set(options, target_dir),
        RoomsCommand::DeleteDormant(options) => repair::delete_dormant(&options, target_dir),
        RoomsCommand::Respawn(options) => repair::respawn(&options, target_dir),
        RoomsCommand::Despawn(options) => repair::despawn(&options, target_dir),
        RoomsCommand::CheckUpdate(options) => check_update::run(&options, target_dir),
    }
}

/// Sums up the healthy rooms with players' data, of which a game has up to 1,024.
fn list(rooms: Vec<Room>) -> String {
    let (data, others): (Vec<_>, Vec<_>) = rooms
        .into_iter()
        .partition(|room| room.data_room.is_some() && room.health == Some(RoomHealth::Healthy));
    if data.is_empty() {
        return table(&others);
    }
    let kilobytes = data.iter().map(|room| room.size_bytes).sum::<u64>() / 1_000;
    format!(
        "{}rooms with players' data: {}, {kilobytes} kB; --json lists them\n",
        table(&others),
        data.len()
    )
}

fn table(rooms: &[Room]) -> String {
    if rooms.is_empty() {
        return "there are no rooms besides the default room\n".to_owned();
    }
    let mut table = Table::with_left(&[1, 2, 7, 8, 9]);
    table.row([
        "code",
        "name",
        "game",
        "players",
        "size",
        "age",
        "last visit",
        "options",
        "region",
        "servers",
    ]);
    for room in rooms {
        let options = [
            (room.public, "public"),
            (room.has_password, "password"),
            (room.persistent, "persistent"),
        ];
        let options: Vec<_> = options
            .iter()
            .filter_map(|(is_set, name)| is_set.then_some(*name))
            .collect();
        let mut servers = listed(&room.servers);
        if !room.target.is_empty() && listed(&room.target) != servers {
            servers = format!("{servers}, moving to {}", listed(&room.target));
        }
        if !room.damaged.is_empty() {
            servers = format!("{servers}, damaged on {}", listed(&room.damaged));
        }
        match room.health {
            Some(RoomHealth::Unavailable) => servers += ", NO MAJORITY",
            Some(RoomHealth::Degraded) => servers += ", degraded",
            Some(RoomHealth::Healthy) | None => {}
        }
        if !room.lacking.is_empty() {
            servers = format!("{servers}, no current copy on {}", listed(&room.lacking));
        }
        // Players choose names and regions, so they could contain terminal control sequences.
        table.row([
            room.code.clone(),
            room.name.escape_debug().to_string(),
            format!("{} {}", room.game, room.game_version),
            format!("{}/{}", room.players, room.players_max),
            format!("{} kB", room.size_bytes / 1_000),
            time_since(room.created_at.as_deref()).unwrap_or_default(),
            match time_since(room.visited_at.as_deref()) {
                _ if room.players > 0 => "now".to_owned(),
                Some(time) => format!("{time} ago"),
                None => "never".to_owned(),
            },
            options.join(","),
            room.region.escape_debug().to_string(),
            servers,
        ]);
    }
    table.to_string()
}

/// Formats the time that has passed since an RFC 3339 timestamp.
fn time_since(timestamp: Option<&str>) -> Option<String> {
    let elapsed = Timestamp::now().duration_since(timestamp?.parse().ok()?);
    Some(match elapsed.as_mins().max(0) {
        minutes @ ..120 => format!("{minutes}m"),
        minutes @ 120..2_880 => format!("{}h", minutes / 60),
        minutes => format!("{}d", minutes / 1_440),
    })
}

fn listed(servers: &[u16]) -> String {
    let mut servers = servers.to_vec();
    servers.sort_unstable();
    servers
        .iter()
        .map(u16::to_string)
        .collect::<Vec<_>>()
        .join(",")
}

fn creation(options: CreateRoom) -> Result<NewRoom, Failure> {
    let mut keys = BTreeSet::new();
    if let Some((key, _)) = options.property.iter().find(|(key, _)| !keys.insert(key)) {
        let advice = format_args!("--property {key:?} is given twice: keep one");
        return Err(Failure::configuration(advice));
    }
    Ok(NewRoom {
        game: options.game.map(|game| game.0),
        game_version: options.game_version.map(|version| version.0),
        code: options.code.map(|code| code.to_string()),
        name: options.name.map(|name| name.0),
        public: Some(options.public),
        password: options.password.map(|password| password.0),
        players_max: options.players_max.map(|players| players.0),
        resume_grace_ms: None,
        persistent: Some(options.persistent),
        region: options.region.map(|region| region.0),
        replicas: options.replicas.map(|replicas| replicas.0),
        properties: Some(options.property.into_iter().collect()),
        data_room: None,
        fit: false,
    })
}

/// Creates a room with these settings, and returns its code.
fn create(client: &AdminClient, settings: NewRoom) -> Result<String, Failure> {
    let request = requests::CreateRoom {
        key: hexadecimal::encode(&random_secret()?),
        settings: Box::new(settings),
    };
    Ok(client.ask(&request)?.code)
}

fn move_room(client: &AdminClient, MoveRoom { room, to }: &MoveRoom) -> Result<(), Failure> {
    let to = to.iter().map(|number| server_id(*number).0).collect();
    let request = InRoom::new(room.0, Move { to });
    let start = Instant::now();
    loop {
        match client.ask_for_status(&request) {
            Ok(StatusCode::OK) => return output::print(&format!("moved room {room}\n")),
            Ok(_) if start.elapsed() > MOVE_TIME_MAX => {
                return Err(Failure::new(
                    Exit::Unanswered,
                    "the room is still moving: see `synced rooms`",
                ));
            }
            Err(failure)
                if failure.exit() != Exit::Declined || start.elapsed() > DECLINED_TIME_MAX =>
            {
                return Err(failure);
            }
            _ => thread::sleep(RETRY_INTERVAL),
        }
    }
}

fn restore(client: &AdminClient, options: &RestoreRoom) -> Result<(), Failure> {
    let file = Saved::read(&options.file)?.into_room(options.room)?;
    let saved_code = file.room.as_ref().map(|room| room.code.parse()).transpose();
    let saved_code = saved_code
        .map_err(|error| Failure::storage(format_args!("{}: {error}", options.file.display())))?;
    let room = options.room.map_or(saved_code, |room| room.0);
    if let Some(code) = room {
        ensure_room(client, code, &file, options)?;
    }
    client.ask(&InRoom::new(room, BackupFile::from(file)))?;
    output::print(&room.map_or_else(
        || "restored the default room\n".to_owned(),
        |room| format!("restored room {room}\n"),
    ))
}

/// Creates the room for a backup, unless it exists.
fn ensure_room(
    client: &AdminClient,
    code: RoomCode,
    file: &Backup,
    options: &RestoreRoom,
) -> Result<(), Failure> {
    let code = code.to_string();
    let rooms = all_rooms(client)?;
    if let Some(room) = rooms.iter().find(|room| room.code == code) {
        if options.password.is_some() {
            return Err(Failure::configuration(format_args!(
                "--password: room {code} exists and keeps its password; close it first, or omit \
                 the flag"
            )));
        }
        if room.game == file.game {
            return Ok(());
        }
        return Err(Failure::configuration(format_args!(
            "room {code} belongs to the game {:?}, but the backup is of {:?}; choose another code \
             with --room",
            room.game, file.game
        )));
    }
    let Some(saved) = file.room.clone() else {
        let settings = NewRoom {
            code: Some(code),
            game: Some(file.game.clone()),
            persistent: Some(true),
            ..NewRoom::default()
        };
        return create(client, settings).map(drop);
    };
    if saved.has_password && options.password.is_none() {
        return Err(Failure::configuration(
            "the room had a password, which this does not restore; pass --password TEXT, or \
             --password \"\" for none",
        ));
    }
    // A copy under another code must neither replace the players' data, nor get the players who
    // look for the original.
    let is_original = saved.code == code;
    let has_name = |room: &&Room| (&room.name, &room.game) == (&saved.name, &saved.game);
    let successor = (rooms.iter().find(has_name)).filter(|_| is_original && !saved.name.is_empty());
    if let Some(Room { code, name, .. }) = successor {
        eprintln!("warning: room {code} is called {name:?} now, so this one gets no name");
    }
    let is_named = is_original && successor.is_none();
    let version = options.game_version.clone();
    let settings = NewRoom {
        game: Some(saved.game),
        game_version: Some(version.map_or(saved.game_version, |version| version.0)),
        code: Some(code),
        name: is_named.then_some(saved.name),
        public: Some(saved.public && is_named),
        password: options.password.clone().map(|password| password.0),
        players_max: Some(saved.players_max),
        resume_grace_ms: saved.resume_grace_ms,
        persistent: Some(saved.persistent),
        region: Some(saved.region),
        replicas: Some(saved.replicas),
        properties: Some(saved.properties),
        data_room: saved.data_room.filter(|_| is_original),
        fit: true,
    };
    create(client, settings).map(drop)
}
