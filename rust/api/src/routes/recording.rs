//! Streams a room as a recording.

use std::time::Duration;

use axum::{
    Extension,
    body::Body,
    extract::{Path, Query, State},
    response::IntoResponse,
};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::header;
use serde::Deserialize;
use synced_events::{
    LiveData,
    recording::{Content, Description, Entry, Writer},
};
use synced_protocol::{error::DecodeError, message::Game, time::Micros, versions::Format};
use synced_server_core::requests::GetRoom;
use tokio::time::{self, Instant};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    caller::Access,
    error::ApiError,
    feed::subscription::{Lanes, Step, Subscription},
    state::ApiState,
};

/// How often a quiet room's recording notes the time. A recording's length is this accurate.
const TICK_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default().routes(routes!(stream_recording))
}

#[derive(Deserialize, IntoParams)]
struct RecordingQuery {
    /// Whether to include live values and hands.
    #[serde(default)]
    live: bool,
}

/// Records a room.
///
/// The body is a file for `synced rooms state` and `SyncedSession.replay.play()`. It is complete if
/// the room closes, and is cut off if the room leaves the answering server. A reader that falls
/// behind gets a new snapshot.
#[utoipa::path(
    get,
    path = "/v1/rooms/{room}/recording",
    tag = "worlds",
    params(("room" = String, Path, description = "The room's code, or `default`"), RecordingQuery),
    responses(
        (status = OK, description = "The recording", content_type = "application/octet-stream")
    ),
)]
async fn stream_recording(
    State(state): State<ApiState>,
    Extension(access): Extension<Access>,
    Path(room): Path<String>,
    Query(RecordingQuery { live }): Query<RecordingQuery>,
) -> Result<impl IntoResponse, ApiError> {
    let request = GetRoom {
        room: room.clone().into(),
    };
    let listed = state.ask_here(request).await?;
    let lanes = if live {
        Lanes::ConfirmedAndLive
    } else {
        Lanes::Confirmed
    };
    let subscription = Subscription::open(state.feed(), &room, access, lanes).await?;
    let description = Description {
        game: Game {
            name: listed.game,
            version: listed.game_version,
        },
        room: subscription.room().0,
        has_live: live,
    };
    let mut recorder = Recorder {
        clock: (subscription.follower().time().physical(), Instant::now()),
        subscription,
        writer: Writer::default(),
    };
    let first = [Content::Start(description), recorder.snapshot()];
    let first = first.map(|content| recorder.write(recorder.clock.0, content));
    let rest = stream::unfold(Some(recorder), async |recorder| {
        let mut recorder = recorder?;
        let (time, content) = recorder.next().await.ok()?;
        let is_last = matches!(content, Content::End);
        Some((
            recorder.write(time, content),
            (!is_last).then_some(recorder),
        ))
    });
    let body = Body::from_stream(stream::iter(first).chain(rest));
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body))
}

struct Recorder {
    subscription: Subscription,
    writer: Writer,
    /// The session time of the room's last step, and when this thread saw it. The estimate that
    /// follows from them is never ahead, so it does not delay the entries behind it.
    clock: (Micros, Instant),
}

impl Recorder {
    async fn next(&mut self) -> Result<(Micros, Content), ApiError> {
        let step = time::timeout(TICK_INTERVAL, self.subscription.next()).await;
        let now = self.clock.0 + Micros(self.clock.1.elapsed().as_micros() as u64);
        let Ok(step) = step else {
            return Ok((now, Content::Tick));
        };
        let follower = self.subscription.follower();
        let (time, content) = match step? {
            Step::Update(update) => {
                let digest = follower.world().digest();
                (
                    update.hlc.physical(),
                    Content::Update {
                        update,
                        digest,
                        format: Format::NEWEST,
                    },
                )
            }
            Step::Live(time, LiveData::Value(value)) => (time, Content::Value(*value)),
            Step::Live(time, LiveData::Hands(datagram)) => (time, Content::Hands(datagram)),
            Step::Replaced(_) => (follower.time().physical(), self.snapshot()),
            Step::Closed => (now, Content::End),
        };
        self.clock = (time, Instant::now());
        Ok((time, content))
    }

    fn snapshot(&self) -> Content {
        Content::Snapshot(Box::new(self.subscription.follower().world().clone()))
    }

    fn write(&mut self, time: Micros, content: Content) -> Result<Bytes, DecodeError> {
        self.writer.write(Entry { time, content })?;
        Ok(self.writer.take_bytes())
    }
}
