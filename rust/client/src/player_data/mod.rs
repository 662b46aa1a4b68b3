//! The game's side of [players' own data](synced_protocol::player_data), without the engine.
//!
//! [`Mirrors`] holds what the room has confirmed. A [`Section`] holds the values that the game's
//! scripts see, and decides when they are sent, replaced or saved on the device.

mod mirrors;
mod section;
#[cfg(test)]
mod tests;

pub use self::{
    mirrors::{Mirror, Mirrors},
    section::{Link, Notice, Section, SectionSpec},
};
