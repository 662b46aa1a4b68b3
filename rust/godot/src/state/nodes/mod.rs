//! The nodes of the local scene.

pub(super) mod arrivals;
pub(super) mod authored;
pub(super) mod built;
pub(super) mod handles;
pub(super) mod replication_config;
pub(super) mod scene;
pub(super) mod scene_node;
pub(super) mod shared_body;
pub(super) mod snapshot;
pub(super) mod transitions;
pub(super) mod view;
pub(super) mod watch_list;
