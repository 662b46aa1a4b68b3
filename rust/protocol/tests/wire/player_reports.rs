//! A player's report of another player.

use synced_protocol::{
    id::PlayerId,
    message::{ClientMessage, ServerMessage},
    player_report::{PlayerReport, ReportOutcome, ReportReason},
};

use crate::golden::assert_frame;

#[test]
fn a_report_and_its_outcome_match_golden_bytes() {
    let (number, outcome) = (5, ReportOutcome::Unavailable);
    let report = PlayerReport {
        number,
        player: PlayerId(7),
        reason: ReportReason::new("go"),
    };
    assert_frame(&ClientMessage::Report(Box::new(report)), "0d 05 07 02 676f");
    assert_frame(&ServerMessage::Reported { number, outcome }, "0d 05 04");
}
