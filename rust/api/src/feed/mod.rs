//! Carries the commits of rooms from the server's thread to the streams of the API.

mod publisher;
pub(crate) mod subscription;

pub use self::{publisher::FeedPublisher, subscription::Feed};
