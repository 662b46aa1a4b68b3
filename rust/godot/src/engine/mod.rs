//! Wrappers for the engine: Variants, properties, transforms, bodies and raw calls.
//! They do not access the session.

pub(crate) mod directory;
pub(crate) mod math;
pub(crate) mod physics_interpolation;
pub(crate) mod pose;
pub(crate) mod property;
mod property_meaning;
pub(crate) mod raw;
pub(crate) mod rigid_body;
pub(crate) mod rpc;
pub(crate) mod spawnable_scene;
pub(crate) mod transplant;
pub(crate) mod typed;
mod value_check;
pub(crate) mod variant;
