//! This game's view of the session. Used only on the main thread.
//!
//! Each part of [`SessionState`] owns its data and changes it only through its own methods. Nothing
//! here runs a script, because a script may call back into the session. Work that may run one
//! (setting a property, adding a node, emitting a signal) is returned to the caller, which performs
//! it after releasing the borrow.

mod clock;
mod connection;
mod debug_log;
mod frame_stats;
mod handles;
mod link_meter;
mod live_property;
mod live_streams;
mod local_session;
mod node_map;
mod outdated;
mod ownership;
mod peer;
mod presence;
mod proposals;
mod push_watch;
mod references;
mod replay;
mod replicated;
mod replication_config;
mod reported;
mod room_change;
mod room_requests;
mod roster;
mod route;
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
mod turns;
mod view;
mod waiting;
mod watch_list;
mod world_saves;
mod write_order;

pub(crate) use connection::{ConnectionState, SessionLink};
pub(crate) use debug_log::LoggedRejection;
pub(crate) use frame_stats::FrameCost;
pub(crate) use handles::{
    ClassCasts, NodeClass, NodeHandle, SpawnedPart, SpawnerClass, SpawnerHandle,
};
pub(crate) use live_property::{LiveChange, LiveProperty, StepTiming};
pub(crate) use local_session::LocalSession;
pub(crate) use outdated::UpdateStage;
pub(crate) use ownership::{BodyRole, Myself, NodeOwnership};
pub(crate) use peer::Peer;
pub(crate) use presence::AwayReason;
pub(crate) use proposals::{OperationLabel, OptimisticChange, PartLabel, Proposal};
pub(crate) use replay::{Replay, ReplayShared, ReplaySummary};
pub(crate) use replicated::ReplicatedNode;
pub(crate) use replication_config::ReplicationConfig;
pub(crate) use reported::NodeError;
pub(crate) use room_change::{ChangeStage, RoomChange};
pub(crate) use room_requests::RoomAnswer;
pub(crate) use route::{Route, SeenTimes, server_name};
pub(crate) use scene::SceneNodes;
pub(crate) use scene_node::{NodeBinding, SceneNode};
pub(crate) use session_handle::SessionHandle;
pub(crate) use session_state::SessionState;
pub(crate) use shared::Shared;
pub(crate) use shared_body::{BodyUpdate, Placement, SharedBody, Tick};
pub(crate) use synced_property::{PropertyKey, PropertyState, SyncedProperty};
pub(crate) use threads::NetworkThreads;
pub(crate) use tick_stamp::FrameTime;
pub(crate) use transitions::{
    Departure, DetachedNode, HomeLocation, PooledScene, ReturnedScene, SceneInstance,
    SpawnedInstance,
};
pub(crate) use watch_list::{WatchList, WatchedProperty};
pub(crate) use world_saves::HostedWorld;
