//! The logic of one server, without I/O.
//!
//! A [`Server`] implements [`Logic`](synced_protocol::link::Logic) for its clients and
//! [`PeerLogic`](synced_protocol::peer::PeerLogic) for other servers, operators and the disk. A
//! driver passes in events with the local time, and polls the outputs. The server has these parts:
//!
//! - `gateway`: client connections, rate limits, the ledger of each address, and tokens;
//! - [`cluster`]: Raft, the other servers, and the clock;
//! - `directory`: the replicated lists of servers, rooms, bans and `reports`, and placement;
//! - `lobby`: finds or creates the room that a new connection asks for;
//! - `room_table`: opens, schedules, unloads and deletes this server's replicas of rooms;
//! - `room`: one world with its players, rules, log and live values;
//! - `admin`: executes the [`requests`] of operators;
//! - `stored_data`: finds saved values for operators, and turns their edits into transactions;
//! - `feed`: passes on the log entries of watched rooms.
//!
//! A proposal on the confirmed lane goes through these steps:
//!
//! 1. The gateway decodes the frame and applies rate limits. A protocol violation closes the
//!    connection and affects no other client.
//! 2. The room keeps the proposal until it is decided, and forwards it to the leader.
//! 3. The leader checks the proposal against the [scene rules](scene_rules) and the game's
//!    [`Rules`], and appends it to the log.
//! 4. Once the entry is committed, every server [applies](synced_world::World::apply) it. A change
//!    is sent to all players, and a rejection to the proposer, both in log order.
//!
//! The live lane bypasses the log: the room validates each block of a datagram and relays it.
//!
//! A standalone server ([`Server::new`], [`Server::stored`]) is a cluster with one voter.
//!
//! [`backup`] and [`recovery`] hold the logic of the operator's commands, which the simulator runs
//! too.

mod admin;
pub mod backup;
mod backup_file;
mod bans;
pub mod cluster;
mod cluster_health;
pub mod config;
mod directory;
mod feed;
mod game_server;
mod gateway;
mod health;
mod identity;
#[cfg(feature = "openapi")]
mod latency_schema;
mod lobby;
mod rate_limit;
pub mod recovery;
mod reports;
pub mod requests;
mod room;
mod room_table;
mod secret;
mod server;
mod stats;
mod stats_report;
mod stored_data;
mod stored_time;
mod timers;

pub use admin::backup::{game_versions, room_backup};
pub use backup_file::BackupFile;
pub use cluster::{ClusterConfig, ClusterStats};
pub use cluster_health::{ClusterHealth, StopRefusal, can_stop};
pub use config::{CommitProtocol, GameServerMode, InputLimits, Limits, RoomsConfig, ServerConfig};
pub use directory::stored::find_stored_room;
pub use game_server::{GameServerDemand, GameServerStatus};
pub use gateway::{
    admission::{Grant, TokenVerdict, TokenVerifier},
    attempts::Requester,
    ledger::{Statement, Usage},
};
pub use health::{
    AffectedRooms, CopySurvey, DIRECTORY_NAME, HealthSummary, NAMED_ROOMS_MAX, RoomHealth,
};
pub use room::{
    io::Latencies,
    log::restore::{RestoreError, StoredSession, read_snapshot, without_players, write_snapshot},
    rules::{
        game_rules::{RuleFactory, RuleSet, Rules, copies_of},
        mod_rules::ModRules,
        scene_rules,
    },
    save_feed::SaveSupplement,
};
pub use server::Server;
pub use stats::{
    BlockRejections, BudgetStats, Disconnects, RoomStats, SentTraffic, ServerCounters, ServerStats,
};
pub use stats_report::StatsReport;
pub use synced_protocol::rate_limit::RateLimit;
