//! The metrics of the folder that holds a server's rooms, and of its disk.

use std::{
    fs::{self, DirEntry},
    path::{Path, PathBuf},
};

use prometheus_client::metrics::gauge::Gauge;
use synced_api::Monitor;

/// The folder is measured in only one of this many updates, because it can have a file per room.
const UPDATES_PER_MEASUREMENT: u64 = 30;

#[derive(Debug, Default)]
pub(super) struct DiskMetrics {
    folder: PathBuf,
    #[cfg(unix)]
    free: Gauge,
    used: Gauge,
    updates: u64,
}

impl DiskMetrics {
    pub(super) fn register(folder: &Path, monitor: &Monitor) -> Self {
        let metrics = Self {
            folder: folder.to_owned(),
            ..Self::default()
        };
        #[cfg(unix)]
        monitor.register(
            "disk_free_bytes",
            "The space that the server can still use on the disk of its data folder",
            metrics.free.clone(),
        );
        monitor.register(
            "data_folder_bytes",
            "The size of the files in the data folder",
            metrics.used.clone(),
        );
        metrics
    }

    /// Call once per second, but not on the server's thread.
    pub(super) fn update(&mut self) {
        let set = |gauge: &Gauge, bytes: u64| gauge.set(bytes.try_into().unwrap_or(i64::MAX));
        #[cfg(unix)]
        if let Ok(disk) = rustix::fs::statvfs(&self.folder) {
            set(&self.free, disk.f_bavail.saturating_mul(disk.f_frsize));
        }
        if self.updates.is_multiple_of(UPDATES_PER_MEASUREMENT) {
            set(&self.used, folder_bytes(&self.folder));
        }
        self.updates += 1;
    }
}

/// Follows no links, and skips the files that the store deletes meanwhile.
fn folder_bytes(folder: &Path) -> u64 {
    let bytes = |entry: DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => folder_bytes(&entry.path()),
        metadata => metadata.map_or(0, |metadata| metadata.len()),
    };
    fs::read_dir(folder).map_or(0, |entries| entries.flatten().map(bytes).sum())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn the_size_includes_subfolders_and_follows_their_growth() {
        let folder = tempfile::tempdir().unwrap();
        let monitor = Monitor::new(Arc::default(), Arc::default());
        let mut metrics = DiskMetrics::register(folder.path(), &monitor);
        fs::write(folder.path().join("mark"), [0; 20]).unwrap();
        metrics.update();
        assert_eq!(metrics.used.get(), 20);
        fs::create_dir(folder.path().join("replica")).unwrap();
        fs::write(folder.path().join("replica/log"), [0; 300]).unwrap();
        (0..UPDATES_PER_MEASUREMENT).for_each(|_| metrics.update());
        assert_eq!(metrics.used.get(), 320);
    }
}
