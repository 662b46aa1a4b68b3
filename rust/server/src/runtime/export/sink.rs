//! The interface of the places to which events are exported.

use std::{error::Error, fmt};

use synced_events::{Batch, Cursor, RoomName};
use synced_world::World;

pub(super) type SinkError = Box<dyn Error>;

/// Stores the events of each room together with the cursor after them. `Display` names the place.
pub(super) trait Sink: fmt::Display + Send {
    /// The label of the sink's metrics.
    fn kind(&self) -> &'static str;

    /// Whether all servers write to the same place, so that only a room's leader needs to.
    fn is_shared(&self) -> bool;

    /// Connects if necessary, and checks that the sink works. After an error, the sink may have
    /// lost data, so all cursors must be read again.
    fn check(&mut self) -> Result<(), SinkError>;

    /// Returns the stored cursor of a room.
    fn cursor(&mut self, room: RoomName) -> Result<Option<Cursor>, SinkError>;

    /// Stores a batch that has a cursor. `world` is the state after it. Returns `false` and stores
    /// nothing if another server has moved the cursor away from `expected`.
    fn write(
        &mut self,
        room: RoomName,
        expected: Option<Cursor>,
        batch: &Batch,
        world: &World,
    ) -> Result<bool, SinkError>;
}
