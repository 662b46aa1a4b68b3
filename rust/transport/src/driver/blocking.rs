//! Work that would block a driver.

use tokio::task::{JoinError, spawn_blocking};

use crate::clock;

/// Runs `work` on another thread. In lockstep it runs at once, because it takes no virtual time.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    if clock::is_virtual() {
        return Ok(work());
    }
    spawn_blocking(work).await
}
