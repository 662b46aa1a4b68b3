//! The GDExtension: Godot classes built on the client, transport and server crates.
//!
//! ```text
//! network thread                         | main thread
//!   client session <-> session channel <-|-> frame::EarlyFrame: apply, playout
//!   server (when hosting)                |   ... the game's own scripts ...
//! capture threads -> rings --------------|-> frame::LateFrame: binding, tracking, grab, xr_tools, change_detection
//! ```
//! `state` is the main thread's view of the session, and never runs a script. The per-frame passes
//! borrow it briefly, and release it before doing anything that may run a script. `classes`
//! contains the API that game developers see.
//!
//! A script may free any node, and release builds do not check for that on each engine call. After
//! anything that may run a script, look the node up by id again or check `is_instance_valid()`.

#![allow(unreachable_pub, reason = "what gdext generates for a class is public")]

mod classes;
mod engine;
mod entry;
mod features;
mod receive;
mod scene;
mod send;
mod session;
mod state;
mod tracker;
