//! Keeps the scene tree consistent with the session: binding, instantiation, parents and
//! removal of nodes.

pub(crate) mod advice;
pub(crate) mod arrival;
pub(crate) mod audience;
pub(crate) mod authored;
pub(crate) mod authored_record;
pub(crate) mod binding;
pub(crate) mod built;
pub(crate) mod confirm;
pub(crate) mod confirmed_write;
pub(crate) mod declaration;
pub(crate) mod deferred;
pub(crate) mod departure;
pub(crate) mod digest;
pub(crate) mod dropping;
mod game;
pub(crate) mod hosting;
pub(crate) mod instance;
pub(crate) mod instantiate;
pub(crate) mod last_values;
pub(crate) mod levels;
pub(crate) mod listeners;
pub(crate) mod owner_only;
pub(crate) mod parts;
pub(crate) mod player_data;
pub(crate) mod pool;
mod pool_name;
pub(crate) mod report;
pub(crate) mod reshape;
pub(crate) mod returning;
pub(crate) mod scene_export;
pub(crate) mod shift;
pub(crate) mod spawn_pose;
pub(crate) mod spawn_properties;
pub(crate) mod stray_writes;
pub(crate) mod targets;
pub(crate) mod unseen;
pub(crate) mod view;

pub(crate) use synced_scene::tree;
