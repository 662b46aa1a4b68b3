//! The client's logic for one player, without I/O.
//!
//! A [`Session`] handles network events and the game's commands, and returns data to send and
//! events for the game. [`session_channel()`] connects the game's thread to the network's thread.
//!
//! | module | content |
//! |---|---|
//! | [`session`] | handshake, snapshot, commits, failover and reconnection |
//! | [`command`], [`event`] | commands from the game, and events for the game |
//! | [`mod@session_channel`] | passes commands and events between threads without blocking |
//! | [`spectator`] | turns a recording into the events of a session |
//! | [`RoomBrowser`] | lists the public rooms of a game |
//! | [`LateReporter`] | reports a player after the session has ended |
//! | [`cache`] | the rooms that the player has visited |
//! | [`messages`] | bytes to and from other players, outside the log |
//! | [`feed`] | samples of a tracked controller |
//! | [`reconcile`] | client-side prediction of the player's own writes |
//! | [`playout`] | jitter buffer, interpolation and extrapolation of other players' live data |
//! | [`voice`] | frames of speech, to and from an audio thread |
//! | [`clock`] | clock synchronization with the server |
//! | [`stats`] | counters and measurements |
//! | [`inspection`] | bytes by node and recent changes, for a debugger |

mod backoff;
pub mod cache;
pub mod clock;
mod cluster_view;
pub mod command;
pub mod config;
mod connections;
mod downstream;
pub mod event;
mod event_queue;
pub mod feed;
mod held_commands;
pub mod inspection;
mod interests;
mod late_reporter;
pub mod limits;
pub mod messages;
mod observers;
pub mod player_data;
mod player_reports;
pub mod playout;
mod presence;
mod proposals;
pub mod reconcile;
mod repairs;
mod replica;
mod report;
mod room_browser;
mod room_choice;
pub mod rounds;
mod server_discovery;
pub mod session;
pub mod session_channel;
pub mod spectator;
pub mod stats;
mod suspension;
pub mod teleport;
mod upstream;
mod validation;
pub mod voice;
mod world_diff;
mod world_transfer;

pub use config::{LiveConfig, PlayoutConfig, RetryPolicy, SessionConfig};
pub use event_queue::MemoryGauge;
pub use feed::TrackerFeed;
pub use held_commands::Span;
pub use late_reporter::{FormerSession, LateReporter};
pub use messages::{MessageQueue, OutgoingMessage, ReceivedMessage};
pub use proposals::check_sizes;
pub use room_browser::RoomBrowser;
pub use session::Session;
pub use session_channel::{NetworkSession, SessionChannel, session_channel};
pub use upstream::TrackerDemand;
