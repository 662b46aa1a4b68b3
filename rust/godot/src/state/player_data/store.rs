//! The thread that writes a player's save, and looks for what other instances have written.

use std::{
    collections::VecDeque,
    path::{Path, PathBuf},
    sync::mpsc::{self, Receiver, RecvTimeoutError, Sender},
    time::Duration,
};

use synced_client::player_data::{Change, Files, Report, SaveFault, Values};
use synced_protocol::player_data::value_hash;
use synced_transport::worker::{self, Worker};

use super::folder;

/// The time between two looks at the files. No result depends on it, because a write reads them
/// again: it only makes conflicts rare.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug)]
enum Request {
    /// Report when this file no longer has these values.
    Watch(String, Values),
    Write(Vec<Change>),
}

/// The main thread's end. Dropping it waits for the thread.
#[derive(Debug)]
pub(super) struct Store {
    folder: PathBuf,
    /// The thread and its requests, unless it could not be started.
    worker: Option<(Worker<()>, Sender<Request>)>,
    reports: Receiver<Report>,
    /// The reports of the writes that have not reached the thread.
    failures: VecDeque<Report>,
}

impl Store {
    pub(super) fn new(folder: PathBuf) -> Self {
        let ((requests, received), (sent, reports)) = (mpsc::channel(), mpsc::channel());
        let path = folder.clone();
        let thread = Worker::spawn("synced-data", move || run(&path, &received, &sent));
        Self {
            folder,
            worker: thread.ok().map(|thread| (thread, requests)),
            reports,
            failures: VecDeque::new(),
        }
    }

    /// Reads the file of a section, and has later changes reported.
    pub(super) fn open(&self, section: &str) -> Result<Values, String> {
        let values = folder::read(&self.folder, section);
        let known = values.clone().unwrap_or_default();
        _ = self.send(Request::Watch(section.to_owned(), known));
        values
    }

    pub(super) fn write(&mut self, changes: Vec<Change>) {
        if let Err(Request::Write(changes)) = self.send(Request::Write(changes)) {
            let fault = SaveFault::Disk("no thread is available. Restart the game".to_owned());
            self.failures.push_back(folder::failure(&changes, fault));
        }
    }

    pub(super) fn poll(&mut self) -> Option<Report> {
        self.reports
            .try_recv()
            .ok()
            .or_else(|| self.failures.pop_front())
    }

    /// Like [`Self::poll`], but waits. Only for use while a write is running.
    pub(super) fn wait(&mut self) -> Option<Report> {
        self.poll()
            .or_else(|| worker::receive(&self.reports, Duration::MAX).ok())
    }

    fn send(&self, request: Request) -> Result<(), Request> {
        match &self.worker {
            Some((_, requests)) => requests.send(request).map_err(|error| error.0),
            None => Err(request),
        }
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        if let Some((thread, requests)) = self.worker.take() {
            drop(requests);
            _ = thread.join();
        }
    }
}

fn run(path: &Path, requests: &Receiver<Request>, reports: &Sender<Report>) {
    let mut known = Files::new();
    loop {
        let mut report = match worker::receive(requests, LOOK_INTERVAL) {
            Ok(Request::Watch(section, values)) => {
                known.insert(section, values);
                continue;
            }
            Ok(Request::Write(changes)) => folder::write(path, &changes),
            Err(RecvTimeoutError::Timeout) => Report::default(),
            Err(RecvTimeoutError::Disconnected) => return,
        };
        for (section, old) in &known {
            // The next write reports a file that has become unreadable.
            if !report.files.contains_key(section)
                && let Ok(new) = folder::read(path, section)
                && !are_same(old, &new)
            {
                report.files.insert(section.clone(), new);
            }
        }
        known.extend(report.files.clone());
        if !(report.results.is_empty() && report.files.is_empty()) {
            _ = reports.send(report);
        }
    }
}

/// Unlike `==`, this also holds for a packed array with a NaN.
fn are_same(one: &Values, other: &Values) -> bool {
    let [ours, theirs] = [one, other].map(|values| values.values().map(value_hash));
    one.keys().eq(other.keys()) && ours.eq(theirs)
}
