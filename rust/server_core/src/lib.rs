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

mod admission;
mod append_queue;
mod backup;
mod change_queue;
pub mod cluster;
pub mod config;
mod connection;
mod final_values;
mod frames;
mod handshake;
mod in_flight;
mod input_validation;
mod interest;
mod join_snapshot;
mod leader_requests;
mod live;
mod live_catch_up;
mod live_values;
mod log_events;
mod log_snapshot;
mod log_throttle;
mod mod_fuel;
mod mod_rules;
mod network_limits;
mod node_path;
mod outbox;
mod pacing;
mod packet_loss;
mod publish;
mod rate_limit;
mod refusal_log;
mod registry;
mod relay;
mod relay_batch;
mod removal;
mod repair;
mod restore;
mod resume_buffer;
mod rules;
pub mod scene_rules;
mod sent_elsewhere;
mod server;
mod session_clock;
mod sessions;
mod stats;
mod stop;
mod timers;
mod tokens;
mod trackers;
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
