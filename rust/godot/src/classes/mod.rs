//! The classes that this extension adds to Godot.
//!
//! Each class is declared in its `mod.rs`. Its methods are in the neighboring files, and call into
//! the other modules of this crate.

mod access;
mod change_type;
mod context;
mod driver;
mod enums;
mod grab;
mod handles;
pub(crate) mod node;
mod optional;
mod samples;
pub(crate) mod session;
mod snap_zone;
mod spawner;
mod trajectory;
mod transaction;
mod xr_tools;
