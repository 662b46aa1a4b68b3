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

mod access;
mod alloc_count;
mod apply;
mod binding;
mod call;
mod carried;
mod change_detection;
mod change_type;
mod classes;
mod confirmed_write;
mod declaration;
mod departure;
mod digest;
mod directory;
mod engine;
mod entry;
mod enums;
mod frame;
mod grab;
mod host_check;
mod instantiate;
mod jumps;
mod math;
mod mods;
mod monitors;
mod network;
mod network_conditions;
mod optional;
mod options;
mod physics;
mod physics_interpolation;
mod playout;
mod pool;
mod pool_name;
mod pose;
mod property;
mod property_meaning;
mod propose;
mod replication_config;
mod report;
mod retry;
mod returning;
mod samples;
mod scene_export;
mod server_log;
mod settings;
mod spawn;
mod spawn_pose;
mod spawn_properties;
mod spawnable_scene;
mod state;
mod statistics;
mod teleport;
mod tracker;
mod tracking;
mod transplant;
mod typed;
mod value_check;
mod variant;
mod written;
mod xr_tools;
