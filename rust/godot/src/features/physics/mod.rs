//! Physics bodies shared by all players: one player simulates each body, and the others follow.
//!
//! [`PhysicsPass`] runs in each physics tick, before the game's scripts. The decision logic is in
//! `synced_client::physics`.

mod anchors;
mod body_list;
mod edge;
mod notices;
mod pass;
mod rest;
mod stall;
mod touch;

pub(crate) use body_list::BodyList;
pub(crate) use pass::PhysicsPass;
pub(crate) use touch::player_of;
