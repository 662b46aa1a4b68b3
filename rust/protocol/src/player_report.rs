//! A player's report of another player to the operator. The server adds the evidence.

use serde::{Deserialize, Serialize};

use crate::{id::PlayerId, short_text::ShortText, time::Micros};

/// How long a client waits for the outcome of a report, and a server tries to store it.
pub const REPORT_TIMEOUT: Micros = Micros::from_secs(15);

/// What the reporter has written or chosen.
pub type ReportReason = ShortText<255>;

/// A request to report a player of the same room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerReport {
    /// Counts the reports of one client. A repeated number stores no second report.
    pub number: u32,
    /// The reported player, who may have left recently.
    pub player: PlayerId,
    /// The text that the operator is shown.
    pub reason: ReportReason,
}

/// What has become of a [`PlayerReport`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReportOutcome {
    /// A majority of the servers has the report and its evidence.
    Stored,
    /// A player's game runs the server.
    NoOperator,
    /// The reporter's address has used up its reports.
    TooMany,
    /// The id is not that of another present or recent player, or the reporter is neither.
    UnknownPlayer,
    /// The report was not confirmed in time. It may still have been stored.
    Unavailable,
}
