//! Follows one room on the API's thread.

use std::time::Duration;

use synced_events::{FeedItem, Follower, LiveData, RoomName, SnapshotReason};
use synced_protocol::{time::Micros, update::Update};
use synced_transport::Waker;
use tokio::{
    sync::{mpsc, oneshot},
    time::{self, Instant},
};

use super::publisher::{FeedPublisher, Interest, Items, Request};
use crate::{caller::Access, error::ApiError, limits};

/// The delay before a room that is starting is asked for again.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The API's end of the feed.
#[derive(Debug, Clone)]
pub struct Feed {
    requests: mpsc::UnboundedSender<Request>,
    waker: Waker,
}

impl Feed {
    /// Returns both ends. `waker` must wake the thread that uses the publisher.
    #[must_use]
    pub fn new(waker: Waker) -> (Self, FeedPublisher) {
        let (requests, received) = mpsc::unbounded_channel();
        (Self { requests, waker }, FeedPublisher::new(received))
    }
}

/// A copy of a room's world that follows the room's commits.
#[derive(Debug)]
pub(crate) struct Subscription {
    feed: Feed,
    interest: Interest,
    follower: Follower,
    items: Items,
}

/// What has happened to the [follower](Subscription::follower).
#[derive(Debug)]
pub(crate) enum Step {
    /// It has applied a commit with these results.
    Update(Update),
    /// It has another world, because the room's was replaced or the reader has fallen behind.
    Replaced(SnapshotReason),
    /// Nothing, but live data that was asked for has arrived at this session time.
    Live(Micros, LiveData),
    /// The room no longer exists.
    Closed,
}

/// The data of a room that a subscription's steps include.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lanes {
    Confirmed,
    ConfirmedAndLive,
}

impl Subscription {
    /// Starts with the present state of the room with this code, or of `default`.
    ///
    /// # Errors
    /// Fails if there is no such room. Unless this server leads it, the error names another server.
    pub(crate) async fn open(
        feed: &Feed,
        room: &str,
        access: Access,
        lanes: Lanes,
    ) -> Result<Self, ApiError> {
        let room = room.parse().map_err(|error| {
            ApiError::not_found(format_args!("{room:?} is not a room code: {error}"))
        })?;
        let interest = Interest {
            room,
            wants_live: lanes == Lanes::ConfirmedAndLive,
            access,
        };
        let (follower, items) = subscribe(feed, interest).await?;
        Ok(Self {
            feed: feed.clone(),
            interest,
            follower,
            items,
        })
    }

    pub(crate) const fn room(&self) -> RoomName {
        self.interest.room
    }

    pub(crate) const fn follower(&self) -> &Follower {
        &self.follower
    }

    /// Waits for the next change. Canceling the wait loses nothing.
    ///
    /// # Errors
    /// Fails if the room has left this server, or if the server stops.
    pub(crate) async fn next(&mut self) -> Result<Step, ApiError> {
        loop {
            let step = match self.items.recv().await.map(|(item, _permit)| item) {
                Some(FeedItem::Entry(index, entry)) => {
                    self.follower.apply(index, &entry).map(Step::Update)
                }
                Some(FeedItem::World(world, time)) => self
                    .follower
                    .replace(&world, time)
                    .then_some(Step::Replaced(SnapshotReason::Replaced)),
                Some(FeedItem::Live(time, data)) => Some(Step::Live(time, data)),
                Some(FeedItem::Leads(_)) => None,
                Some(FeedItem::Unloaded {
                    is_closed: true, ..
                }) => Some(Step::Closed),
                Some(FeedItem::Unloaded { .. }) => {
                    // The items that follow would repeat the log of the reloaded room.
                    self.items = mpsc::unbounded_channel().1;
                    None
                }
                None => {
                    let (present, items) = subscribe(&self.feed, self.interest).await?;
                    self.items = items;
                    self.follower
                        .replace(present.world(), present.time())
                        .then_some(Step::Replaced(SnapshotReason::Gap))
                }
            };
            if let Some(step) = step {
                return Ok(step);
            }
        }
    }
}

async fn subscribe(feed: &Feed, interest: Interest) -> Result<(Follower, Items), ApiError> {
    let deadline = Instant::now() + limits::LEADER_TIMEOUT;
    loop {
        let (reply, replied) = oneshot::channel();
        let _ = feed.requests.send(Request { interest, reply });
        feed.waker.wake();
        let replied = time::timeout(limits::OWN_RESPONSE_TIMEOUT, replied).await;
        let Ok(Ok(result)) = replied else {
            return Err(ApiError::unavailable(
                "the server is stopping or overloaded",
            ));
        };
        match result.map_err(ApiError::from) {
            Err(error)
                if error.is_temporary()
                    && error.other_server().is_none()
                    && Instant::now() < deadline =>
            {
                time::sleep(RETRY_INTERVAL).await
            }
            result => return result,
        }
    }
}
