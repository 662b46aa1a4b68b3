//! Exports to JSON Lines files: `FOLDER/ROOM/00000001.jsonl` and so on.
//!
//! The id of the last line is the cursor, so the files cannot disagree with it. That is also why
//! they need no sync: after a power loss, the export continues from the lines that are left.

use std::{
    collections::BTreeMap,
    fmt,
    fs::{self, File, OpenOptions},
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

use synced_events::{Batch, Cursor, RoomName};
use synced_protocol::room::RoomCode;
use synced_world::World;

use super::sink::{Sink, SinkError};
use crate::{exit::Failure, files::lock};

/// The size above which a room's next file is begun.
const FILE_BYTES: u64 = 64_000_000;
/// The number of rooms whose newest file is remembered.
const REMEMBERED_ROOMS_MAX: usize = 65_536;
const EXTENSION: &str = "jsonl";

#[derive(Debug)]
pub(super) struct FileSink {
    folder: PathBuf,
    /// The file that each room was last written to, so that a batch need not list the folder.
    newest: BTreeMap<Option<RoomCode>, PathBuf>,
    /// Keeps other servers out of the folder.
    _lock: File,
}

impl FileSink {
    pub(super) fn open(folder: &Path) -> Result<Self, Failure> {
        let Some(lock) = lock(folder, ".lock")? else {
            return Err(Failure::configuration(format_args!(
                "another server exports to {}: give each server its own export.dir",
                folder.display()
            )));
        };
        Ok(Self {
            folder: folder.to_owned(),
            newest: BTreeMap::new(),
            _lock: lock,
        })
    }

    /// Returns a room's files by their number.
    fn files(&self, room: RoomName) -> io::Result<BTreeMap<u64, PathBuf>> {
        let folder = self.folder.join(room.to_string());
        fs::create_dir_all(&folder)?;
        let mut files = BTreeMap::new();
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let number = path
                .file_stem()
                .and_then(|stem| stem.to_str()?.parse().ok());
            if let Some(number) = number.filter(|_| path.extension() == Some(EXTENSION.as_ref())) {
                files.insert(number, path);
            }
        }
        Ok(files)
    }

    /// Returns the file to append to, or `None` if the room has none.
    fn file_with_space(&self, room: RoomName) -> io::Result<Option<PathBuf>> {
        let has_space = |path: &Path| fs::metadata(path).map(|file| file.len() < FILE_BYTES);
        if let Some(path) = self.newest.get(&room.0)
            && has_space(path).unwrap_or(false)
        {
            return Ok(Some(path.clone()));
        }
        let Some((number, path)) = self.files(room)?.pop_last() else {
            return Ok(None);
        };
        if has_space(&path)? {
            return Ok(Some(path));
        }
        // The next file must not outlast the end of this one.
        OpenOptions::new().append(true).open(path)?.sync_data()?;
        Ok(Some(self.path(room, number.saturating_add(1))))
    }

    fn path(&self, room: RoomName, number: u64) -> PathBuf {
        let folder = self.folder.join(room.to_string());
        folder.join(format!("{number:08}.{EXTENSION}"))
    }
}

impl fmt::Display for FileSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the folder {}", self.folder.display())
    }
}

impl Sink for FileSink {
    fn kind(&self) -> &'static str {
        "files"
    }

    fn is_shared(&self) -> bool {
        false
    }

    fn check(&mut self) -> Result<(), SinkError> {
        Ok(())
    }

    fn cursor(&mut self, room: RoomName) -> Result<Option<Cursor>, SinkError> {
        for path in self.files(room)?.values().rev() {
            let mut file = OpenOptions::new().read(true).write(true).open(path)?;
            let length = file.metadata()?.len();
            // A crash or a full disk can leave half a line.
            let end = line_start(&mut file, length)?;
            file.set_len(end)?;
            if end > 0 {
                let start = line_start(&mut file, end - 1)?;
                let mut line = Vec::new();
                file.seek(SeekFrom::Start(start))?;
                file.read_to_end(&mut line)?;
                let damaged = || {
                    format!(
                        "the last line of {} is not an event: remove it",
                        path.display()
                    )
                };
                return Ok(Some(id_of(&line).ok_or_else(damaged)?));
            }
        }
        Ok(None)
    }

    fn write(
        &mut self,
        room: RoomName,
        expected: Option<Cursor>,
        batch: &Batch,
        _: &World,
    ) -> Result<bool, SinkError> {
        if batch.events.is_empty() {
            return Ok(true);
        }
        let path = match self.file_with_space(room)? {
            Some(path) => path,
            // Someone has removed all files, and the new ones must begin with a snapshot.
            None if expected.is_some() => return Ok(false),
            None => self.path(room, 1),
        };
        let lines = batch.events.join("\n") + "\n";
        crate::files::private()
            .create(true)
            .append(true)
            .open(&path)?
            .write_all(lines.as_bytes())?;
        if self.newest.len() >= REMEMBERED_ROOMS_MAX {
            self.newest.clear();
        }
        self.newest.insert(room.0, path);
        Ok(true)
    }
}

fn id_of(line: &[u8]) -> Option<Cursor> {
    #[derive(serde::Deserialize)]
    struct Event<'a> {
        id: &'a str,
    }
    serde_json::from_slice::<Event<'_>>(line)
        .ok()?
        .id
        .parse()
        .ok()
}

/// Returns the offset after the last line break before `end`, or 0 if there is none.
fn line_start(file: &mut File, mut end: u64) -> io::Result<u64> {
    let mut buffer = [0; 8192];
    while end > 0 {
        let start = end.saturating_sub(buffer.len() as u64);
        let chunk = &mut buffer[..(end - start) as usize];
        file.seek(SeekFrom::Start(start))?;
        file.read_exact(chunk)?;
        if let Some(index) = chunk.iter().rposition(|byte| *byte == b'\n') {
            return Ok(start + index as u64 + 1);
        }
        end = start;
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cursor_is_that_of_the_last_whole_line() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().join("export");
        let mut sink = FileSink::open(&folder).unwrap();
        FileSink::open(&folder).unwrap_err();
        let room = RoomName(None);
        assert_eq!(sink.cursor(room).unwrap(), None);

        let line = |index: u64| {
            format!(
                "{{\"id\":\"{index}-0-0\",\"data\":\"{}\"}}\n",
                "x".repeat(20_000)
            )
        };
        let (first, second) = (
            folder.join("default/00000001.jsonl"),
            folder.join("default/00000002.jsonl"),
        );
        fs::write(&first, line(1) + &line(2)).unwrap();
        for (text, index) in [(line(3), 3), (line(3)[..10_000].to_owned(), 2)] {
            fs::write(&second, text).unwrap();
            assert_eq!(sink.cursor(room).unwrap().unwrap().index.0, index);
        }
        assert_eq!(fs::read(&second).unwrap(), b"");
        fs::write(&second, "text\n").unwrap();
        assert!(
            sink.cursor(room)
                .unwrap_err()
                .to_string()
                .contains("00000002.jsonl")
        );
    }
}
