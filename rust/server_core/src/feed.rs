//! Passes on the log entries of watched rooms, for exports, event streams and recordings.
//!
//! The entries stay encoded and share their memory with the log, so the server does no work for
//! the readers.

use std::collections::{BTreeSet, VecDeque};

use synced_events::{FeedEvent, FeedItem, RoomName};
use synced_protocol::{id::GroupId, room::RoomCode};

#[derive(Debug)]
pub(crate) struct Feed {
    watches_all: bool,
    watched: BTreeSet<GroupId>,
    /// The rooms whose live data is wanted too.
    watched_live: BTreeSet<GroupId>,
    events: VecDeque<FeedEvent>,
}

impl Feed {
    pub(crate) const fn new(watches_all: bool) -> Self {
        Self {
            watches_all,
            watched: BTreeSet::new(),
            watched_live: BTreeSet::new(),
            events: VecDeque::new(),
        }
    }

    pub(crate) fn watch(&mut self, room: GroupId) {
        self.watched.insert(room);
    }

    pub(crate) fn unwatch(&mut self, room: GroupId) {
        self.watched.remove(&room);
    }

    pub(crate) fn set_watches_live(&mut self, room: GroupId, watches: bool) {
        if watches {
            self.watched_live.insert(room);
        } else {
            self.watched_live.remove(&room);
        }
    }

    pub(crate) fn watches_live(&self, room: GroupId) -> bool {
        !self.watched_live.is_empty() && self.watched_live.contains(&room)
    }

    /// Adds an item if the room is watched. Otherwise `item` is not called.
    pub(crate) fn push(
        &mut self,
        room: GroupId,
        code: Option<RoomCode>,
        item: impl FnOnce() -> FeedItem,
    ) {
        if self.watches_all || self.watched.contains(&room) {
            self.events.push_back(FeedEvent {
                room,
                name: RoomName(code),
                item: item(),
            });
        }
    }

    pub(crate) fn poll(&mut self) -> Option<FeedEvent> {
        self.events.pop_front()
    }
}
