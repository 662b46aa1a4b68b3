//! A server in a cluster that serves one session together.
//!
//! The log is replicated with Raft. Every message between servers has a header `[version u8][kind u8][hlc u64 LE]`,
//! with these kinds:
//! - 0, Raft;
//! - 1, the latest live values of the sender's players, so that all servers have them for newcomers;
//! - 2, clock synchronization. Only these are accepted whatever their timestamp is: they are what clocks are compared by;
//! - 3, the members of the cluster;
//! - 4 and 5, requests to the leader on behalf of players, and its replies;
//! - 6, the number of the sender's players;
//!
//! A datagram that begins with 2 instead is one that a player has sent, in the form in which other players receive it.
//!
//! Operators send requests in JSON: `{"do":"status"}`, `{"do":"transfer","to":2}` (without `to`, the server that has most of
//! the log), `{"do":"drain"}` (sends this server's players to the others), `{"do":"add","servers":[{"server":6,"peer":"host:port","players":"host:port"}]}`,
//! `{"do":"remove","servers":[6,7]}`.
//! The response is `{"ok": ..}` or `{"error": "what to do"}`, with `leader` and
//! `leader_address` if another server must be asked.

#[path = "clock/samples.rs"]
mod clock;
pub mod config;
mod envelope;
mod load;
mod log;
mod peers;
mod probe;
mod relayed;
#[path = "../admin/mod.rs"]
mod requests;
mod routing;
mod server;
#[path = "clock/mod.rs"]
mod session_time;
#[path = "../room/live/replication.rs"]
mod standby;
mod stats;
#[path = "clock/time_sync.rs"]
mod time_sync;
#[path = "../room/leader_link.rs"]
mod upstream;
#[path = "clock/wall_clock.rs"]
mod wall_clock;

pub use config::ClusterConfig;
pub use envelope::PEER_ENVELOPE_VERSION;
pub(crate) use log::{LogEvent, ReplicatedLog};
pub use stats::{ClusterStats, PeerCounters, PeerStats};
