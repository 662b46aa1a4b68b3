//! Describes bans.

use synced_server_core::requests::ActiveBan;

use super::table::Table;

/// Formats a table with one row for each ban, or an empty string if there are none.
pub(super) fn table<'a>(bans: impl Iterator<Item = &'a ActiveBan>) -> String {
    let mut bans = Vec::from_iter(bans);
    bans.sort();
    // Each server lists the bans from all rooms, with its own remaining time.
    bans.dedup_by_key(|ban| (&ban.who, &ban.room, &ban.id));
    let mut table = Table::with_left(&[2, 3, 4, 5]);
    table.row(["banned", "minutes", "id", "kind", "room", "reason"]);
    for ban in &bans {
        table.row([
            ban.who.escape_debug().to_string(),
            ban.remaining_s.div_ceil(60).to_string(),
            ban.id.clone(),
            ban.kind.clone(),
            ban.room.clone().unwrap_or_else(|| "all".to_owned()),
            ban.reason.replace(char::is_control, " "),
        ]);
    }
    if bans.is_empty() {
        String::new()
    } else {
        format!("\n{table}")
    }
}

/// Explains why a ban has changed nothing.
pub(super) fn unchanged(longer: &ActiveBan) -> String {
    let (id, minutes) = (&longer.id, longer.remaining_s.div_ceil(60));
    format!(
        "nothing has changed: a ban of {minutes} more minutes exists; to shorten it, first run \
         `synced players unban {id}`"
    )
}
