//! Keeps what a player has seen, so that a return to a room transfers only what differs.
//!
//! Cached state reaches the game only after the server has confirmed that it is current.

mod file;

use std::fmt;

use synced_protocol::{
    room::{RoomCode, RoomRequest},
    time::Micros,
    view::Observers,
};
use synced_world::World;

pub use self::file::{CacheFault, CacheLabel, CachedRoom, NotCached, RoomCopy};

/// The time from a join to the first save, and the shortest time between two saves during play.
const SAVE_INTERVAL_MIN: Micros = Micros::from_secs(10);
/// The interval of the later saves, which only matter after a crash.
const SAVE_INTERVAL: Micros = Micros::from_secs(300);

/// The stored rooms of one game on one server. A room of `None` is the default room.
///
/// A session calls these methods on its own thread.
pub trait RoomStore: fmt::Debug + Send {
    /// Lists the rooms that [`Self::load`] will probably find. Called before the join.
    fn rooms(&mut self) -> Vec<Option<RoomCode>>;

    /// Returns a room, unless it is missing or unusable. Called during the join.
    fn load(&mut self, room: Option<RoomCode>) -> Option<CachedRoom>;

    /// Replaces a room. Called during play, so it must leave the work to another thread.
    fn save(&mut self, room: Option<RoomCode>, copy: RoomCopy);
}

/// Decides when a session's room is loaded and saved.
#[derive(Debug, Default)]
pub(crate) struct DeviceCache {
    store: Option<Box<dyn RoomStore>>,
    /// When the room was last saved, or else joined.
    saved_at: Micros,
    /// The world's digest at the last save.
    saved: Option<u64>,
}

impl DeviceCache {
    pub(crate) fn new(store: Box<dyn RoomStore>) -> Self {
        Self {
            store: Some(store),
            ..Self::default()
        }
    }

    /// Whether the room that a server chooses for this request may be stored.
    pub(crate) fn may_have(&mut self, request: &RoomRequest) -> bool {
        let fits = |room: Option<RoomCode>| match request {
            RoomRequest::Default => room.is_none(),
            RoomRequest::Code { code, .. } => room == Some(*code),
            RoomRequest::Create(_) => false,
            RoomRequest::JoinOrCreate(_) | RoomRequest::QuickMatch { .. } => room.is_some(),
        };
        self.store
            .as_mut()
            .is_some_and(|store| store.rooms().into_iter().any(fits))
    }

    /// Returns the stored part of a room that is probably in view.
    /// `observers` is `None` if every unit is in range.
    pub(crate) fn load(
        &mut self,
        now: Micros,
        room: Option<RoomCode>,
        observers: Option<Observers>,
    ) -> Option<World> {
        self.saved_at = now;
        Some(self.store.as_mut()?.load(room)?.into_world(observers))
    }

    /// Whether it is time to save during play. The system may end a game without notice while its
    /// player is away.
    pub(crate) fn is_due(&self, now: Micros, is_away: bool) -> bool {
        let interval = if is_away || self.saved.is_none() {
            SAVE_INTERVAL_MIN
        } else {
            SAVE_INTERVAL
        };
        self.store.is_some() && now >= self.saved_at + interval
    }

    /// Saves a room if it has changed since the last save. A hosted world ends with its host's
    /// game.
    pub(crate) fn save(&mut self, now: Micros, room: Option<RoomCode>, world: &World) {
        self.saved_at = now;
        let state = Some(world.digest());
        if let Some(store) = &mut self.store
            && std::mem::replace(&mut self.saved, state) != state
            && !world.is_hosted()
        {
            store.save(room, RoomCopy::new(world));
        }
    }
}
