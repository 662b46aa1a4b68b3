//! `synced kick`, `synced unban`, and the player list of `synced status`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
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
}

/// Kicks and optionally bans players.
///
/// # Errors
/// Fails if no player matches, or if a server does not respond.
pub(crate) fn kick(options: &Kick) -> Result<(), Failure> {
    let who = described(&options.selector);
    let ban_s = options.ban.map_or(0, |ban| ban.0.as_secs());
    let request = json!({"do": "kick", "who": who, "ban_s": ban_s, "reason": options.reason.0});
    let answers = Target::find(&options.target_dir)?.ask_all(&request)?;
    // Every server knows all players, but disconnects only its own.
    let removed = answers
        .iter()
        .filter_map(|(_, answer)| answer.as_ref().ok());
    let removed = removed
        .filter_map(|answer| answer["removed"].as_array())
        .flatten();
    let removed: BTreeSet<_> = removed.map(description).collect();
    let removed = removed.into_iter().collect::<Vec<_>>().join(", ");
    let checked = check(&answers);
    output::print(&match (removed.as_str(), ban_s) {
        ("", _) if checked.is_err() => return checked,
        ("", _) => "banned; no matching player was connected\n".to_owned(),
        (removed, 0) => format!("kicked: {removed}\n"),
        (removed, _) => format!("kicked and banned: {removed}\n"),
    })?;
    checked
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

/// Returns the players of all responding servers.
///
/// # Errors
/// Fails if a standalone server does not respond.
pub(crate) fn list(servers: &Target) -> Result<Vec<ListedPlayer>, Failure> {
    let answers = servers.ask_all(&json!({"do": "players"}))?;
    let answers = answers.into_iter().filter_map(|(_, answer)| answer.ok());
    let lists = answers.filter_map(|answer| serde_json::from_value::<Vec<_>>(answer).ok());
    let mut players: Vec<ListedPlayer> = lists.flatten().collect();
    players.sort_by_key(|player| player.player);
    Ok(players)
}

/// Formats a table of players, or an empty string if there are none.
pub(crate) fn table(players: &[ListedPlayer]) -> String {
    let mut table = Table::with_left(&[1, 2, 3]);
    table.row(["player", "name", "address", "roles"]);
    for player in players {
        let (number, name) = (player.player.to_string(), shown(&player.name));
        table.row([
            number,
            name,
            player.address.clone(),
            player.roles.join(", "),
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
