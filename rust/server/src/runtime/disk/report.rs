//! Reports the results of writes from the disk threads.

use std::{fmt, sync::Arc};

use synced_protocol::store::{StoredGroup, WriteId};

/// The last write that reached its requested durability, or the error that stopped all writes.
pub(super) type WriteResult = Result<WriteId, String>;

/// A loaded group, or the reason why it cannot be read.
pub(super) type LoadResult = Result<StoredGroup, String>;

/// A callback that receives write results.
#[derive(Clone)]
pub(super) struct WriteReport(Arc<dyn Fn(WriteResult) + Send + Sync>);

impl WriteReport {
    pub(super) fn new(report: impl Fn(WriteResult) + Send + Sync + 'static) -> Self {
        Self(Arc::new(report))
    }

    pub(super) fn send(&self, ended: WriteResult) {
        (self.0)(ended);
    }
}

impl fmt::Debug for WriteReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Report")
    }
}
