//! Carries the commits of rooms from the server's thread to the streams of the API.

mod publisher;
pub(crate) mod subscription;

use serde_json::Value;
use synced_events::{FeedItem, Follower, RoomName};
use synced_transport::Waker;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

pub use self::publisher::FeedPublisher;

/// The API's end of the feed.
#[derive(Debug, Clone)]
pub struct Feed {
    requests: mpsc::UnboundedSender<Request>,
    waker: Waker,
}

/// A request to follow a room. The error is the response to an admin request.
#[derive(Debug)]
struct Request {
    room: RoomName,
    wants_live: bool,
    reply: oneshot::Sender<Result<(Follower, Items), Value>>,
}

/// The items of a subscription. Each holds its share of the subscription's memory.
type Items = mpsc::UnboundedReceiver<(FeedItem, OwnedSemaphorePermit)>;

impl Feed {
    /// Returns both ends. `waker` must wake the thread that uses the publisher.
    #[must_use]
    pub fn new(waker: Waker) -> (Self, FeedPublisher) {
        let (requests, received) = mpsc::unbounded_channel();
        (Self { requests, waker }, FeedPublisher::new(received))
    }
}
