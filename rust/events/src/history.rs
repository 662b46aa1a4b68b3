//! The recent feed items of all rooms of a server, within one memory budget.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::id::{GroupId, LogIndex};

use crate::feed::{FeedEvent, FeedItem, Follower, RoomName};

/// Keeps what an export needs to continue after its sink was unavailable, or in place of another
/// server. The oldest items give way to new ones, whichever room they belong to.
#[derive(Debug)]
pub struct History {
    rooms: BTreeMap<GroupId, RoomHistory>,
    /// The room of each item, oldest first.
    order: VecDeque<GroupId>,
    bytes: usize,
    bytes_max: usize,
    /// The number of items that were ever kept.
    count: u64,
}

/// A state of one room, and the items that follow it. Each item has a *position*, which counts from
/// an arbitrary start and is never reused.
#[derive(Debug)]
pub struct RoomHistory {
    name: RoomName,
    base: Follower,
    items: VecDeque<FeedItem>,
    start: u64,
    /// The highest log index so far. A room that is loaded again repeats its log up to here.
    head: LogIndex,
    leads: bool,
    is_loaded: bool,
}

impl History {
    /// Creates a history that keeps about `bytes_max` bytes, in addition to one world per loaded
    /// room.
    #[must_use]
    pub const fn new(bytes_max: usize) -> Self {
        Self {
            rooms: BTreeMap::new(),
            order: VecDeque::new(),
            bytes: 0,
            bytes_max,
            count: 0,
        }
    }

    /// Adds an item. Entries that the history has already had are ignored.
    pub fn push(&mut self, FeedEvent { room, name, item }: FeedEvent) {
        let history = self.rooms.entry(room).or_insert_with(|| RoomHistory {
            name,
            base: Follower::default(),
            items: VecDeque::new(),
            // A reader of an earlier history of this room must find that it has fallen behind.
            start: self.count + 1,
            head: LogIndex::ZERO,
            leads: false,
            is_loaded: true,
        });
        history.is_loaded = !matches!(item, FeedItem::Unloaded { .. });
        match &item {
            FeedItem::Leads(leads) => return history.leads = *leads,
            FeedItem::Live(..) => return,
            FeedItem::Entry(index, _) if *index <= history.head => return,
            FeedItem::Entry(index, _) => history.head = *index,
            FeedItem::World(world, _) if world.log_index() < history.head => return,
            FeedItem::World(world, time) => {
                let is_first = history.head == LogIndex::ZERO;
                history.head = world.log_index();
                if is_first {
                    history.base.replace(world, *time);
                    return;
                }
            }
            FeedItem::Unloaded { .. } => {}
        }
        self.bytes += item.bytes();
        self.count += 1;
        history.items.push_back(item);
        self.order.push_back(room);
        while self.bytes > self.bytes_max
            && let Some(oldest) = self.order.pop_front()
        {
            self.evict(oldest);
        }
    }

    /// Returns the rooms that have had a log entry, in the order of their creation.
    pub fn rooms(&self) -> impl Iterator<Item = (GroupId, &RoomHistory)> {
        self.rooms
            .iter()
            .map(|(id, room)| (*id, room))
            .filter(|(_, room)| room.head > LogIndex::ZERO)
    }

    /// Returns a room, unless it was unloaded and all its items have given way.
    #[must_use]
    pub fn room(&self, id: GroupId) -> Option<&RoomHistory> {
        self.rooms.get(&id)
    }

    /// Drops a room's oldest item.
    fn evict(&mut self, id: GroupId) {
        let Some(room) = self.rooms.get_mut(&id) else {
            return;
        };
        let Some(item) = room.items.pop_front() else {
            return;
        };
        room.start += 1;
        self.bytes -= item.bytes();
        match item {
            FeedItem::Entry(index, entry) => drop(room.base.apply(index, &entry)),
            FeedItem::World(world, time) => _ = room.base.replace(&world, time),
            FeedItem::Unloaded { .. } if room.items.is_empty() && !room.is_loaded => {
                drop(self.rooms.remove(&id))
            }
            FeedItem::Unloaded { .. } | FeedItem::Leads(_) | FeedItem::Live(..) => {}
        }
    }
}

impl RoomHistory {
    /// The name under which operators know the room.
    #[must_use]
    pub const fn name(&self) -> RoomName {
        self.name
    }

    /// Whether this server leads the room, or did so until it unloaded the room.
    #[must_use]
    pub const fn leads(&self) -> bool {
        self.leads
    }

    /// Whether the server has the room in memory.
    #[must_use]
    pub const fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// The oldest state, and the position of the item that follows it.
    #[must_use]
    pub const fn base(&self) -> (&Follower, u64) {
        (&self.base, self.start)
    }

    /// The position that the next item will have.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.start + self.items.len() as u64
    }

    /// Returns the items from a position on, until they exceed `bytes_max`. Returns `None` if the
    /// item at that position has given way.
    #[must_use]
    pub fn read(&self, position: u64, bytes_max: usize) -> Option<Vec<FeedItem>> {
        let first = usize::try_from(position.checked_sub(self.start)?).ok()?;
        let mut bytes = 0;
        let items = self
            .items
            .range(first.min(self.items.len())..)
            .take_while(|item| {
                let fits = bytes < bytes_max;
                bytes += item.bytes();
                fits
            });
        Some(items.cloned().collect())
    }
}
