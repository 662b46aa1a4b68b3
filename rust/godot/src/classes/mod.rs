//! The classes that this extension adds to Godot.
//!
//! Each class is declared in its `mod.rs`, and its methods are in the neighboring files. They get
//! the session from `context`, and pass it to the lower layers. Those layers do not import the
//! classes, and use the traits that `handles` implements instead.

mod access;
mod avatar_monitor;
mod change_type;
mod context;
pub(crate) mod debugger;
mod driver;
mod enums;
mod grab;
mod hand_pointer;
mod handles;
mod late_setting;
pub(crate) mod node;
mod optional;
mod peer;
mod player_data;
mod poser;
mod rig_follower;
mod samples;
pub(crate) mod session;
mod socket;
mod spawner;
mod trajectory;
mod transaction;
pub(crate) mod voice;
mod xr_tools;
