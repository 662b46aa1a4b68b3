//! Physics bodies that all players share: who simulates which, and how the others follow.
//!
//! [`PhysicsPass`] runs in each physics tick, before the game's scripts. What it decides is in `synced_client::physics`.

mod body_list;
mod pass;
mod rest;
mod touch;

pub(crate) use body_list::BodyList;
pub(crate) use pass::PhysicsPass;
