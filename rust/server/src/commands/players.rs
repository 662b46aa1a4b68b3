//! `synced kick`, `synced unban`, and the player list of `synced status`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synced_protocol::room::RoomCode;

use super::{
    admin_client::in_room,
    server_status::ServerStatus,
    table::Table,
    target::{NamedAnswer, Target},
};
use crate::{
    cli::{Kick, PlayerSelector, Unban},
    exit::{Exit, Failure},
    output,
};

/// A player, as reported by the server that the player is connected to.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ListedPlayer {
    player: u32,
    name: String,
    address: String,
    roles: Vec<String>,
    /// The room's code, or `None` for the default room.
    room: Option<String>,
}

/// Kicks and optionally bans players.
///
/// # Errors
/// Fails if no player matches, or if a server does not respond.
pub(crate) fn kick(options: &Kick) -> Result<(), Failure> {
    let who = described(&options.selector);
    let ban_s = options.ban.map_or(0, |ban| ban.0.as_secs());
    let request = json!({"do": "kick", "who": who, "ban_s": ban_s, "reason": options.reason.0});
    let target = Target::find(&options.target_dir)?;
    let mut answers = target.ask_all(&in_room(request, options.room))?;
    // Only the servers of the player's room know whom to ban, but the ban applies to all.
    let mut bans = Vec::new();
    for ban in listed(&answers, "bans") {
        if !bans.contains(ban) {
            bans.push(ban.clone());
        }
    }
    if !bans.is_empty() && target.cluster().is_some() {
        answers.extend(target.ask_all(&json!({"do": "ban", "bans": bans}))?);
    }
    // Every server of a room knows all of its players, but disconnects only its own.
    let removed = listed(&answers, "removed");
    let removed: BTreeSet<_> = removed.map(description).collect();
    let removed = removed.into_iter().collect::<Vec<_>>().join(", ");
    let checked = check(&answers);
    output::print(&match (removed.as_str(), ban_s) {
        ("", _) if checked.is_err() => return checked,
        ("", _) if bans.is_empty() => {
            return Err(Failure::new(
                Exit::Declined,
                "no such player is connected; see `synced status --players`",
            ));
        }
        ("", _) => "banned; no matching player was connected\n".to_owned(),
        (removed, 0) => format!("kicked: {removed}\n"),
        (removed, _) => format!("kicked and banned: {removed}\n"),
    })?;
    checked
}

/// Returns the items of a list in all successful answers.
fn listed<'a>(answers: &'a [NamedAnswer], key: &'a str) -> impl Iterator<Item = &'a Value> {
    let answers = answers
        .iter()
        .filter_map(|(_, answer)| answer.as_ref().ok());
    answers
        .filter_map(move |answer| answer[key].as_array())
        .flatten()
}

/// Encodes a player selection for a request.
pub(super) fn described(selector: &PlayerSelector) -> Value {
    match (&selector.player, &selector.account, selector.address) {
        (Some(player), ..) => match player.parse::<u32>() {
            Ok(number) => json!({ "player": number }),
            Err(_) => json!({ "name": player }),
        },
        (None, Some(account), _) => json!({ "account": account }),
        (None, None, address) => json!({ "address": address }),
    }
}

/// Lifts a ban.
///
/// # Errors
/// Fails if there is no such ban, or if a server does not respond.
pub(crate) fn unban(options: &Unban) -> Result<(), Failure> {
    let request = json!({"do": "unban", "who": options.who});
    check(&Target::find(&options.target_dir)?.ask_all(&request)?)?;
    output::print(&format!("{} is no longer banned\n", options.who))
}

/// Returns the players of all responding servers, in one room or in all.
///
/// # Errors
/// Fails if a standalone server does not respond.
pub(crate) fn list(servers: &Target, room: Option<RoomCode>) -> Result<Vec<ListedPlayer>, Failure> {
    let answers = servers.ask_all(&in_room(json!({"do": "players"}), room))?;
    let answers = answers.into_iter().filter_map(|(_, answer)| answer.ok());
    let lists = answers.filter_map(|answer| serde_json::from_value::<Vec<_>>(answer).ok());
    let mut players: Vec<ListedPlayer> = lists.flatten().collect();
    players.sort_by_key(|player| (player.room.clone(), player.player));
    Ok(players)
}

/// Formats a table of players, or an empty string if there are none.
pub(crate) fn table(players: &[ListedPlayer]) -> String {
    let mut table = Table::with_left(&[1, 2, 3, 4]);
    table.row(["player", "name", "address", "roles", "room"]);
    for player in players {
        let (number, name) = (player.player.to_string(), shown(&player.name));
        table.row([
            number,
            name,
            player.address.clone(),
            player.roles.join(", "),
            player.room.clone().unwrap_or_default(),
        ]);
    }
    below(!players.is_empty(), &table)
}

/// Formats a table of all servers' bans, or an empty string if there are none.
pub(crate) fn ban_table<'a>(answers: impl Iterator<Item = &'a ServerStatus>) -> String {
    let mut bans: Vec<_> = answers.flat_map(|answer| &answer.bans).collect();
    bans.sort();
    bans.dedup_by_key(|ban| &ban.who);
    let mut table = Table::with_left(&[2]);
    table.row(["banned", "minutes", "reason"]);
    for ban in &bans {
        table.row([shown(&ban.who), ban.minutes.to_string(), ban.reason.clone()]);
    }
    below(!bans.is_empty(), &table)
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

fn description(player: &Value) -> String {
    let name = player["name"].as_str().unwrap_or_default();
    format!("player {} ({})", player["player"], shown(name))
}

/// Fails if any server reported an error, since that server has not applied the request.
fn check(answers: &[NamedAnswer]) -> Result<(), Failure> {
    // Report identical errors only once.
    let mut errors = BTreeMap::new();
    for (server, answer) in answers {
        if let Err(error) = answer {
            errors.entry(error).or_insert(server);
        }
    }
    if errors.is_empty() {
        return Ok(());
    }
    let exit = if answers.iter().any(|(_, answer)| answer.is_ok()) {
        Exit::Degraded
    } else {
        Exit::Declined
    };
    let errors = errors
        .iter()
        .map(|(error, server)| format!("{server}{error}"));
    Err(Failure::new(exit, errors.collect::<Vec<_>>().join("; ")))
}
