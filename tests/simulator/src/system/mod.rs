//! The system under test: servers, players, and an oracle that predicts the effects of their log.

mod boot;
mod observation;
mod oracle;
mod player;
mod workload;

use synced_protocol::id::GroupId;

pub use boot::{PlayerBoot, Program, ServerBoot, System};
pub use observation::{Observation, Op, is_join_request};
pub use oracle::{EntryEffect, WorldOracle};
pub use player::Player;

/// The Raft group of the session's log.
pub const GROUP: GroupId = GroupId(0);
