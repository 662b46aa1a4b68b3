//! A room's changes as CloudEvents, and recordings of them.
//!
//! A server passes on the log entries of its rooms as a [feed](FeedItem), without interpreting
//! them. A [`Follower`] applies them to a copy of the world on another thread, and an
//! [`EventWriter`] turns the results into CloudEvents. For an export, a [`History`] keeps the
//! recent items, and an [`Exporter`] continues from the [`Cursor`] that its sink has stored.
//! A [`recording`] stores the same results in a file, from which they can be replayed.

mod cloud_event;
mod cursor;
mod exporter;
mod feed;
mod floats;
mod history;
pub mod json;
pub mod recording;

pub use cloud_event::{EventWriter, SnapshotReason, Touched};
pub use cursor::{Cursor, InvalidCursor};
pub use exporter::{Batch, Exporter};
pub use feed::{FeedEvent, FeedItem, Follower, LiveData, RoomName};
pub use history::{History, RoomHistory};
