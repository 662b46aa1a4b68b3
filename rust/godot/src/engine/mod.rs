//! Wrappers for the engine: Variants, properties, transforms, bodies and raw calls.
//! They do not access the session.

pub(crate) mod audio_input;
pub(crate) mod background_load;
pub(crate) mod cache;
mod collisions;
pub(crate) mod concealment;
pub(crate) mod difference;
pub(crate) mod directory;
pub(crate) mod docs_warning;
pub(crate) mod driven_body;
pub(crate) mod error_log;
pub(crate) mod file;
pub(crate) mod first_import;
pub(crate) mod game_server;
pub(crate) mod generator;
pub(crate) mod handle;
pub(crate) mod heap;
pub(crate) mod hierarchy;
mod invertible;
pub(crate) mod joints;
pub(crate) mod level_list;
pub(crate) mod math;
pub(crate) mod physics_interpolation;
pub(crate) mod placement;
pub(crate) mod pose;
pub(crate) mod project_settings;
pub(crate) mod property;
mod property_meaning;
pub(crate) mod property_path;
pub(crate) mod raw;
pub(crate) mod rigid_body;
pub(crate) mod room;
pub(crate) mod roots;
pub(crate) mod rpc;
pub(crate) mod shapes;
pub(crate) mod space;
pub(crate) mod spawnable_scene;
pub(crate) mod tick_stamp;
pub(crate) mod transfer;
pub(crate) mod transform_listener;
pub(crate) mod transplant;
pub(crate) mod typed;
mod value_check;
pub(crate) mod variant;
pub(crate) mod viewpoint;
#[cfg(windows)]
pub(crate) mod windows;
