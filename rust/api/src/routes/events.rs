//! Serves a room's state, and its changes as a stream.

use std::{convert::Infallible, time::Duration};

use axum::{
    Extension,
    body::Body,
    extract::{Path, State},
    response::IntoResponse,
};
use futures_util::{StreamExt, stream};
use http::header;
use serde_json::{Map, Value};
use synced_events::{Cursor, EventWriter, Follower, SnapshotReason, Touched, json};
use synced_protocol::update::ViewChange;
use tokio::{task, time};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    caller::Access,
    error::ApiError,
    feed::subscription::{Lanes, Step, Subscription},
    state::ApiState,
};

/// How long a stream may be silent. The dashboard marks its values as old after three times this.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(400);

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default()
        .routes(routes!(get_state))
        .routes(routes!(stream_events))
}

/// The confirmed state of a room.
#[derive(ToSchema)]
#[expect(
    dead_code,
    reason = "this only describes what `synced_events::json` writes"
)]
struct RoomState {
    log_index: u64,
    /// 16 hexadecimal digits, which are the same on all servers for the same state.
    digest: String,
    /// The player with the host role, or 0.
    host: u32,
    players: Vec<StatePlayer>,
    nodes: Vec<StateNode>,
}

#[derive(ToSchema)]
#[expect(
    dead_code,
    reason = "this only describes what `synced_events::json` writes"
)]
struct StatePlayer {
    id: u32,
    name: String,
    identity: Option<String>,
    team: u8,
    roles: Vec<String>,
    muted: bool,
    /// `present`, `away` or `absent`.
    presence: String,
}

#[derive(ToSchema)]
#[expect(
    dead_code,
    reason = "this only describes what `synced_events::json` writes"
)]
struct StateNode {
    /// 16 hexadecimal digits.
    id: String,
    /// The nearest synced node above this one.
    parent: Option<String>,
    path: String,
    name: String,
    /// Whether the node belongs to a spawned scene.
    spawned: bool,
    /// The owning player, or 0.
    owner: u32,
    /// The confirmed values. Players choose them, so escape them for display.
    #[schema(value_type = Object)]
    properties: Map<String, Value>,
}

/// Returns a room's state.
///
/// The state includes every change that was confirmed before the request, and all hidden nodes.
#[utoipa::path(
    get,
    path = "/v1/rooms/{room}/state",
    tag = "worlds",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses((status = 200, description = "The state", body = RoomState)),
)]
async fn get_state(
    State(state): State<ApiState>,
    Extension(access): Extension<Access>,
    Path(room): Path<String>,
) -> Result<impl IntoResponse, ApiError> {
    let subscription = Subscription::open(state.feed(), &room, access, Lanes::Confirmed).await?;
    let text = task::spawn_blocking(move || {
        serde_json::to_string(&json::room(subscription.follower().world()))
    });
    let text = text
        .await
        .map_err(ApiError::internal)?
        .map_err(ApiError::internal)?;
    Ok(([(header::CONTENT_TYPE, "application/json")], text))
}

/// Streams a room's changes.
///
/// Each Server-Sent Event is a CloudEvent. The first is a snapshot, and so is the next one after
/// the reader has fallen behind. The stream ends if the room closes or leaves the answering server.
#[utoipa::path(
    get,
    path = "/v1/rooms/{room}/events",
    tag = "worlds",
    params(("room" = String, Path, description = "The room's code, or `default`")),
    responses(
        (
            status = 200,
            description = "The events",
            content_type = "text/event-stream",
            body = String,
        )
    ),
)]
async fn stream_events(
    State(state): State<ApiState>,
    Extension(access): Extension<Access>,
    Path(room): Path<String>,
) -> Result<impl IntoResponse, ApiError> {
    let subscription = Subscription::open(state.feed(), &room, access, Lanes::Confirmed).await?;
    let writer = EventWriter::new(subscription.room(), &Default::default());
    let first = Some(Step::Replaced(SnapshotReason::Start));
    let messages = stream::unfold(Some((subscription, writer, first)), async |open| {
        let (mut subscription, mut writer, first) = open?;
        let step = match first {
            None => time::timeout(KEEP_ALIVE_INTERVAL, subscription.next())
                .await
                .ok()
                .transpose()
                .ok()?,
            first => first,
        };
        // The JSON of a large room takes long enough to delay the probes and the commands.
        let is_large = match &step {
            Some(Step::Update(update)) => !update.changes.iter().all(is_small),
            step => matches!(step, Some(Step::Replaced(_))),
        };
        let write = move || {
            let is_last = matches!(step, Some(Step::Closed));
            let message =
                match step.and_then(|step| event(step, subscription.follower(), &mut writer)) {
                    Some(event) => format!("data: {event}\n\n"),
                    None => ":\n\n".to_owned(),
                };
            (message, (!is_last).then_some((subscription, writer, None)))
        };
        if is_large {
            task::spawn_blocking(write).await.ok()
        } else {
            Some(write())
        }
    });
    let body = Body::from_stream(messages.map(Ok::<_, Infallible>));
    Ok(([(header::CONTENT_TYPE, "text/event-stream")], body))
}

/// Whether a change concerns only one node, which excludes the removal of a subtree.
const fn is_small(change: &ViewChange) -> bool {
    matches!(change, ViewChange::Set { .. } | ViewChange::Call { .. })
}

fn event(step: Step, follower: &Follower, writer: &mut EventWriter) -> Option<String> {
    match step {
        Step::Update(update) => writer.commit(follower, &update, &mut Touched::default()),
        Step::Replaced(reason) => Some(writer.snapshot(follower, reason)),
        Step::Closed => Some(writer.closed(Cursor {
            is_closed: true,
            ..Cursor::of(follower)
        })),
        Step::Live(..) => None,
    }
}
