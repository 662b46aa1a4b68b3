//! `synced players reports`: lists the players' reports, and acts on them.

use synced_protocol::hexadecimal;
use synced_server_core::requests::{
    BanReported, BanTerms, DismissReport, GetReport, GetReportVoice, ListReports, Report,
    ReportParty,
};

use super::bans::unchanged;
use super::target::Target;
use crate::{
    cli::{ReportId, Reports, ReportsCommand, TargetDirectory},
    exit::Failure,
    files, output,
};

/// Runs a command for reports.
///
/// # Errors
/// Fails if there is no such report, or if a change cannot be committed.
pub(super) fn run(options: Reports, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let target = Target::find(target_dir)?;
    let client = target.client();
    let text = match options.command {
        None => match client.ask(&ListReports {})?.reports.as_slice() {
            [] => "there are no reports".to_owned(),
            reports => Vec::from_iter(reports.iter().map(describe)).join("\n\n"),
        },
        Some(ReportsCommand::Show(ReportId { report })) => {
            let json = serde_json::to_string(&client.ask(&GetReport { report })?);
            // JSON escapes only the control characters below U+0020, and terminals obey others too.
            json.map_err(Failure::internal)?
                .replace(char::is_control, "\u{fffd}")
        }
        Some(ReportsCommand::Voice { id, file }) => {
            let voice = client.ask(&GetReportVoice { report: id.report })?;
            let bytes = hexadecimal::decode(&voice.ogg)
                .ok_or_else(|| Failure::internal("the server has sent no hexadecimal file"))?;
            files::replace_private(&file, &bytes)?;
            format!("saved {}", file.display())
        }
        Some(ReportsCommand::Ban {
            id,
            duration,
            reason,
        }) => {
            let terms = BanTerms {
                ban_s: u32::try_from(duration.0.as_secs()).unwrap_or(u32::MAX),
                reason,
            };
            let outcome = client.ask(&BanReported {
                report: id.report,
                terms,
            })?;
            let end = duration.end();
            if outcome.banned {
                format!(
                    "the reported player is banned until {end}; the report is kept until you \
                     dismiss it"
                )
            } else {
                unchanged(&outcome.ban)
            }
        }
        Some(ReportsCommand::Dismiss(ReportId { report })) => {
            client.ask(&DismissReport { report })?;
            "the report is deleted".to_owned()
        }
    };
    output::print(&format!("{text}\n"))
}

/// Quotes and escapes what players have written, which could contain terminal control sequences.
fn describe(report: &Report) -> String {
    let party = |party: &ReportParty| {
        format!(
            "{} {:?}",
            party.identity.as_deref().unwrap_or("no identity"),
            party.name
        )
    };
    let Report {
        id,
        time,
        game,
        room,
        reason,
        ..
    } = report;
    let reporter = report.reporter.as_ref().map_or("deleted".to_owned(), party);
    let (reported, ban) = (
        party(&report.reported),
        if report.banned { ", banned" } else { "" },
    );
    let evidence = match (report.has_movement, report.has_voice) {
        (true, true) => "movement and voice",
        (true, false) => "movement",
        (false, true) => "voice",
        (false, false) => "none",
    };
    format!(
        "report {id} at {time} in room {room} of {game:?}\n  reported  {reported}{ban}\n  \
         reporter  {reporter}\n  reason    {reason:?}\n  evidence  {evidence}"
    )
}
