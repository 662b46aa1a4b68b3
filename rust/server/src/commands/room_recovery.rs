//! `synced rooms recover`: continues the rooms that have lost their majority.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_protocol::id::ServerId;
use synced_server_core::{
    backup::{DeadRoom, Servers},
    recovery::RoomRecovery,
    requests::RecoverRoom,
};

use super::{
    admin_client::AdminClient,
    recovery_report::{names, present},
    service::ServiceClient,
};
use crate::{
    cli::RecoverRooms,
    exit::{Exit, Failure},
    output,
};

const ROOM_TIME_MAX: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// # Errors
/// Fails if a room needs no recovery or has no copy. Each room is either recovered or unchanged, so
/// an interrupted command can be repeated.
pub(super) fn recover(client: &AdminClient, options: &RecoverRooms) -> Result<(), Failure> {
    let mut servers = ServiceClient::connect(client)?;
    let collected = servers.collect()?;
    let (dead, lost): (Vec<_>, Vec<_>) = select(collected.dead, options)?
        .into_iter()
        .partition(|room| room.source.is_some());
    let plan = RoomRecovery::plan(&collected.backup, &dead).map_err(Failure::storage)?;
    if !dead.is_empty() && present(&plan.rooms, &plan.partial, &options.flags)? {
        for (room, (server, request)) in plan.rooms.iter().zip(&plan.requests) {
            install(&mut servers, *server, request).map_err(|error| {
                Failure::new(
                    Exit::Unanswered,
                    format_args!("room {}: {error}", room.name),
                )
            })?;
            output::print(&format!("recovered room {}\n", room.name))?;
        }
    }
    if lost.is_empty() {
        return Ok(());
    }
    Err(Failure::storage(format_args!(
        "no running server has a copy of {}; if their machines have crashed, stop all servers and \
         run `synced cluster recover --force`. Otherwise close each room with --force, and run \
         `synced rooms restore`",
        names(lost.iter().map(|room| room.name))
    )))
}

fn select(mut dead: Vec<DeadRoom>, options: &RecoverRooms) -> Result<Vec<DeadRoom>, Failure> {
    dead.retain(|room| options.rooms.is_empty() || options.rooms.contains(&room.name));
    dead.sort_by_key(|room| room.group);
    for name in options
        .rooms
        .iter()
        .filter(|name| dead.iter().all(|room| room.name != **name))
    {
        eprintln!("room {name} has a majority, or does not exist");
    }
    if dead.is_empty() {
        return Err(Failure::new(
            Exit::Declined,
            "no room needs a recovery: see `synced rooms`",
        ));
    }
    let unreachable = dead
        .iter()
        .find_map(|room| Some((room.name, room.silent.first()?)));
    match unreachable.filter(|_| !options.force) {
        None => Ok(dead),
        Some((room, server)) => Err(Failure::new(
            Exit::Declined,
            format_args!(
                "{server} does not respond, and may have a newer copy of room {room}: start it. \
                 If it will never run with its old data again, repeat this command with --force"
            ),
        )),
    }
}

fn install(
    servers: &mut ServiceClient<'_>,
    server: ServerId,
    request: &RecoverRoom,
) -> Result<(), String> {
    let start = Instant::now();
    loop {
        match servers.ask(server, request.clone()) {
            Err(error) if error.leader.is_some() && start.elapsed() < ROOM_TIME_MAX => {
                thread::sleep(RETRY_INTERVAL)
            }
            result => return result.map(drop).map_err(|error| error.error),
        }
    }
}
