//! The game's side of [players' own data](synced_protocol::player_data), without the engine.
//!
//! [`Mirrors`] holds what the room has confirmed, and [`Save`] what the device has. A [`Section`]
//! holds the values that the game's scripts see, and decides when they are sent, replaced or saved.

mod change;
mod mirrors;
mod save;
mod section;
mod spec;
#[cfg(test)]
mod tests;

pub use self::{
    change::{Change, Files, Values},
    mirrors::{Mirror, Mirrors},
    save::{OwnStep, Report, Save, SaveFault, Ticket},
    section::{Link, Notice, Section},
    spec::SectionSpec,
};
