//! Receives the entries of a running room from any server.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream::BoxStream};
use http::{Request, StatusCode};
use synced_api::{Client, ClientError, ErrorBody, room_path};
use synced_events::recording::{Content, Decoder, Description, Entry};
use synced_protocol::room::RoomCode;
use tokio::time::{self, Instant};

use crate::commands::admin_client::AdminClient;

/// How long a server may take to send the snapshot's next bytes, and a cluster to find a leader.
pub(super) const START_TIME_MAX: Duration = Duration::from_secs(10);
/// A server sends several entries per second, so a longer silence means that it has failed.
const SILENCE_MAX: Duration = Duration::from_secs(2);
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// A response of the API's route for recordings.
pub(super) struct RoomStream {
    chunks: BoxStream<'static, Result<Bytes, String>>,
    decoder: Decoder,
}

/// The first two entries of a stream.
pub(super) struct Opening {
    pub(super) description: Description,
    pub(super) snapshot: Entry,
}

/// What a server is asked to stream.
#[derive(Debug, Clone, Copy)]
pub(super) struct Wanted {
    /// `None` means the default room.
    pub(super) room: Option<RoomCode>,
    pub(super) has_live: bool,
}

impl RoomStream {
    /// Asks each server in turn, and repeats that for the time `patience`.
    pub(super) async fn open(
        admin: &AdminClient,
        Wanted { room, has_live }: Wanted,
        patience: Duration,
    ) -> Result<(Self, Opening), ClientError> {
        let path = room_path(&room.into(), &format!("recording?live={has_live}"));
        let deadline = Instant::now() + patience;
        let mut problem = no_answer("any server", "none is known");
        loop {
            for address in admin.addresses() {
                match Self::open_at(admin.client(), &address, &path).await {
                    Err(error) if is_temporary(&error) => problem = error,
                    result => return result,
                }
            }
            if Instant::now() >= deadline {
                return Err(problem);
            }
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns the next entry, or why the stream is broken.
    pub(super) async fn next(&mut self) -> Result<Entry, String> {
        self.next_within(SILENCE_MAX).await
    }

    async fn open_at(
        client: &Client,
        address: &str,
        path: &str,
    ) -> Result<(Self, Opening), ClientError> {
        let request = Request::get(path).body(Bytes::new());
        let request = request.map_err(|error| no_answer(address, error))?;
        let response = time::timeout(START_TIME_MAX, client.stream(address, request)).await;
        let response = response.map_err(|error| no_answer(address, error))??;
        let status = response.status();
        let chunks = response.into_body().into_data_stream();
        let mut stream = Self {
            chunks: chunks
                .map(|chunk| chunk.map_err(|error| error.to_string()))
                .boxed(),
            decoder: Decoder::default(),
        };
        if !status.is_success() {
            let message = stream.error().await.unwrap_or_else(|| status.to_string());
            return Err(ClientError::Status { status, message });
        }
        let opening = stream.opening().await;
        Ok((stream, opening.map_err(|why| no_answer(address, why))?))
    }

    async fn opening(&mut self) -> Result<Opening, String> {
        let start = self.next_within(START_TIME_MAX).await?;
        let snapshot = self.next_within(START_TIME_MAX).await?;
        match (start.content, &snapshot.content) {
            (Content::Start(description), Content::Snapshot(_)) => Ok(Opening {
                description,
                snapshot,
            }),
            _ => Err("the stream does not start with a snapshot".to_owned()),
        }
    }

    /// Returns the message in the body of an error.
    async fn error(&mut self) -> Option<String> {
        let mut body = Vec::new();
        while let Ok(chunk) = self.chunk(SILENCE_MAX).await {
            body.extend(chunk);
        }
        let body: ErrorBody = serde_json::from_slice(&body).ok()?;
        Some(body.error)
    }

    async fn next_within(&mut self, silence_max: Duration) -> Result<Entry, String> {
        loop {
            if let Some(entry) = self.decoder.poll().map_err(|error| error.to_string())? {
                return Ok(entry);
            }
            let chunk = self.chunk(silence_max).await?;
            self.decoder.push(&chunk);
        }
    }

    async fn chunk(&mut self, silence_max: Duration) -> Result<Bytes, String> {
        match time::timeout(silence_max, self.chunks.next()).await {
            Ok(Some(chunk)) => chunk,
            Ok(None) => Err("the server has ended the stream".to_owned()),
            Err(_) => Err("the server is silent".to_owned()),
        }
    }
}

fn is_temporary(error: &ClientError) -> bool {
    match error {
        ClientError::Status { status, .. } => *status == StatusCode::SERVICE_UNAVAILABLE,
        ClientError::NoAnswer { .. } => true,
    }
}

fn no_answer(address: &str, why: impl ToString) -> ClientError {
    let (address, why) = (address.to_owned(), why.to_string());
    ClientError::NoAnswer { address, why }
}
