//! Lists the players' reports, returns their evidence, and acts on them.

use axum::{
    Json,
    extract::{Path, State},
};
use serde::{Deserialize, Serialize};
use synced_protocol::hexadecimal;
use synced_server_core::requests::{
    AddBan, BanReported, BanTerms, Banned, DismissReport, Empty, GetReport, GetReportVoice,
    ListReports, ReportDetails, Reports,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    body::JsonBody,
    cluster,
    endpoint::{Call, Endpoint},
    error::ApiError,
    ogg_opus,
    state::ApiState,
};

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(list_reports))
        .routes(routes!(get_report, dismiss_report))
        .routes(routes!(get_report_voice))
        .routes(routes!(ban_reported_player))
}

/// The reported player's voice.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ReportVoice {
    /// An Ogg Opus file in hexadecimal. It begins at the report's `start`.
    pub ogg: String,
}

/// Lists the reports that players have made of other players.
#[utoipa::path(get, path = "/v1/reports", tag = "reports", responses(
    (status = 200, description = "The reports, the newest first", body = Reports),
))]
async fn list_reports(State(state): State<ApiState>) -> Result<Json<Reports>, ApiError> {
    state.ask_here(ListReports {}).await.map(Json)
}

impl Endpoint for ListReports {
    type Answer = Reports;

    fn call(&self) -> Call {
        Call::get("/v1/reports")
    }
}

/// Returns a report with the reported player's movement.
#[utoipa::path(get, path = "/v1/reports/{report}", tag = "reports",
    params(("report" = String, Path, description = "The report's id")),
    responses((status = 200, description = "The report and its movement", body = ReportDetails)),
)]
async fn get_report(
    State(state): State<ApiState>,
    Path(report): Path<String>,
) -> Result<Json<ReportDetails>, ApiError> {
    cluster::ask_leader(&state, GetReport { report })
        .await
        .map(Json)
}

impl Endpoint for GetReport {
    type Answer = ReportDetails;

    fn call(&self) -> Call {
        Call::get(format!("/v1/reports/{}", self.report))
    }
}

/// Returns the reported player's voice. This is a `POST`, which the read-only token may not send.
#[utoipa::path(post, path = "/v1/reports/{report}/voice", tag = "reports",
    params(("report" = String, Path, description = "The report's id")),
    responses((status = 200, description = "The recording", body = ReportVoice)),
)]
async fn get_report_voice(
    State(state): State<ApiState>,
    Path(report): Path<String>,
) -> Result<Json<ReportVoice>, ApiError> {
    let packets = cluster::ask_leader(&state, GetReportVoice { report }).await?;
    let packets = packets
        .iter()
        .map(|packet| hexadecimal::decode(packet).unwrap_or_default());
    let file = ogg_opus::file(&Vec::from_iter(packets)).map_err(ApiError::internal)?;
    let ogg = hexadecimal::encode(&file);
    Ok(Json(ReportVoice { ogg }))
}

impl Endpoint for GetReportVoice {
    type Answer = ReportVoice;

    fn call(&self) -> Call {
        Call::post(format!("/v1/reports/{}/voice", self.report), &Empty {})
    }
}

/// Bans the reported player, who need not be connected. The report is kept.
#[utoipa::path(post, path = "/v1/reports/{report}/ban", tag = "reports", request_body = BanTerms,
    params(("report" = String, Path, description = "The report's id")),
    responses((status = 200, description = "The player is banned", body = Banned)),
)]
async fn ban_reported_player(
    State(state): State<ApiState>,
    Path(report): Path<String>,
    JsonBody(terms): JsonBody<BanTerms>,
) -> Result<Json<Banned>, ApiError> {
    let ban = cluster::ask_leader(&state, BanReported { report, terms }).await?;
    cluster::ask_leader(&state, AddBan { ban }).await.map(Json)
}

impl Endpoint for BanReported {
    type Answer = Banned;

    fn call(&self) -> Call {
        Call::post(format!("/v1/reports/{}/ban", self.report), &self.terms)
    }
}

/// Deletes a report and its evidence. A ban stays in force.
#[utoipa::path(delete, path = "/v1/reports/{report}", tag = "reports",
    params(("report" = String, Path, description = "The report's id")),
    responses((status = 200, description = "The report is deleted", body = Empty)),
)]
async fn dismiss_report(
    State(state): State<ApiState>,
    Path(report): Path<String>,
) -> Result<Json<Empty>, ApiError> {
    // A dismissal alone would also succeed for a mistyped id.
    let report = cluster::ask_leader(&state, GetReport { report })
        .await?
        .report
        .id;
    cluster::ask_leader(&state, DismissReport { report })
        .await
        .map(Json)
}

impl Endpoint for DismissReport {
    type Answer = Empty;

    fn call(&self) -> Call {
        Call::delete(format!("/v1/reports/{}", self.report))
    }
}
