//! How releases tell each other apart, and read each other's data.
//!
//! - A game and its server speak the same [`PROTOCOL_VERSION`].
//! - Stored data, and what servers send each other, starts with the number of its [`Format`]. Code
//!   works with the newest types only, whose later fields are marked with [`Since`].
//!
//! `CONTRIBUTING.md` lists the steps of a change.

mod format;
mod release;
mod since;

pub(crate) use self::since::{enter, own_format};
pub use self::{
    format::{Format, UnknownFormat},
    release::Release,
    since::Since,
};

/// The version of everything that a game and a server send each other.
pub const PROTOCOL_VERSION: u16 = 38;
