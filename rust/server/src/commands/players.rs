//! `synced players`, and the player list of `synced status`.

use synced_api::{IdentityAction, ListBans, ServerFailure};
use synced_events::RoomName;
use synced_server_core::requests::{
    self, DEFAULT_ROOM, ListPlayers, Player, RemovedPlayer, ServerStatus, Who,
};

use super::{bans, reports, stored_data, table::Table, target::Target};
use crate::{
    cli::{Kick, PlayerSelector, Players, PlayersCommand, TargetDirectory, Unban},
    exit::{Exit, Failure},
    output,
};

/// Runs a command.
///
/// # Errors
/// Fails if no server responds, or if the request is rejected.
pub(crate) fn run(options: Players) -> Result<(), Failure> {
    let target_dir = &options.target_dir;
    match options.command {
        PlayersCommand::Kick(options) => kick(&options, target_dir),
        PlayersCommand::Bans { room } => list_bans(room, target_dir),
        PlayersCommand::Unban(options) => unban(&options, target_dir),
        PlayersCommand::Reports(options) => reports::run(options, target_dir),
        PlayersCommand::Identity { account } => stored_data::identity_of(account, target_dir),
        PlayersCommand::ExportData(options) => {
            stored_data::identity(IdentityAction::Export, &options, target_dir)
        }
        PlayersCommand::DeleteData(options) => {
            stored_data::identity(IdentityAction::Delete, &options, target_dir)
        }
    }
}

/// Kicks and optionally bans players.
///
/// # Errors
/// Fails if no player matches, if a server misses a kick, or if a ban cannot be committed.
fn kick(options: &Kick, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let ban_s = options.ban.map_or(0, |ban| ban.0.as_secs());
    let request = requests::Kick {
        who: selected(&options.selector)?,
        room: options.room.map(|room| room.to_string()),
        ban_s: u32::try_from(ban_s).unwrap_or(u32::MAX),
        reason: options.reason.clone(),
    };
    let answer = Target::find(target_dir)?.client().ask(&request)?;
    let removed: Vec<_> = answer.removed.iter().map(description).collect();
    if let Some(longer) = answer.ban.filter(|_| !answer.banned) {
        return output::print(&format!("{}\n", bans::unchanged(&longer)));
    }
    output::print(&match (
        removed.join(", ").as_str(),
        options.ban.map(|ban| ban.end()),
    ) {
        (removed, None) => format!("kicked: {removed}\n"),
        ("", Some(end)) => format!("banned until {end}; no matching player was connected\n"),
        (removed, Some(end)) => format!("kicked and banned: {removed}\nbanned until {end}\n"),
    })?;
    check(&answer.failures)
}

/// Converts the flags that select players. The parser of the command line requires one of them.
pub(super) fn selected(selector: &PlayerSelector) -> Result<Who, Failure> {
    let by_id_or_name = |text: String| text.parse().map_or(Who::Name(text), Who::Player);
    let player = selector.player.clone().map(by_id_or_name);
    player
        .or(selector.account.clone().map(Who::Account))
        .or(selector.address.map(Who::Address))
        .ok_or_else(|| Failure::internal("no player is selected"))
}

fn list_bans(room: Option<RoomName>, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let room = room.map(|room| room.to_string());
    let list = Target::find(target_dir)?.client().ask(&ListBans { room })?;
    let table = bans::table(list.bans.iter().chain(&list.room_bans));
    output::print(table.strip_prefix('\n').unwrap_or("nobody is banned\n"))
}

/// Lifts a ban.
///
/// # Errors
/// Fails if there is no such ban, or if the directory has no leader.
fn unban(options: &Unban, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let (target, who) = (Target::find(target_dir)?, options.who.clone());
    let room = options.room.clone();
    target.client().ask(&synced_api::Unban { who, room })?;
    output::print(&format!("lifted the ban {:?}\n", options.who))
}

/// Returns the players of all responding servers, in one room or in all.
///
/// # Errors
/// Fails if no server responds, or if the room does not exist.
pub(crate) fn list(servers: &Target, room: Option<RoomName>) -> Result<Vec<Player>, Failure> {
    let room = room.map(|room| room.to_string());
    let mut players = servers.client().ask(&ListPlayers { room })?.players;
    for player in &mut players {
        player.room.take_if(|room| room == DEFAULT_ROOM);
        player.connection = None;
    }
    Ok(players)
}

/// Formats a table of players, or an empty string if there are none.
pub(crate) fn table(players: &[Player]) -> String {
    let mut table = Table::with_left(&[1, 2, 3, 4]);
    table.row([
        "player", "name", "address", "roles", "room", "protocol", "release",
    ]);
    for player in players {
        let (number, name) = (player.player.to_string(), shown(&player.name));
        table.row([
            number,
            name,
            player.address.clone(),
            player.roles.join(", "),
            player.room.clone().unwrap_or_default(),
            player.protocol.to_string(),
            player.release.clone().unwrap_or_default(),
        ]);
    }
    below(!players.is_empty(), &table)
}

/// Formats a table of all servers' bans, or an empty string if there are none.
pub(crate) fn ban_table<'a>(answers: impl Iterator<Item = &'a ServerStatus>) -> String {
    bans::table(answers.flat_map(|answer| answer.bans.iter().chain(&answer.room_bans)))
}

fn below(is_needed: bool, table: &Table) -> String {
    if is_needed {
        format!("\n{table}")
    } else {
        String::new()
    }
}

/// Escapes a name, so that a player cannot inject terminal control sequences.
fn shown(name: &str) -> String {
    name.escape_debug().to_string()
}

fn description(removed: &RemovedPlayer) -> String {
    format!("player {} ({})", removed.player, shown(&removed.name))
}

/// Fails if a server has not applied the request.
fn check(failures: &[ServerFailure]) -> Result<(), Failure> {
    let describe =
        |failure: &ServerFailure| format!("server {}: {}", failure.server, failure.error);
    let failures: Vec<_> = failures.iter().map(describe).collect();
    if failures.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Degraded, failures.join("; ")))
}
