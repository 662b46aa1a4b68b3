//! This game's view of the session. Used only on the main thread.
//!
//! Each part of [`SessionState`] owns its data and changes it only through its own methods. Nothing
//! here runs a script, because a script may call back into the session. Work that may run one
//! (setting a property, adding a node, emitting a signal) is returned to the caller, which performs
//! it after releasing the borrow.

mod diagnostics;
mod hooks;
mod link;
mod nodes;
mod player_data;
mod session_handle;
mod session_state;
mod shared;
mod values;

pub(crate) use diagnostics::debug_log::LoggedRejection;
pub(crate) use diagnostics::frame_parts::{FramePart, Stopwatch};
pub(crate) use diagnostics::frame_stats::FrameCost;
pub(crate) use hooks::{FeatureLink, Hooks, News};
pub(crate) use link::connection::{ConnectionState, EndedSession, SessionLink};
pub(crate) use link::guest_paths::ObservedServer;
pub(crate) use link::invitation::Invitation;
pub(crate) use link::local_session::LocalSession;
pub(crate) use link::loss::LostSession;
pub(crate) use link::peer::{Peer, PeerEnding, RemoteEnd, Wish};
pub(crate) use link::presence::AwayReason;
pub(crate) use link::replay::{Replay, ReplayShared, ReplaySummary};
pub(crate) use link::room_change::{ChangeStage, Itinerary, RoomChange};
pub(crate) use link::room_requests::{AcceptedInvitation, RoomAnswer};
pub(crate) use link::route::{Route, SeenTimes, server_name};
pub(crate) use link::threads::NetworkThreads;
pub(crate) use link::world_saves::{DescribedScenes, HostedWorld};
pub(crate) use nodes::arrivals::StreamDue;
pub(crate) use nodes::authored::{AuthoredNode, AuthoredStage, AuthoredValue, Chore};
pub(crate) use nodes::built::BuiltPlace;
pub(crate) use nodes::handles::{
    ClassCasts, LastOwner, NodeClass, NodeHandle, SpawnedPart, SpawnerClass, SpawnerHandle,
};
pub(crate) use nodes::replication_config::{PropertyList, ReplicationConfig};
pub(crate) use nodes::scene::SceneNodes;
pub(crate) use nodes::scene_node::{Activity, NodeBinding, SceneNode, TreeNode};
pub(crate) use nodes::shared_body::SharedBody;
pub(crate) use nodes::snapshot::Snapshot;
pub(crate) use nodes::transitions::{
    DetachedNode, PooledScene, ReturnedScene, SceneInstance, SpawnedInstance,
};
pub(crate) use nodes::watch_list::{
    ActiveNode, RestingProperty, Source, TURNS, WatchList, WatchedProperty,
};
pub(crate) use player_data::{DataBinding, ScriptAnswer, Urgency};
pub(crate) use session_handle::{ScriptHooks, SessionHandle};
pub(crate) use session_state::SessionState;
pub(crate) use shared::Shared;
pub(crate) use synced_scene::{
    DataLabel, Label, OperationLabel, OptimisticChange, PartLabel, Pending, PropertyKey, Proposal,
    ReplicatedNode, SessionQueries, TransactionLabel, visits::node_visits,
};
pub(crate) use values::live_property::{LiveChange, LiveProperty, StepTiming};
pub(crate) use values::stray_write::StrayWrite;
pub(crate) use values::synced_property::{PropertyState, SyncedProperty};
