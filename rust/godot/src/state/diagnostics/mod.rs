//! Measurements, and what has been reported to the developer.

pub(super) mod debug_log;
pub(super) mod frame_stats;
pub(super) mod link_meter;
pub(super) mod reported;
