//! How programs of different releases understand each other, and each other's data.
//!
//! Every addition to a message is one of the [`Features`]. Code works with the newest types only,
//! and an encoder leaves out what its reader lacks:
//!
//! - A connection has the [`Dialect`] that follows from the [`Offer`]s of its two ends.
//! - Stored data, and what servers send each other, starts with the number of its [`Format`].
//!
//! `CONTRIBUTING.md` lists the steps of a change.

mod features;
mod format;
mod offer;
mod release;

pub(crate) use self::features::frozen;
pub use self::{
    features::{Features, NewField, NewKind},
    format::{Format, UnknownFormat},
    offer::{BASELINE_PROTOCOL, Dialect, Offer, PROTOCOL_VERSION},
    release::Release,
};

/// Whether this build stands in for the previous release. Until the first release, the baseline has
/// no commit of its own, because one feature always follows it.
const IS_BASELINE: bool = cfg!(feature = "baseline");
