//! A player's report of another player.

use synced_protocol::{
    id::PlayerId,
    message::{ClientMessage, LateReport, ResumeToken, ServerMessage},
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
    let late = LateReport {
        room: None,
        token: ResumeToken([9; 24]),
        report: report.clone(),
    };
    let bytes = format!("0b 00 {} 05 07 02 676f", "09".repeat(24));
    assert_frame(&ClientMessage::LateReport(Box::new(late)), &bytes);
    assert_frame(&ClientMessage::Report(Box::new(report)), "0d 05 07 02 676f");
    assert_frame(&ServerMessage::Reported { number, outcome }, "0d 05 04");
}
