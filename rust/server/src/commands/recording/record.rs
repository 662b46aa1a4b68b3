//! `synced rooms record`: writes a room's stream to a file, across failovers.

use std::{
    fs::{File, OpenOptions},
    future,
    io::Write as _,
    path::Path,
    time::Duration,
};

use http::StatusCode;
use synced_api::ClientError;
use synced_events::{
    RoomName,
    recording::{Content, Entry, Writer},
};
use synced_protocol::time::Micros;
use tokio::{
    runtime,
    time::{self, Instant},
};

use super::stream::{Opening, RETRY_INTERVAL, RoomStream, START_TIME_MAX, Wanted};
use crate::{
    cli::{Record, TargetDirectory},
    commands::{admin_client::failure, target::Target},
    exit::Failure,
    files::{cannot_write, write_private},
    output,
    runtime::signals::Signals,
};

/// Records until a signal arrives, the duration is over, or the room is closed.
///
/// # Errors
/// Fails if the room cannot be reached at the start, or if the file exists or cannot be written.
pub(crate) fn record(options: &Record, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let mut target = Target::find(target_dir)?;
    // The target has a runtime too, but is replaced when its server restarts.
    let runtime = runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(Failure::internal)?;
    let wanted = Wanted {
        room: options.room.code(),
        has_live: options.live,
    };
    let opened = RoomStream::open(target.client(), wanted, START_TIME_MAX);
    let (stream, opening) = runtime.block_on(opened).map_err(failure)?;
    let signals = runtime.block_on(async { Signals::listen() });
    let mut signals = signals.map_err(Failure::internal)?;
    let mut file = RecordingFile::create(&options.file, opening)?;
    let (room, path) = (RoomName(wanted.room), options.file.display());
    output::print(&format!(
        "recording room {room} to {path}; stop with Ctrl+C\n"
    ))?;

    let ends_at = options.duration.map(|duration| Instant::now() + duration.0);
    let mut stream = Some(stream);
    loop {
        let is_over = runtime.block_on(async {
            tokio::select! {
                biased;
                _ = signals.next() => Ok(true),
                () = sleep_until(ends_at) => Ok(true),
                is_closed = file.follow(stream.take(), &target, options) => is_closed,
            }
        })?;
        if is_over {
            break;
        }
        target.refresh();
    }
    let seconds = file.finish()?.as_secs_f64();
    output::print(&format!("recorded {seconds:.1} s to {path}\n"))
}

async fn sleep_until(time: Option<Instant>) {
    match time {
        Some(time) => time::sleep_until(time).await,
        None => future::pending().await,
    }
}

/// A file that only ever gets whole entries, so that it can be completed at any time.
struct RecordingFile<'a> {
    path: &'a Path,
    file: File,
    writer: Writer,
    start: Micros,
}

impl<'a> RecordingFile<'a> {
    fn create(path: &'a Path, opening: Opening) -> Result<Self, Failure> {
        let file =
            write_private(path, &[]).and_then(|()| OpenOptions::new().append(true).open(path));
        let time = opening.snapshot.time;
        let mut file = Self {
            path,
            file: file.map_err(|error| cannot_write(path, error))?,
            writer: Writer::default(),
            start: time,
        };
        let content = Content::Start(opening.description);
        file.write(Entry { time, content })?;
        file.write(opening.snapshot)?;
        Ok(file)
    }

    /// Writes the entries of `stream`, or else of a new one, until it breaks. Returns whether the
    /// room is closed.
    async fn follow(
        &mut self,
        stream: Option<RoomStream>,
        target: &Target,
        options: &Record,
    ) -> Result<bool, Failure> {
        let wanted = Wanted {
            room: options.room.code(),
            has_live: options.live,
        };
        let mut stream = match stream {
            Some(stream) => stream,
            None => match RoomStream::open(target.client(), wanted, Duration::ZERO).await {
                Ok((stream, opening)) => {
                    self.write(opening.snapshot)?;
                    eprintln!("the recording continues");
                    stream
                }
                Err(ClientError::Status { status, .. }) if status == StatusCode::NOT_FOUND => {
                    eprintln!("the room is closed");
                    return Ok(true);
                }
                Err(_) => {
                    time::sleep(RETRY_INTERVAL).await;
                    return Ok(false);
                }
            },
        };
        loop {
            match stream.next().await {
                Ok(entry) if matches!(entry.content, Content::End) => {
                    eprintln!("the room is closed");
                    return Ok(true);
                }
                Ok(entry) => self.write(entry)?,
                Err(why) => {
                    eprintln!("the recording is interrupted, and waits for a server: {why}");
                    return Ok(false);
                }
            }
        }
    }

    fn write(&mut self, entry: Entry) -> Result<(), Failure> {
        self.writer.write(entry).map_err(Failure::internal)?;
        let written = self.file.write_all(&self.writer.take_bytes());
        written.map_err(|error| cannot_write(self.path, error))
    }

    /// Marks the recording as complete, and returns its length.
    fn finish(mut self) -> Result<Micros, Failure> {
        let (time, content) = (self.writer.time(), Content::End);
        self.write(Entry { time, content })?;
        let synced = self.file.sync_all();
        synced.map_err(|error| cannot_write(self.path, error))?;
        Ok(time - self.start)
    }
}
