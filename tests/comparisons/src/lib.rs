//! Compares SyncedNode with other libraries, and writes the report.
//!
//! | module | purpose |
//! |---|---|
//! | [`report`] | `scripts/bench`: runs the sections and writes `report.md` |
//! | [`synchronizer`] | compares with Godot's `MultiplayerSynchronizer` |
//! | [`headless`] | compares with renet, without an engine |
//! | [`motion`], [`recording`] | the workload and metrics of these comparisons |
//! | [`crowd_godot`] | real Godot clients in a crowd of players without an engine |
//! | [`etcd`], [`load`] | compares a cluster with etcd |

pub mod crowd_godot;
pub mod etcd;
pub mod headless;
pub mod load;
pub mod motion;
pub mod recording;
pub mod report;
pub mod synchronizer;

pub use synced_harness::distribution;
