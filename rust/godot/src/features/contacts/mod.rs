//! Shows `synced_physics::Arbiter` the colliders that players move, and casts instant shots.

mod colliders;
mod pass;
mod shots;

pub(crate) use colliders::Colliders;
pub(crate) use pass::run;
pub(crate) use shots::shoot;
