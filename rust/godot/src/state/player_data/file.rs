//! The file that holds one section of a player's data on the device.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    thread::{self, JoinHandle},
};

use synced_protocol::{hexadecimal, time::Micros, value::Value};

use crate::engine::file;

/// The first line. Each further line has an encoded value in hexadecimal digits, and its path.
const HEADER: &str = "SyncedPlayerData 1";
/// The least time between two writes, because a script may assign in every frame.
const WRITE_INTERVAL: Micros = Micros::from_millis(250);

/// The values of a file, which another thread writes. Values that the game no longer lists stay.
#[derive(Debug)]
pub(super) struct DataFile {
    path: PathBuf,
    /// `None` if the file cannot be read. It is then never overwritten.
    values: Option<BTreeMap<String, Value>>,
    is_outdated: bool,
    write_at: Micros,
    writer: Option<JoinHandle<io::Result<()>>>,
    fault: Option<String>,
}

impl DataFile {
    /// Reads the file, which need not exist. This is a part of loading a scene, whose `_ready()`
    /// needs the values.
    pub(super) fn open(folder: &Path, section: &str) -> Self {
        let path = folder.join(format!("{section}.txt"));
        let values = read(&path);
        let fault = values.as_ref().err().map(|error| {
            format!(
                "cannot read {}: {error}. Nothing is saved on this device until that file is \
                 restored or deleted",
                path.display()
            )
        });
        Self {
            path,
            values: values.ok(),
            is_outdated: false,
            write_at: Micros::ZERO,
            writer: None,
            fault,
        }
    }

    pub(super) fn get(&self, path: &str) -> Option<Value> {
        self.values.as_ref()?.get(path).cloned()
    }

    pub(super) fn set<'a>(&mut self, changed: impl Iterator<Item = (&'a str, &'a Value)>) {
        if let Some(values) = &mut self.values {
            values.extend(changed.map(|(path, value)| (path.to_owned(), value.clone())));
            self.is_outdated = true;
        }
    }

    /// Continues to write, and returns any error since the last call.
    pub(super) fn poll(&mut self, now: Micros) -> Option<String> {
        if self.writer.as_ref().is_some_and(JoinHandle::is_finished) {
            self.join();
        }
        if self.is_outdated && self.writer.is_none() && self.write_at <= now {
            self.write_at = now + WRITE_INTERVAL;
            self.write();
        }
        self.fault.take()
    }

    /// Completes the file, because the process may end at any moment.
    pub(super) fn finish(&mut self) {
        self.join();
        if self.is_outdated {
            self.write();
            self.join();
        }
    }

    fn write(&mut self) {
        self.is_outdated = false;
        let (path, values) = (self.path.clone(), self.values.clone().unwrap_or_default());
        let builder = thread::Builder::new().name("synced-data".to_owned());
        match builder.spawn(move || write(&path, &values)) {
            Ok(writer) => self.writer = Some(writer),
            Err(error) => self.fail(&error),
        }
    }

    fn join(&mut self) {
        if let Some(Ok(Err(error))) = self.writer.take().map(JoinHandle::join) {
            self.fail(&error);
        }
    }

    fn fail(&mut self, error: &io::Error) {
        self.is_outdated = true;
        self.fault = Some(format!(
            "cannot write {}: {error}. Free some space, or make that folder writable",
            self.path.display()
        ));
    }
}

impl Drop for DataFile {
    fn drop(&mut self) {
        self.finish();
    }
}

fn read(path: &Path) -> io::Result<BTreeMap<String, Value>> {
    let text = match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        result => result?,
    };
    let entry = |line: &str| {
        let (value, path) = line.split_once(' ')?;
        Some((
            path.to_owned(),
            Value::from_bytes(&hexadecimal::decode(value)?).ok()?,
        ))
    };
    let mut lines = text.lines();
    let values = lines
        .next()
        .filter(|first| *first == HEADER)
        .and_then(|_| lines.map(entry).collect());
    values.ok_or_else(|| io::Error::other("it is damaged, or from a newer version of the game"))
}

fn write(path: &Path, values: &BTreeMap<String, Value>) -> io::Result<()> {
    let mut text = format!("{HEADER}\n");
    for (path, value) in values {
        let mut bytes = Vec::new();
        value.encode(&mut bytes);
        text.extend([&hexadecimal::encode(&bytes), " ", path, "\n"]);
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    file::replace(path, &text)
}
