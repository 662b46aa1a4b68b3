//! Players who enter, leave and reload levels, and the checks on rounds, authorities and things.

mod hands;
mod places;
mod referee;
mod visitor;

pub use self::{referee::LevelReferee, visitor::Visitor};
