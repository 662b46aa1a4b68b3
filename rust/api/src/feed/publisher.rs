//! The server's end of the feed.

use std::sync::Arc;

use serde_json::{Value, json};
use synced_events::{FeedEvent, FeedItem, Follower, RoomName};
use synced_protocol::{id::GroupId, time::Micros};
use synced_server_core::Server;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use crate::limits::{SUBSCRIPTION_BYTES_MAX, SUBSCRIPTIONS_MAX};

/// How often watched rooms are kept in memory, and ended subscriptions are removed.
const RENEWAL_INTERVAL: Micros = Micros::from_millis(500);

/// A request to follow a room. The error is the response to an admin request.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) room: RoomName,
    pub(super) wants_live: bool,
    pub(super) reply: oneshot::Sender<Result<(Follower, Items), Value>>,
}

/// The items of a subscription. Each holds its share of the subscription's memory.
pub(super) type Items = mpsc::UnboundedReceiver<(FeedItem, OwnedSemaphorePermit)>;

/// Sends the items of rooms to their subscribers, and never waits for one.
#[derive(Debug)]
pub struct FeedPublisher {
    requests: mpsc::UnboundedReceiver<Request>,
    subscribers: Vec<Subscriber>,
    /// The rooms that the server watches for the subscribers.
    watched: Vec<GroupId>,
    renews_at: Micros,
}

#[derive(Debug)]
struct Subscriber {
    room: GroupId,
    wants_live: bool,
    items: mpsc::UnboundedSender<(FeedItem, OwnedSemaphorePermit)>,
    /// One permit for each byte that may wait for the subscriber.
    memory: Arc<Semaphore>,
}

impl FeedPublisher {
    pub(super) const fn new(requests: mpsc::UnboundedReceiver<Request>) -> Self {
        Self {
            requests,
            subscribers: Vec::new(),
            watched: Vec::new(),
            renews_at: Micros::ZERO,
        }
    }

    /// Starts and renews subscriptions. Call it when the thread is woken, once the server's feed is
    /// empty.
    pub fn on_woken(&mut self, now: Micros, server: &mut Server) {
        // A request copies the index of a world, so commits get their turn between two of them.
        if let Ok(Request {
            room,
            wants_live,
            reply,
        }) = self.requests.try_recv()
        {
            let _ = reply.send(self.subscribe(now, room, wants_live, server));
        }
        if !self.watched.is_empty() && self.renews_at <= now {
            self.renews_at = now + RENEWAL_INTERVAL;
            self.subscribers
                .retain(|subscriber| !subscriber.items.is_closed());
            self.watched.retain(|&room| {
                let of_room = || self.subscribers.iter().filter(|it| it.room == room);
                server.keep_watching(now, room, of_room().any(|it| it.wants_live));
                let is_wanted = of_room().next().is_some();
                if !is_wanted {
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
            (!self.watched.is_empty()).then_some(self.renews_at)
        } else {
            Some(Micros::ZERO)
        }
    }

    /// Sends an item of [`Server::poll_feed`] to the room's subscribers, and drops those that have
    /// fallen too far behind.
    pub fn publish(&mut self, event: &FeedEvent) {
        self.subscribers.retain(|subscriber| {
            subscriber.room != event.room || subscriber.send(&event.item).is_some()
        });
    }

    fn subscribe(
        &mut self,
        now: Micros,
        name: RoomName,
        wants_live: bool,
        server: &mut Server,
    ) -> Result<(Follower, Items), Value> {
        self.subscribers
            .retain(|subscriber| !subscriber.items.is_closed());
        if self.subscribers.len() >= SUBSCRIPTIONS_MAX {
            return Err(
                json!({"error": format!("this server already serves {SUBSCRIPTIONS_MAX} streams: close some, or read an export instead"), "leader": null}),
            );
        }
        let (room, follower) = server.watch(now, name.0.map(|code| code.to_string()).as_deref())?;
        if !self.watched.contains(&room) {
            self.watched.push(room);
        }
        if wants_live {
            server.keep_watching(now, room, true);
        }
        let (items, received) = mpsc::unbounded_channel();
        self.subscribers.push(Subscriber {
            room,
            wants_live,
            items,
            memory: Arc::new(Semaphore::new(SUBSCRIPTION_BYTES_MAX)),
        });
        Ok((follower, received))
    }
}

impl Subscriber {
    fn send(&self, item: &FeedItem) -> Option<()> {
        if matches!(item, FeedItem::Live(..)) && !self.wants_live {
            return Some(());
        }
        let bytes = u32::try_from(item.bytes()).ok()?;
        let permit = Arc::clone(&self.memory)
            .try_acquire_many_owned(bytes)
            .ok()?;
        self.items.send((item.clone(), permit)).ok()
    }
}
