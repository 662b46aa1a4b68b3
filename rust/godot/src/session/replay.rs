//! The thread that reads a recording, and passes it to the main thread as a session's events.

use std::{
    fs::File,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::Ordering,
        mpsc::{self, Receiver},
    },
    time::Duration,
};

use synced_client::{
    PlayoutConfig, event::PlaybackPoint, limits::EVENT_RETRY, spectator::Spectator,
};
use synced_events::recording::{Content, Entry, Recording, RecordingError};
use synced_protocol::time::Micros;
use synced_transport::{
    clock,
    worker::{self, Worker},
};

use crate::state::{Replay, ReplayShared, ReplaySummary};

/// Starts to play a recording of the game with this name. Does not wait for the file.
pub(crate) fn start(path: PathBuf, game: String, playout: PlayoutConfig) -> Result<Replay, String> {
    let (channel, spectator) = Spectator::new(playout);
    let (sender, requests) = mpsc::channel();
    let shared = Arc::new(ReplayShared::default());
    let reader = Reader {
        spectator,
        shared: Arc::clone(&shared),
        requests,
        wanted: PlaybackPoint::default(),
        played: None,
    };
    let thread = Worker::spawn("synced-replay", move || reader.run(&path, &game))
        .map_err(|fault| format!("cannot start a thread: {fault}"))?;
    Ok(Replay::new(channel, thread, shared, sender))
}

struct Reader {
    spectator: Spectator,
    shared: Arc<ReplayShared>,
    requests: Receiver<PlaybackPoint>,
    wanted: PlaybackPoint,
    played: Option<PlaybackPoint>,
}

impl Reader {
    fn run(mut self, path: &Path, game: &str) {
        let played = self.open(path, game).and_then(|mut recording| {
            let played = self.play(&mut recording);
            played.map_err(|fault| fault.to_string())
        });
        if let Err(fault) = played {
            let path = path.display();
            self.spectator.fail(format!("\"{path}\": {fault}"));
        }
        // The main thread stops this one once it has seen the end.
        while self.wait_for_room() {
            worker::park(None);
        }
    }

    fn open(&self, path: &Path, game: &str) -> Result<Recording<File>, String> {
        let file = File::open(path).map_err(|fault| fault.to_string())?;
        let opened = Recording::open(file, || self.is_stopped());
        let recording = opened.map_err(|fault| fault.to_string())?;
        let recorded = &recording.description().game.name;
        if !recorded.is_empty() && recorded != game {
            return Err(format!(
                "it is a recording of the game {recorded:?}, not {game:?}. Check game_name"
            ));
        }
        self.shared.summary.get_or_init(|| ReplaySummary {
            start: recording.start(),
            length: recording.end() - recording.start(),
            warning: recording.warning(),
        });
        Ok(recording)
    }

    fn play(&mut self, recording: &mut Recording<File>) -> Result<(), RecordingError> {
        let (start, length) = (recording.start(), recording.end() - recording.start());
        while !self.spectator.has_ended() && self.wait_for_room() {
            // A point is completed first, or a reader that lags would never report one.
            let is_reached = self.played == Some(self.wanted);
            if is_reached || self.played.is_none() {
                self.wanted = self.requests.try_iter().last().unwrap_or(self.wanted);
                self.wanted.position = self.wanted.position.min(length);
            }
            if self.played == Some(self.wanted) {
                worker::park(None);
                continue;
            }
            let time = start + self.wanted.position;
            if self
                .played
                .is_none_or(|played| played.seeks != self.wanted.seeks)
            {
                recording.seek(time, || self.is_stopped())?;
                self.jump(recording, time);
            } else if let Some(entry) = recording.next_until(time)? {
                self.pass(entry);
                continue;
            }
            self.spectator.played(self.wanted);
            self.played = Some(self.wanted);
        }
        Ok(())
    }

    fn jump(&mut self, recording: &Recording<File>, time: Micros) {
        let state = recording.state();
        let world = state.world().clone();
        self.spectator.jump(clock::now(), time, world);
        for value in state.values() {
            self.spectator.value(time, value.clone());
        }
        for (at, datagram) in state.hands() {
            self.spectator.hands(*at, datagram);
        }
    }

    fn pass(&mut self, Entry { time, content }: Entry) {
        match content {
            Content::Snapshot(world) => self.spectator.jump(clock::now(), time, *world),
            Content::Update { update, .. } => self.spectator.update(clock::now(), update),
            Content::Value(value) => self.spectator.value(time, value),
            Content::Hands(datagram) => self.spectator.hands(time, &datagram),
            Content::Start(_) | Content::Tick | Content::End => {}
        }
    }

    /// Waits until the main thread can take more events. Returns `false` if it has stopped.
    fn wait_for_room(&mut self) -> bool {
        while !self.is_stopped() {
            if self.spectator.exchange() {
                return true;
            }
            worker::park(Some(Duration::from_micros(EVENT_RETRY.0)));
        }
        false
    }

    fn is_stopped(&self) -> bool {
        self.shared.is_stopped.load(Ordering::Relaxed)
    }
}
