//! The touches and contacts of the bodies that have `confirm_contacts` enabled.

pub(super) mod confirmed;
pub(super) mod local;
pub(super) mod records;
pub(super) mod report;
