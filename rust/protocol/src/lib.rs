//! The types that all other crates share, and their wire format.
//!
//! - Messages: [`message`], [`mutation`], [`update`], [`view`] and [`value`] for the confirmed
//!   lane, [`live`] and [`input`] for the live lane.
//! - [`messaging`] carries opaque bytes between players, outside the log.
//! - Encoding: [`wire`] is the protocol specification. [`control`] and [`live`] implement it.
//! - Anti-entropy: [`sketch`] finds the differences between two replicas.
//! - Driver interfaces: [`link`] connects the logic to the transport. [`peer`], [`store`] and
//!   [`replica`] connect a server to the rest of its cluster and to its disk.
//! - Resource limits: [`limits`]. For any input, every decoder returns a value or a
//!   [`DecodeError`](error::DecodeError), and allocates within a fixed [`memory`] budget.
//!
//! This crate does no I/O and never reads a clock.
//!
//! ```
//! use synced_protocol::{
//!     control,
//!     id::{ClientSeq, NodeId, PropertyId},
//!     message::ClientMessage,
//!     mutation::Mutation,
//!     value::Value,
//! };
//!
//! let paint = Mutation::SetProperties {
//!     node: NodeId::derived(NodeId::ROOT, "Main/Cup"),
//!     properties: vec![(PropertyId(0), Value::Color([1.0, 0.5, 0.0, 1.0]))],
//! };
//! let proposal = ClientMessage::Propose { seq: ClientSeq(1), transaction: paint.into() };
//! let frame = control::encode(&proposal)?;
//! assert_eq!(control::decode(&frame), Ok(proposal));
//! # Ok::<(), synced_protocol::error::DecodeError>(())
//! ```

pub mod attachment;
pub mod bits;
mod body_value;
mod bounded;
pub mod bundle;
pub mod bytes_io;
pub mod contact;
pub mod control;
pub mod curve;
pub mod dormant;
pub mod edit;
mod entry;
pub mod error;
pub mod game_server;
pub mod hexadecimal;
pub mod hlc;
pub mod id;
pub mod identity;
pub mod input;
pub mod intent;
pub mod internal_error;
pub mod latency;
pub mod limits;
pub mod link;
pub mod live;
pub mod log_throttle;
pub mod maintenance;
pub mod memory;
pub mod message;
pub mod messaging;
pub mod moderation;
pub mod mutation;
pub mod network;
pub mod note;
mod origin;
mod parent_ref;
pub mod peer;
pub mod player_data;
pub mod player_report;
pub mod presence;
pub mod price;
pub mod push;
pub mod rate_limit;
pub mod refusal;
pub mod replica;
pub mod room;
pub mod room_part;
pub mod scene_file;
mod scratch;
pub mod services;
pub mod short_text;
pub mod simulation;
pub mod sketch;
pub mod store;
pub mod time;
pub mod typed;
pub mod update;
pub mod value;
pub mod versions;
pub mod view;
pub mod voice;
pub mod whereabouts;

#[doc = include_str!("wire.md")]
pub mod wire {}
