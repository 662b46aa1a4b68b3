//! Shows `synced_physics::Arbiter` the colliders that players move, and casts instant shots.

mod colliders;
pub(crate) mod confirmed;
mod pass;
mod shots;
pub(crate) mod signals;
pub(crate) mod state;

pub(crate) use colliders::Colliders;
pub(crate) use pass::run;
pub(crate) use shots::shoot;
