//! Stores the rooms that this device has visited, in one file per game, server and room.
//!
//! The network thread reads files while it joins, and short-lived threads write and delete them.
//! Several instances of a game can share the folder without locks, because a file is replaced only
//! by renaming a complete one.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use synced_client::cache::{CacheFault, CacheLabel, CachedRoom, RoomCopy, RoomStore};
use synced_protocol::{message::Game, room::RoomCode};
use synced_transport::worker::{self, Worker};

use super::server_log;
use crate::engine::heap::SessionMemory;

/// The upper limit of `cache_size_mb`.
const SIZE_MB_MAX: i64 = 1_024;
/// How long a join waits for its room to be written, after the previous session has just left it.
const WRITE_WAIT_MAX: Duration = Duration::from_secs(2);

static WRITES: Mutex<Writes> = Mutex::new(Writes {
    pending: Vec::new(),
    last: None,
});
static WRITTEN: Condvar = Condvar::new();

/// The changes that this process has yet to make to the folder.
struct Writes {
    /// The files that are being replaced, or the folder if it is being cleared.
    pending: Vec<PathBuf>,
    /// Each thread first joins the previous one, so changes happen in order.
    last: Option<Worker<()>>,
}

/// Validates the `cache_size_mb` property, and returns it in bytes.
pub(crate) fn size_bytes(given: i64) -> Result<usize, String> {
    (0..=SIZE_MB_MAX)
        .contains(&given)
        .then_some((given as usize) << 20)
        .ok_or_else(|| format!("cache_size_mb is {given}: choose 0 to {SIZE_MB_MAX}"))
}

/// Starts to delete all stored rooms.
pub(crate) fn clear(folder: PathBuf) {
    write_later(folder, |folder| evict(folder, 0));
}

/// Waits until everything is written. Only for use when the game exits.
pub(crate) fn finish() {
    let last = writes().last.take();
    _ = last.map(Worker::join);
}

/// The files of one game on one server.
#[derive(Debug)]
pub(super) struct RoomFiles {
    folder: PathBuf,
    /// The limit for the whole folder.
    bytes_max: usize,
    /// The label of the default room.
    label: CacheLabel,
    memory: SessionMemory,
}

impl RoomFiles {
    pub(super) const fn new(
        folder: PathBuf,
        bytes_max: usize,
        game: Game,
        server: String,
        memory: SessionMemory,
    ) -> Self {
        Self {
            folder,
            bytes_max,
            label: CacheLabel {
                game,
                server,
                room: None,
            },
            memory,
        }
    }

    fn prefix(&self) -> String {
        format!("{:016x}-", self.label.origin())
    }

    fn file(&self, room: Option<RoomCode>) -> (PathBuf, CacheLabel) {
        let name = room.map_or_else(|| "default".to_owned(), |code| code.to_string());
        (
            self.folder.join(format!("{}{name}.room", self.prefix())),
            CacheLabel {
                room,
                ..self.label.clone()
            },
        )
    }
}

impl RoomStore for RoomFiles {
    fn rooms(&mut self) -> Vec<Option<RoomCode>> {
        // A write that ends in between is in at least one of the lists.
        let (pending, prefix) = (writes().pending.clone(), self.prefix());
        let stored = fs::read_dir(&self.folder)
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        let room = |path: PathBuf| match path
            .file_name()?
            .to_str()?
            .strip_prefix(&prefix)?
            .strip_suffix(".room")?
        {
            "default" => Some(None),
            code => code.parse().ok().map(Some),
        };
        stored.chain(pending).filter_map(room).collect()
    }

    fn load(&mut self, room: Option<RoomCode>) -> Option<CachedRoom> {
        let (path, label) = self.file(room);
        worker::call_all();
        drop(
            WRITTEN.wait_timeout_while(writes(), WRITE_WAIT_MAX, |writes| {
                writes.pending.iter().any(|other| path.starts_with(other))
            }),
        );
        let (file, mut bytes) = (File::open(&path).ok()?, Vec::new());
        // The limit may have been lowered since the file was written.
        file.take(self.bytes_max as u64 + 1)
            .read_to_end(&mut bytes)
            .ok()
            .filter(|count| *count <= self.bytes_max)?;
        let reason = match CachedRoom::decode(&bytes, &label) {
            Ok(room) => {
                _ = File::options()
                    .write(true)
                    .open(&path)
                    .and_then(|file| file.set_modified(SystemTime::now()));
                return Some(room);
            }
            Err(CacheFault::Damaged) => Some("is damaged"),
            Err(CacheFault::Foreign) => Some("belongs to another game, server or room"),
            // This is expected after each update of the game.
            Err(CacheFault::Outdated) => None,
        };
        _ = fs::remove_file(&path);
        if let Some(reason) = reason {
            server_log::warn(format!(
                "the cache file {} {reason}, and was discarded. The room is downloaded again",
                path.display()
            ));
        }
        None
    }

    fn save(&mut self, room: Option<RoomCode>, copy: RoomCopy) {
        let ((path, label), folder, bytes_max) =
            (self.file(room), self.folder.clone(), self.bytes_max);
        let memory = self.memory.clone();
        write_later(path, move |path| {
            // A save that outlasts its session is the last owner of the world, which goes first.
            let (_memory, copy) = (memory, copy);
            replace(path, |write| copy.encode(&label, bytes_max, write).is_ok())?;
            evict(&folder, bytes_max as u64)
        });
    }
}

fn writes() -> MutexGuard<'static, Writes> {
    WRITES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Changes `path` on another thread, after all earlier changes.
fn write_later(path: PathBuf, change: impl FnOnce(&Path) -> io::Result<()> + Send + 'static) {
    let mut all = writes();
    let (previous, own) = (all.last.take(), path.clone());
    let thread = Worker::spawn("synced-cache", move || {
        _ = previous.map(Worker::join);
        if let Err(error) = change(&own) {
            server_log::warn(format!(
                "cannot update the cache at {}: {error}. Make that folder writable, or set \
                     cache_size_mb to 0",
                own.display()
            ));
        }
        let mut all = writes();
        if let Some(index) = all.pending.iter().position(|other| *other == own) {
            all.pending.remove(index);
        }
        WRITTEN.notify_all();
    });
    all.last = thread.ok().inspect(|_| all.pending.push(path));
}

/// Replaces a file atomically with what `encode` writes, or removes it if that returns false. It
/// is not synced, because the checksum reveals a lost write.
fn replace(path: &Path, encode: impl FnOnce(&mut dyn FnMut(&[u8])) -> bool) -> io::Result<()> {
    let unique = u64::from_le_bytes(synced_transport::random_bytes().map_err(io::Error::other)?);
    let draft = path.with_extension(format!("{unique:016x}.draft"));
    // A room that is too small to be stored creates no file.
    let mut file = None;
    let is_encoded = encode(&mut |bytes| {
        let open = file.take().unwrap_or_else(|| create_private(&draft));
        file = Some(open.and_then(|mut open| open.write_all(bytes).map(|()| open)));
    });
    let closed = file.transpose().map(drop);
    closed
        .and_then(|()| {
            if is_encoded {
                allow_missing(fs::rename(&draft, path))
            } else {
                remove(&draft).and_then(|()| remove(path))
            }
        })
        .inspect_err(|_| _ = fs::remove_file(&draft))
}

fn create_private(path: &Path) -> io::Result<File> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mut options = crate::engine::file::private();
    options.write(true).create_new(true).open(path)
}

/// Deletes the least recently used files until the rest fits, including drafts left by a crash.
fn evict(folder: &Path, bytes_max: u64) -> io::Result<()> {
    let describe = |entry: fs::DirEntry| {
        let metadata = entry.metadata().ok().filter(fs::Metadata::is_file)?;
        Some((
            metadata.modified().ok()?,
            metadata.len().max(1),
            entry.path(),
        ))
    };
    let mut files: Vec<_> = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(describe)
        .collect();
    files.sort_unstable();
    let mut total = 0;
    files.iter().rev().try_for_each(|(_, bytes, path)| {
        total += bytes;
        if total > bytes_max {
            remove(path)
        } else {
            Ok(())
        }
    })
}

fn remove(path: &Path) -> io::Result<()> {
    allow_missing(fs::remove_file(path))
}

/// Another instance of the game may delete any file at any time.
fn allow_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| {
        if error.kind() == io::ErrorKind::NotFound {
            Ok(())
        } else {
            Err(error)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_writers_leave_whole_files_and_the_least_recently_used_go_first() -> io::Result<()>
    {
        let temporary = tempfile::tempdir()?;
        let folder = temporary.path().to_owned();
        let shared = &folder.join("shared.room");
        let write = |byte: u8| {
            (0..50).all(|_| {
                let replaced = replace(shared, |write| {
                    write(&[byte; 50_000]);
                    true
                });
                let read = replaced.and_then(|()| fs::read(shared));
                read.map_or(cfg!(windows), |bytes| bytes == [bytes[0]; 50_000])
            })
        };
        assert!(std::thread::scope(|scope| [1, 2, 3]
            .map(|byte| scope.spawn(move || write(byte)))
            .into_iter()
            .all(|writer| writer.join().is_ok_and(|is_whole| is_whole))));

        for (name, age) in [("old.room", 30), ("crashed.draft", 20), ("recent.room", 10)] {
            let mut file = File::create(folder.join(name))?;
            file.write_all(&[0; 1_000])?;
            file.set_modified(SystemTime::now() - Duration::from_secs(age * 60))?;
        }
        evict(&folder, 51_999)?;
        assert!(shared.exists() && folder.join("recent.room").exists());
        assert_eq!(fs::read_dir(&folder)?.count(), 2);
        evict(&folder, 0)?;
        fs::remove_dir(&folder)
    }

    #[test]
    fn the_size_is_limited() {
        assert_eq!([0, 1_024].map(size_bytes), [Ok(0), Ok(1 << 30)]);
        assert!(size_bytes(-1).is_err() && size_bytes(1_025).is_err());
    }
}
