//! Optional features on top of replication. Each feature owns its state.

pub(crate) mod grab;
pub(crate) mod physics;
pub(crate) mod tracking;
pub(crate) mod xr_tools;
