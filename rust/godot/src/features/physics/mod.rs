//! Runs the logic of shared bodies, which is in `synced_physics`, in each physics tick.

mod areas;
mod pass;
mod rest;
pub(crate) mod scene;

pub(crate) use pass::BodyPass;
