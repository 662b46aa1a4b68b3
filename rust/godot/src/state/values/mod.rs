//! The synced properties, their times, and the changes that are not confirmed yet.

pub(super) mod live_property;
pub(super) mod live_streams;
pub(super) mod stray_write;
pub(super) mod synced_property;
