//! The classes that this extension adds to Godot.
//!
//! Each class is declared in its `mod.rs`. Its methods are in the files beside that, and call the modules of this crate.

mod access;
mod change_type;
mod driver;
pub(crate) mod enums;
pub(crate) mod grab;
pub(crate) mod node;
pub(crate) mod optional;
mod samples;
pub(crate) mod session;
pub(crate) mod snap_zone;
pub(crate) mod spawner;
mod trajectory;
mod transaction;
pub(crate) mod xr_tools;
