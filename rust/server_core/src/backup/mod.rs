//! A backup of the whole service at one instant, taken while it runs.
//!
//! 1. A [`Collector`] chooses a *cut*, a session time in the near future, and tells every server.
//! 2. Each replica keeps its state when it is about to apply its first entry after the cut.
//! 3. The collector downloads the directory, and then each of its rooms. For a room that has not
//!    passed the cut, it takes the longest log among a majority of the replicas. Unloaded rooms are
//!    read from disk without being started.
//!
//! Hybrid logical clocks order every cause before its effect, so a room that has run its part of a
//! transaction before the cut implies the intents of all other parts. A
//! [recovery](crate::recovery) from the backup finishes those.
//!
//! Source: Kulkarni et al., "Logical Physical Clocks and Consistent Snapshots in Globally
//! Distributed Databases", 2014, section 6.

mod collector;
mod file;
mod servers;

pub(crate) use self::collector::DEAD_AFTER;
pub use self::{
    collector::{CollectError, Collected, Collector, DeadRoom},
    file::{InvalidBackup, ServiceBackup, key_id},
    servers::Servers,
};
