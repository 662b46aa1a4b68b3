//! Keeps the blocked identities in a text file, with one identity and name per line.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use synced_protocol::{hexadecimal, identity::PlayerIdentity};
use synced_transport::worker::Worker;

use crate::engine::file;

/// The name that each blocked player had at that time.
pub(super) type Names = BTreeMap<PlayerIdentity, String>;

/// A list in memory, which other threads read from a file and write to it.
#[derive(Debug, Default)]
pub(super) struct BlockFile {
    path: PathBuf,
    names: Names,
    reader: Option<Worker<io::Result<Names>>>,
    writer: Option<Worker<io::Result<()>>>,
    /// The changes that wait for the running writer. `None` removes an identity.
    unwritten: BTreeMap<PlayerIdentity, Option<String>>,
    fault: Option<io::Error>,
}

impl BlockFile {
    /// Starts to read the file, which need not exist.
    pub(super) fn open(path: PathBuf) -> Self {
        let mut file = Self::default();
        file.path.clone_from(&path);
        file.reader = file.spawn(move || read(&path));
        file
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Waits if the file is still being read, rather than give a wrong answer.
    pub(super) fn names(&mut self) -> &Names {
        if let Some(reader) = self.reader.take() {
            self.names = self.join(reader).unwrap_or_default();
        }
        &self.names
    }

    /// Adds an identity with its player's name, or removes it.
    pub(super) fn set(&mut self, identity: PlayerIdentity, name: Option<&str>) {
        self.names();
        // A line break in a name would let its player add lines to the file.
        let name = name.map(|name| name.replace(char::is_control, " "));
        change(&mut self.names, identity, name.clone());
        self.unwritten.insert(identity, name);
        self.write();
    }

    /// Continues to write, and returns any error since the last call.
    pub(super) fn poll(&mut self) -> Option<io::Error> {
        self.write();
        self.fault.take()
    }

    fn write(&mut self) {
        if let Some(writer) = self.writer.take_if(|writer| writer.is_finished()) {
            self.join(writer);
        }
        if self.writer.is_some() || self.unwritten.is_empty() {
            return;
        }
        let (path, changes) = (self.path.clone(), std::mem::take(&mut self.unwritten));
        self.writer = self.spawn(move || {
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            let _lock = file::lock(&path.with_extension("lock"))?;
            // The first read may have failed, or another instance may have added to the file.
            let old = read_bytes(&path)?;
            let is_kept = |line: &&[u8]| match entry(line) {
                Some((identity, _)) => !changes.contains_key(&identity),
                None => !line.is_empty(),
            };
            let mut new = Vec::new();
            for line in old.split(|byte| *byte == b'\n').filter(is_kept) {
                new.extend([line, b"\n"].concat());
            }
            for (identity, name) in &changes {
                new.extend(
                    name.iter()
                        .flat_map(|name| format!("{identity} {name}\n").into_bytes()),
                );
            }
            file::replace(&path, &new)
        });
    }

    fn spawn<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<Worker<T>> {
        Worker::spawn("synced-blocks", work)
            .map_err(|error| self.fault = Some(error))
            .ok()
    }

    fn join<T>(&mut self, thread: Worker<io::Result<T>>) -> Option<T> {
        thread
            .join()
            .ok()?
            .map_err(|error| self.fault = Some(error))
            .ok()
    }
}

/// Completes the file, because the game is about to exit or to change the profile.
impl Drop for BlockFile {
    fn drop(&mut self) {
        self.names();
        while let Some(writer) = self.writer.take() {
            self.join(writer);
            self.write();
        }
    }
}

/// Reads the 32 hexadecimal digits of an identity.
pub(crate) fn parse_identity(text: &str) -> Option<PlayerIdentity> {
    Some(PlayerIdentity(hexadecimal::decode(text)?.try_into().ok()?))
}

fn change(names: &mut Names, identity: PlayerIdentity, name: Option<String>) {
    match name {
        Some(name) => names.insert(identity, name),
        None => names.remove(&identity),
    };
}

/// Skips damaged lines, which a write leaves as they are.
fn read(path: &Path) -> io::Result<Names> {
    let bytes = read_bytes(path)?;
    Ok(bytes
        .split(|byte| *byte == b'\n')
        .filter_map(entry)
        .collect())
}

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

fn entry(line: &[u8]) -> Option<(PlayerIdentity, String)> {
    let line = String::from_utf8_lossy(line);
    let line = line.trim_end_matches('\r');
    let (identity, name) = line.split_once(' ').unwrap_or((line, ""));
    Some((parse_identity(identity)?, name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_survive_an_exit_a_damaged_line_and_a_name_with_a_line_break() -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let path = folder.path().join("blocked.txt");
        let [ann, ben, cy, di] = [1, 2, 3, 4].map(|byte| PlayerIdentity([byte; 16]));
        let lines = format!("{ann} Ann\n{ben}");
        fs::write(&path, [b"\xff\0\n", lines.as_bytes()].concat())?;
        let mut file = BlockFile::open(path.clone());
        file.set(ann, None);
        file.set(cy, Some(&format!("Cy\n{di}")));
        drop(file);
        assert!(fs::read(&path)?.starts_with(b"\xff\0\n"));
        assert!(BlockFile::open(path).names().keys().eq(&[ben, cy]));
        Ok(())
    }
}
