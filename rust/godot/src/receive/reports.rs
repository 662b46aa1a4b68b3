//! Answers the scripts that are awaiting the outcome of a report.

use godot::prelude::*;
use synced_protocol::player_report::ReportOutcome;

use crate::{
    engine::error_log,
    state::{RoomAnswer, SessionHandle},
};

pub(crate) fn run(session: &SessionHandle) {
    while let Some((answer, outcome)) = session.with(|state| state.room_requests.take_report()) {
        give(answer, outcome);
    }
}

/// Gives a report's outcome to the script, or prints a failure that no script awaits.
pub(crate) fn give(answer: RoomAnswer, outcome: ReportOutcome) {
    let code = code(outcome);
    if outcome != ReportOutcome::Stored && !answer.is_awaited() {
        let text = format!("the report was not stored ({code}). Await it, and tell the player");
        error_log::warning("SyncedSession.moderation.report_player", &text);
    }
    answer.give(code);
}

/// Returns the result of `report_player()`.
fn code(outcome: ReportOutcome) -> Variant {
    match outcome {
        ReportOutcome::Stored => "stored",
        ReportOutcome::NoOperator => "no_operator",
        ReportOutcome::TooMany => "too_many",
        ReportOutcome::UnknownPlayer => "unknown_player",
        ReportOutcome::Unavailable => "unavailable",
    }
    .to_variant()
}
