//! `synced kick`, `synced unban`, and the player list of `synced status`.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synced_protocol::room::RoomCode;

use super::{admin_client::Call, server_status::ServerStatus, table::Table, target::Target};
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
    let room = options.room.map(|room| room.to_string());
    let request = json!({"who": who, "room": room, "ban_s": ban_s, "reason": options.reason.0});
    let answer = Target::find(&options.target_dir)?
        .client()
        .ask(&Call::post("/v1/kick", &request))?;
    let removed: Vec<_> = listed(&answer, "removed").map(description).collect();
    output::print(&match (removed.join(", ").as_str(), ban_s) {
        ("", _) => "banned; no matching player was connected\n".to_owned(),
        (removed, 0) => format!("kicked: {removed}\n"),
        (removed, _) => format!("kicked and banned: {removed}\n"),
    })?;
    check(&answer)
}

fn listed<'a>(answer: &'a Value, key: &str) -> impl Iterator<Item = &'a Value> {
    answer[key].as_array().into_iter().flatten()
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
    let who: String = options
        .who
        .bytes()
        .map(|byte| format!("%{byte:02x}"))
        .collect();
    let call = Call::delete(format!("/v1/bans?who={who}"));
    check(&Target::find(&options.target_dir)?.client().ask(&call)?)?;
    output::print(&format!("{} is no longer banned\n", options.who))
}

/// Returns the players of all responding servers, in one room or in all.
///
/// # Errors
/// Fails if no server responds, or if the room does not exist.
pub(crate) fn list(servers: &Target, room: Option<RoomCode>) -> Result<Vec<ListedPlayer>, Failure> {
    let query = room.map(|room| format!("?room={room}")).unwrap_or_default();
    let mut answer = servers
        .client()
        .ask(&Call::get(format!("/v1/players{query}")))?;
    let mut players: Vec<ListedPlayer> =
        serde_json::from_value(answer["players"].take()).map_err(Failure::internal)?;
    for player in &mut players {
        player.room.take_if(|room| room == "default");
    }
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
        let minutes = ban.remaining_s.div_ceil(60);
        table.row([shown(&ban.who), minutes.to_string(), ban.reason.clone()]);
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

/// Fails if a server has not applied the request.
fn check(answer: &Value) -> Result<(), Failure> {
    let describe = |it: &Value| {
        format!(
            "server {}: {}",
            it["server"],
            it["error"].as_str().unwrap_or_default()
        )
    };
    let failures: Vec<_> = listed(answer, "failures").map(describe).collect();
    if failures.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Degraded, failures.join("; ")))
}
