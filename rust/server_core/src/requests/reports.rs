//! Requests that read and dismiss the players' reports of other players.

use serde::{Deserialize, Serialize};

use super::stored_data::IdentityText;

/// Lists the reports, the newest first.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListReports {}

/// The reports that the operator has not dismissed.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Reports {
    /// At most 1,000 reports, the newest first.
    pub reports: Vec<Report>,
}

/// A player's report of another player.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Report {
    /// Twelve hexadecimal digits.
    pub id: String,
    /// When the server received the report, in RFC 3339.
    pub time: String,
    /// The name of the room's game.
    pub game: String,
    /// The room's code, or `default`. The room may be closed by now.
    pub room: String,
    /// Null once the data of the reporter's identity is deleted.
    pub reporter: Option<ReportParty>,
    /// The player whom the report accuses.
    pub reported: ReportParty,
    /// The reporter's text. Escape it for display.
    pub reason: String,
    /// Whether a ban applies to the reported player now.
    pub banned: bool,
    /// False if the player did not move, or if newer reports have needed the space.
    pub has_movement: bool,
    /// Whether the report has a recording of the reported player's voice.
    pub has_voice: bool,
}

/// One of the two players of a report.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportParty {
    /// The name that the player has chosen. Escape it for display.
    pub name: String,
    /// 32 hexadecimal digits, or null for a player without an identity.
    pub identity: Option<String>,
}

/// Returns a report with its movement.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetReport {
    /// The id of a [`Report`].
    pub report: String,
}

/// A report with the last 30 seconds of the reported player's movement.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportDetails {
    /// The entry of the list of reports.
    pub report: Report,
    /// The start of the 30 seconds, in RFC 3339. They end with the player's last activity.
    pub start: String,
    /// The player's trackers, and then other nodes that the player has owned and moved.
    pub movement: Vec<ReportTrack>,
}

/// The movement of one node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportTrack {
    /// The node's name, such as `Head`. Escape it for display.
    pub name: String,
    /// Up to ten poses per second, the oldest first.
    pub samples: Vec<ReportSample>,
}

/// A pose relative to the world root.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportSample {
    /// The milliseconds since `start`.
    pub time_ms: u16,
    /// x, y and z in meters.
    pub position: [f32; 3],
    /// A unit quaternion: x, y, z, w.
    pub rotation: [f32; 4],
}

/// Returns a report's speech as one hexadecimal Opus packet per 20 ms, which is empty for silence.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetReportVoice {
    /// The id of a [`Report`].
    pub report: String,
}

/// Returns the ban of a reported player, for [`AddBan`](super::AddBan).
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BanReported {
    /// The id of a [`Report`].
    pub report: String,
    /// The duration and the text of the ban.
    pub terms: BanTerms,
}

/// A ban of the player's account or, without one, of the player's network.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct BanTerms {
    /// How long the player is banned from all rooms, in seconds.
    pub ban_s: u32,
    /// The text that the player is shown, of at most 1,000 characters.
    #[serde(default)]
    pub reason: String,
}

/// Deletes a report, and succeeds when it is repeated after the commit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DismissReport {
    /// The id of a [`Report`].
    pub report: String,
}

/// Removes a player's name and identity from the reports that the player has made. Returns the ids
/// of the reports about that player, which are kept.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForgetReporter {
    /// The identity whose data is being deleted.
    pub identity: IdentityText,
}
