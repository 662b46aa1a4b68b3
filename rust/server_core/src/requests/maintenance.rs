//! Requests that announce maintenance to the players, and finalize an upgrade.

use serde::{Deserialize, Serialize};

/// Tells all present and later players about maintenance. It replaces an earlier announcement.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Announcement {
    /// The start, in seconds since the Unix epoch.
    pub starts_at_s: u32,
    /// The expected duration in seconds, after which the announcement expires.
    pub duration_s: u32,
    /// The text for the players, of at most 95 bytes.
    #[serde(default)]
    pub message: String,
}

/// Withdraws the announcement, if there is one.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct CancelMaintenance {}

/// Returns the announcement.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GetMaintenance {}

/// What players are told about maintenance.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MaintenanceStatus {
    /// Null if there is none, or if it has expired.
    pub announcement: Option<Announcement>,
}

/// Changes all servers to their newest format. Older releases cannot run the service afterwards.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Finalize {}
