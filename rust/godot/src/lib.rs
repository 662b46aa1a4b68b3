//! The GDExtension: Godot classes over client, transport and server.
//!
//! ```text
//! network thread                         | main thread
//!   client session <-> session channel <-|-> frame::EarlyFrame: apply, playout
//!   server (when hosting)                |   ... the game's own scripts ...
//! capture threads -> rings --------------|-> frame::LateFrame: binding, tracking, grab, xr_tools, change_detection
//! ```
//! `state` is what the main thread knows of the session. It runs no script. The passes of a frame borrow it shortly, and do
//! whatever may run a script while nothing is borrowed. `classes` has what a game's developer sees.
//!
//! A script may free any node, and released libraries do not check that at each call of the engine. So after whatever may run a
//! script, a node is looked up by its id again, or asked whether it `is_instance_valid()`.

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
