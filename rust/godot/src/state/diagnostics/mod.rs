//! Measurements, and data for messages to the developer.

pub(super) mod debug_log;
pub(super) mod frame_parts;
pub(super) mod frame_stats;
pub(super) mod link_meter;
