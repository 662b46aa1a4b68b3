//! Tells the operator what a recovery keeps and loses.

use synced_events::{RoomName, json};
use synced_protocol::time::Micros;
use synced_server_core::recovery::{PartialTransaction, RoomReport};
use synced_world::SHARED_COMMITS_MAX;

use super::table::Table;
use crate::{
    cli::RecoveryFlags,
    exit::{Exit, Failure},
    output,
};

/// Prints the report, and returns whether the recovery should be carried out.
///
/// # Errors
/// Fails if a transaction would stay partial, unless the operator has accepted that.
pub(super) fn present(
    rooms: &[RoomReport],
    partial: &[PartialTransaction],
    flags: &RecoveryFlags,
) -> Result<bool, Failure> {
    output::print(&format!(
        "{}\n{}{}",
        table(rooms),
        summary(rooms),
        partial_lines(partial)
    ))?;
    if flags.dry_run {
        output::print("This was a dry run: nothing was changed.\n")?;
    } else if !partial.is_empty() && !flags.accept_loss {
        return Err(Failure::new(
            Exit::Declined,
            "nothing was changed, because transactions between rooms would stay partial; bring \
             back a newer copy, restore a backup of the service, or pass --accept-loss and \
             correct the values",
        ));
    }
    Ok(!flags.dry_run)
}

fn table(rooms: &[RoomReport]) -> Table {
    let mut table = Table::with_left(&[3, 5, 6]);
    table.row([
        "room",
        "server",
        "index",
        "kept until",
        "nodes",
        "state",
        "lost",
    ]);
    for room in rooms {
        let mut lost = match room {
            RoomReport { source: None, .. } => "everything: no intact copy is left".to_owned(),
            RoomReport {
                is_complete: true, ..
            } => "nothing".to_owned(),
            RoomReport { undone: 0, .. } => "later changes, if any".to_owned(),
            _ => format!("later changes, of which {} were undone", room.undone),
        };
        if !room.aborted.is_empty() {
            lost = format!(
                "{lost}; {} open transactions were aborted",
                room.aborted.len()
            );
        }
        let state = match room {
            _ if room.digest == room.digest_before => "equal",
            RoomReport { undone: 0, .. } => "completed",
            _ => "earlier",
        };
        table.row([
            room.name.to_string(),
            room.source
                .map_or_else(|| "-".to_owned(), |server| server.0.to_string()),
            room.kept.0.to_string(),
            time(room.kept_until),
            room.nodes.to_string(),
            state.to_owned(),
            lost,
        ]);
    }
    table
}

fn summary(rooms: &[RoomReport]) -> String {
    let uncertain = rooms.iter().filter(|room| !room.is_complete).count();
    let losses = if uncertain == 0 {
        "No confirmed change is lost in these rooms.".to_owned()
    } else {
        format!(
            "{uncertain} of {} rooms lose whatever was confirmed after their index and time.",
            rooms.len()
        )
    };
    format!(
        "Each state was compared with the end of its old log: it is equal, has completed open \
         transactions between rooms, or is earlier to keep them whole.\n{losses}\n"
    )
}

fn partial_lines(partial: &[PartialTransaction]) -> String {
    let line = |transaction: &PartialTransaction| {
        let [kept, lost] =
            [&transaction.kept_in, &transaction.lost_in].map(|rooms| names(rooms.iter().copied()));
        format!(
            "partial: the transaction of {} is kept in {kept}, but lost in {}\n",
            time(transaction.id.started.physical()),
            if lost.is_empty() {
                "an unlisted room"
            } else {
                &lost
            }
        )
    };
    let more = (partial.len() >= SHARED_COMMITS_MAX).then(|| {
        format!(
            "Earlier ones may be partial too: two rooms remember their last {SHARED_COMMITS_MAX}.\n"
        )
    });
    partial.iter().map(line).chain(more).collect()
}

/// Formats a session time. A room that has never changed has none.
pub(super) fn time(time: Micros) -> String {
    match time {
        Micros::ZERO => "-".to_owned(),
        time => json::time(time),
    }
}

pub(super) fn names(rooms: impl Iterator<Item = RoomName>) -> String {
    rooms
        .map(|room| room.to_string())
        .collect::<Vec<_>>()
        .join(", ")
}
