//! The replicated scene tree, as a deterministic state machine.
//!
//! All servers of a room apply the same log entries in the same order with [`World::apply`] and
//! reach the same state, which [`World::digest`] verifies. Permissions, guards and limits are
//! checked when an entry is applied, and only here.
//!
//! A world built by [`World::from_snapshot`] behaves like the original, except that it lacks the
//! deduplication and rate limit state from before the snapshot. Servers restore that state from
//! [`World::player_records`].
//!
//! A client holds only its [view](World::view). It receives the [results](World::results) of the
//! entries, and applies them with [`World::apply_change`].
//!
//! A replica that has missed entries finds its differences from another with a [`WorldSketch`], and
//! applies that replica's [corrections](World::corrections) with a [`PatchReader`].

mod absence;
mod addition;
mod attachments;
mod despawn;
mod digest;
mod effect;
mod intents;
mod leaky_bucket;
mod level_finder;
mod merge;
mod moderation;
mod name_index;
mod node;
mod paths;
mod permissions;
mod player;
mod reshape;
mod room_part;
mod round_end;
mod secrets;
mod shares;
mod sketch;
mod snapshot_writer;
mod spawn;
mod spawn_counts;
mod transaction;
mod tree;
mod visits;
mod world;

pub use absence::Possession;
pub use addition::{last_written, resolve_additions};
pub use effect::{ApplyOutcome, Effect};
pub use intents::{Blocker, Intents, SHARED_COMMITS_MAX};
pub use level_finder::LevelFinder;
pub use merge::{agree, merge};
pub use moderation::Moderation;
pub use node::{Node, Property};
pub use paths::{ExportedNodes, PathFinder};
pub use permissions::Proposer;
pub use player::Player;
pub use reshape::{SceneProperty, ShapeChange, changed_settings, plan_reshape};
pub use room_part::{Arrivals, add_operations, export_scenes, import_scenes};
pub use shares::Amount;
pub use sketch::WorldSketch;
pub use snapshot_writer::{PlannedPart, SnapshotWriter};
pub use tree::Effort;
pub use visits::visits;
pub use world::{
    LiveData, PatchReader, ReplicaMismatch, SnapshotError, SnapshotReader, World, push_differences,
};
