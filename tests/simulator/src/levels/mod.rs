//! Players who enter, leave and reload levels, and the checks on their rounds and authorities.

mod referee;
mod visitor;

pub use self::{referee::LevelReferee, visitor::Visitor};
