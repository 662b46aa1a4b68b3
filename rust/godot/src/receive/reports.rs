//! Answers the scripts that are awaiting the outcome of a report.

use godot::prelude::*;
use synced_protocol::player_report::ReportOutcome;

use crate::state::SessionHandle;

pub(crate) fn run(session: &SessionHandle) {
    while let Some((answer, outcome)) = session.with(|state| state.room_requests.take_report()) {
        answer.give(code(outcome));
    }
}

/// Returns the result of `report_player()`.
pub(crate) fn code(outcome: ReportOutcome) -> Variant {
    match outcome {
        ReportOutcome::Stored => "stored",
        ReportOutcome::NoOperator => "no_operator",
        ReportOutcome::TooMany => "too_many",
        ReportOutcome::UnknownPlayer => "unknown_player",
        ReportOutcome::Unavailable => "unavailable",
    }
    .to_variant()
}
