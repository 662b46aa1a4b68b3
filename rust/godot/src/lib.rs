//! The GDExtension: Godot classes built on the client, transport and server crates.
//!
//! ```text
//! network thread                         | main thread
//!   client session <-> session channel <-|-> EarlyFrame: apply, playout
//!   server (when hosting)                |   ... the game's own scripts ...
//! capture threads -> rings --------------|-> LateFrame: binding, features, change detection
//! ```
//! The folders are layers. Each one imports only the layers below it:
//!
//! ```text
//! classes   the API that game developers see
//! session   starting a session, the passes of a frame, settings, statistics
//! features  physics, grabs, XR Tools, controller tracking, voice
//! send      local changes, RPCs and spawns become proposals and live values
//! receive   commits, RPCs and live values are applied to the scene
//! scene     binding, instantiating, reparenting and removing nodes
//! state     the main thread's view of the session; never runs a script
//! tracker   controller sources in the engine
//! engine    Variants, properties, transforms, bodies and raw calls
//! ```
//! A `SessionHandle` is passed down as an argument. A function borrows the state through it
//! briefly, and releases the borrow before doing anything that may run a script.
//!
//! A script may free any node, and release builds do not check for that on each engine call. After
//! anything that may run a script, look the node up by id again or check `is_instance_valid()`.

#![allow(
    unreachable_pub,
    reason = "gdext generates public items for each class"
)]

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
