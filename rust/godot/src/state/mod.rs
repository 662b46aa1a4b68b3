//! What this game knows of the session. Only the main thread uses it.
//!
//! Each part of [`SessionState`] owns its data; what concerns several parts is a method of the whole. Nothing in here runs a
//! script: whatever may do so (setting a property, adding a node, emitting a signal) is returned, to be done while nothing is
//! borrowed, since a script may call right back into the session.

mod clock;
mod connection;
mod frame_stats;
mod handles;
mod live_property;
mod live_streams;
mod ownership;
mod proposals;
mod push_watch;
mod references;
mod replicated;
mod replication_config;
mod reported;
mod roster;
mod scene;
mod scene_node;
mod session_handle;
mod session_state;
mod shared;
mod shared_body;
mod simulators;
mod synced_property;
mod threads;
mod tick_stamp;
mod transitions;
mod waiting;
mod watch_list;
mod write_order;

pub(crate) use connection::ConnectionState;
pub(crate) use frame_stats::FrameCost;
pub(crate) use handles::{
    ClassCasts, NodeClass, NodeHandle, SpawnedPart, SpawnerClass, SpawnerHandle,
};
pub(crate) use live_property::{LiveChange, LiveProperty, StepTiming};
pub(crate) use ownership::{BodyRole, Myself, NodeOwnership};
pub(crate) use proposals::{OptimisticChange, Proposal};
pub(crate) use replicated::ReplicatedNode;
pub(crate) use replication_config::ReplicationConfig;
pub(crate) use reported::NodeError;
pub(crate) use scene::SceneNodes;
pub(crate) use scene_node::{NodeBinding, SceneNode};
pub(crate) use session_handle::SessionHandle;
pub(crate) use session_state::SessionState;
pub(crate) use shared::Shared;
pub(crate) use shared_body::{BodyUpdate, SharedBody, Tick};
pub(crate) use synced_property::{PropertyKey, PropertyState, SyncedProperty};
pub(crate) use threads::NetworkThreads;
pub(crate) use tick_stamp::FrameTime;
pub(crate) use transitions::{
    Departure, DetachedNode, HomePlace, PooledScene, ReturnedScene, SceneInstance, SpawnedInstance,
};
pub(crate) use watch_list::{WatchList, WatchedProperty};
