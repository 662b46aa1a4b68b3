//! The nodes of the session and of the local scene, and those that wait in between.

pub(super) mod arrivals;
pub(super) mod attachments;
pub(super) mod authored;
pub(super) mod handles;
pub(super) mod node_map;
pub(super) mod outdated;
pub(super) mod references;
pub(super) mod replicated;
pub(super) mod replication_config;
pub(super) mod scene;
pub(super) mod scene_node;
pub(super) mod shared_body;
pub(super) mod transitions;
pub(super) mod travelers;
pub(super) mod turns;
pub(super) mod view;
pub(super) mod visits;
pub(super) mod waiting;
pub(super) mod watch_list;
