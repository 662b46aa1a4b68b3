//! Games that load levels and change their trees, and the checks on nodes, rounds and authorities.

mod game;
mod objects;
mod places;
mod referee;

pub use self::{game::TreeGame, referee::LevelReferee};
