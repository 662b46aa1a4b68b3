//! The server's end of the feed.

use std::sync::Arc;

use synced_events::{FeedEvent, FeedItem, Follower, RoomName};
use synced_protocol::{id::GroupId, time::Micros};
use synced_server_core::{Server, requests::RequestError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use crate::{
    caller::Access,
    limits::{READER_SUBSCRIPTIONS_MAX, SUBSCRIPTION_BYTES_MAX, SUBSCRIPTIONS_MAX},
};

/// How often watched rooms are kept in memory, and ended subscriptions are removed.
const RENEWAL_INTERVAL: Micros = Micros::from_millis(500);
/// How often a request is tried that waits for a quorum.
const RETRY_INTERVAL: Micros = Micros::from_millis(1);

/// What a subscriber asks for, and with which token.
#[derive(Debug, Clone, Copy)]
pub(super) struct Interest {
    pub(super) room: RoomName,
    pub(super) wants_live: bool,
    pub(super) access: Access,
}

/// A request to follow a room.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) interest: Interest,
    pub(super) reply: oneshot::Sender<Result<(Follower, Items), RequestError>>,
}

/// The items of a subscription. Each holds its share of the subscription's memory.
pub(super) type Items = mpsc::UnboundedReceiver<(FeedItem, OwnedSemaphorePermit)>;

/// Sends the items of rooms to their subscribers, and never waits for one.
#[derive(Debug)]
pub struct FeedPublisher {
    requests: mpsc::UnboundedReceiver<Request>,
    /// The requests that wait for a quorum, each with the time of its first attempt.
    waiting: Vec<(Request, Micros)>,
    retries_at: Micros,
    subscribers: Vec<Subscriber>,
    /// The rooms that the server watches for the subscribers.
    watched: Vec<GroupId>,
    renews_at: Micros,
}

#[derive(Debug)]
struct Subscriber {
    room: GroupId,
    interest: Interest,
    items: mpsc::UnboundedSender<(FeedItem, OwnedSemaphorePermit)>,
    /// One permit for each byte that may wait for the subscriber.
    memory: Arc<Semaphore>,
}

impl FeedPublisher {
    pub(super) const fn new(requests: mpsc::UnboundedReceiver<Request>) -> Self {
        Self {
            requests,
            waiting: Vec::new(),
            retries_at: Micros::ZERO,
            subscribers: Vec::new(),
            watched: Vec::new(),
            renews_at: Micros::ZERO,
        }
    }

    /// Starts and renews subscriptions. Call it when the thread is woken, once the server's feed is
    /// empty.
    pub fn on_woken(&mut self, now: Micros, server: &mut Server) {
        // A request copies the index of a world, so commits get their turn between two of them.
        if let Ok(request) = self.requests.try_recv() {
            self.answer(now, now, request, server);
        } else if self.retries_at <= now && !self.waiting.is_empty() {
            let (request, asked_at) = self.waiting.remove(0);
            self.answer(now, asked_at, request, server);
        }
        if !self.watched.is_empty() && self.renews_at <= now {
            self.renews_at = now + RENEWAL_INTERVAL;
            self.subscribers
                .retain(|subscriber| !subscriber.items.is_closed());
            self.watched.retain(|&room| {
                let of_room = || {
                    self.subscribers
                        .iter()
                        .filter(|subscriber| subscriber.room == room)
                };
                server.set_watches_live(
                    room,
                    of_room().any(|subscriber| subscriber.interest.wants_live),
                );
                let is_wanted = of_room().next().is_some();
                if is_wanted {
                    server.keep_loaded(now, room);
                } else {
                    server.unwatch(room);
                }
                is_wanted
            });
        }
    }

    /// Returns the local time at which [`on_woken`](Self::on_woken) is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Micros> {
        if self.requests.is_empty() {
            let renewal = (!self.watched.is_empty()).then_some(self.renews_at);
            let retry = (!self.waiting.is_empty()).then_some(self.retries_at);
            renewal.into_iter().chain(retry).min()
        } else {
            Some(Micros::ZERO)
        }
    }

    /// Sends an item of [`Server::poll_feed`] to the room's subscribers, and drops those that have
    /// fallen too far behind.
    pub fn publish(&mut self, event: &FeedEvent) {
        self.subscribers
            .retain(|subscriber| subscriber.room != event.room || subscriber.send(&event.item));
    }

    fn answer(&mut self, now: Micros, asked_at: Micros, request: Request, server: &mut Server) {
        match self.subscribe(now, asked_at, request.interest, server) {
            Err(error) if error.awaits_quorum(now.since(asked_at)) => {
                self.waiting.push((request, asked_at));
                self.retries_at = now + RETRY_INTERVAL;
            }
            result => drop(request.reply.send(result)),
        }
    }

    fn subscribe(
        &mut self,
        now: Micros,
        asked_at: Micros,
        interest: Interest,
        server: &mut Server,
    ) -> Result<(Follower, Items), RequestError> {
        self.subscribers
            .retain(|subscriber| !subscriber.items.is_closed());
        if let Some((limit, holder)) = self.exceeded_limit(interest.access) {
            let error = format!(
                "{holder} already has {limit} streams: close some, or read an export instead"
            );
            return Err(RequestError::temporary(&error));
        }
        let (room, follower) = server.watch(now, asked_at, &interest.room.0.into())?;
        if !self.watched.contains(&room) {
            self.watched.push(room);
        }
        if interest.wants_live {
            server.set_watches_live(room, true);
        }
        let (items, received) = mpsc::unbounded_channel();
        self.subscribers.push(Subscriber {
            room,
            interest,
            items,
            memory: Arc::new(Semaphore::new(SUBSCRIPTION_BYTES_MAX)),
        });
        Ok((follower, received))
    }

    /// Returns the limit that another subscriber would exceed, and whom it applies to.
    fn exceeded_limit(&self, access: Access) -> Option<(usize, &'static str)> {
        let subscribers = self.subscribers.iter();
        let readers =
            subscribers.filter(|subscriber| subscriber.interest.access == Access::ReadOnly);
        if access == Access::ReadOnly && readers.count() >= READER_SUBSCRIPTIONS_MAX {
            return Some((READER_SUBSCRIPTIONS_MAX, "the read-only token"));
        }
        (self.subscribers.len() >= SUBSCRIPTIONS_MAX).then_some((SUBSCRIPTIONS_MAX, "this server"))
    }
}

impl Subscriber {
    /// Returns `false` if the subscriber has left or fallen too far behind.
    fn send(&self, item: &FeedItem) -> bool {
        if matches!(item, FeedItem::Live(..)) && !self.interest.wants_live {
            return true;
        }
        let Ok(bytes) = u32::try_from(item.bytes()) else {
            return false;
        };
        let permit = Arc::clone(&self.memory).try_acquire_many_owned(bytes);
        permit.is_ok_and(|permit| self.items.send((item.clone(), permit)).is_ok())
    }
}
