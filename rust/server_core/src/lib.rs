//! One server's whole logic, without I/O.
//!
//! A [`Server`] implements [`Logic`](synced_protocol::link::Logic): a driver passes in events and the time, and takes out what
//! is to be sent. A proposal passes through these steps:
//!
//! 1. A frame arrives. If it violates the protocol or a hard limit, its connection is closed; other players are not affected.
//! 2. The proposal's size and rate are checked, what it spawns follows the game's [scenes](scene_rules), the game's own [`Rules`] are
//!    asked, and it is timestamped and appended to the log. A rejection at this point is decided after everything that was appended before.
//! 3. Once it is committed, [`World::apply`](synced_world::World::apply) accepts or rejects it.
//! 4. A change is published to every player, a rejection is sent to the player who proposed it, both in the order of the log.
//!
//! The live lane bypasses the log: each block of a datagram is checked against the world, and the datagram is timestamped and
//! relayed, at once or, with many players, in batches of a few milliseconds. The last live values of a player who leaves are
//! committed first.
//!
//! A server runs in a cluster ([`Server::clustered`]) or alone ([`Server::new`], [`Server::stored`]), which is a cluster with one
//! voter. Every server applies all commits and publishes them to its own players. Only the leader appends to the log and decides who
//! is in the session: the other servers ask it to, and repeat what is not decided when another server leads. The world knows each
//! player's last sequence number, so that a proposal is applied once. What is not in the log is either derived (sessions, tokens) or
//! replicated separately ([`cluster`]).

#[path = "gateway/admission.rs"]
mod admission;
#[path = "room/log/mod.rs"]
mod append_queue;
#[path = "admin/backup.rs"]
mod backup;
#[path = "room/log/change_queue.rs"]
mod change_queue;
pub mod cluster;
pub mod config;
#[path = "gateway/backlog.rs"]
mod connection;
#[path = "room/live/final_values.rs"]
mod final_values;
#[path = "gateway/mod.rs"]
mod frames;
#[path = "room/players/mod.rs"]
mod handshake;
#[path = "room/log/in_flight.rs"]
mod in_flight;
#[path = "room/live/validation.rs"]
mod input_validation;
#[path = "gateway/subscriptions.rs"]
mod interest;
#[path = "room/replication/join_snapshot.rs"]
mod join_snapshot;
#[path = "room/leader/mod.rs"]
mod leader_requests;
#[path = "room/live/mod.rs"]
mod live;
#[path = "room/live/catch_up.rs"]
mod live_catch_up;
#[path = "room/live/values.rs"]
mod live_values;
mod log_events;
#[path = "room/log/snapshot.rs"]
mod log_snapshot;
mod log_throttle;
#[path = "room/rules/mod_fuel.rs"]
mod mod_fuel;
#[path = "room/rules/mod_rules.rs"]
mod mod_rules;
#[path = "gateway/network_limits.rs"]
mod network_limits;
mod node_path;
mod outbox;
#[path = "gateway/pacing.rs"]
mod pacing;
#[path = "gateway/packet_loss.rs"]
mod packet_loss;
#[path = "room/mod.rs"]
mod publish;
mod rate_limit;
mod refusal_log;
#[path = "room/leader/registry.rs"]
mod registry;
#[path = "room/live/relay.rs"]
mod relay;
#[path = "gateway/relay_batch.rs"]
mod relay_batch;
#[path = "admin/players.rs"]
mod removal;
#[path = "admin/repair.rs"]
mod repair;
#[path = "room/log/restore.rs"]
mod restore;
#[path = "room/replication/publisher.rs"]
mod resume_buffer;
#[path = "room/rules/mod.rs"]
mod rules;
#[path = "room/rules/scene_rules/mod.rs"]
pub mod scene_rules;
#[path = "room/players/recent_redirects.rs"]
mod sent_elsewhere;
mod server;
mod session_clock;
#[path = "room/players/sessions.rs"]
mod sessions;
mod stats;
mod stop;
mod timers;
#[path = "room/players/resume_tokens.rs"]
mod tokens;
#[path = "room/live/trackers.rs"]
mod trackers;
#[path = "room/proposals.rs"]
mod undecided;
mod wait_for_log;
mod watch;

pub use admission::{Grant, TokenVerdict, TokenVerifier};
pub use cluster::{ClusterConfig, ClusterStats};
pub use config::{InputLimits, Limits, ServerConfig};
pub use mod_rules::ModRules;
pub use rate_limit::RateLimit;
pub use removal::Ban;
pub use restore::{RestoreError, StoredSession, encode_snapshot, read_snapshot, rebase_snapshot};
pub use rules::{RuleSet, Rules};
pub use server::Server;
pub use stats::{BlockRejections, Disconnects, SentTraffic, ServerCounters, ServerStats};
