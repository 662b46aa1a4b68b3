//! The microphone's thread. It makes the calls to the audio driver, because they can block.
//!
//! ```text
//! main thread -- commands --> reader -> microphone (when to open it) -> driver
//!             <-- samples, faults --+
//! ```

#[cfg(test)]
mod driver_model;
mod microphone;
mod reader;
#[cfg(test)]
mod tests;

use std::{
    io,
    sync::mpsc::{self, Receiver, RecvTimeoutError, Sender},
    thread::{self, JoinHandle},
    time::Duration,
};

use godot::{classes::AudioServer, global::Error, prelude::*};
use rtrb::{Consumer, Producer, RingBuffer};
use synced_protocol::time::Micros;
use synced_transport::clock;

pub(crate) use microphone::MicrophoneFault;
use microphone::Platform;
use reader::{Driver, InputStatus, Reader};

use crate::engine::audio_input::AudioInput;

/// After a long frame or a burst, only this many samples are sent. They last about 0.2 s.
const BACKLOG_MAX: usize = 8_192;

/// Samples, and for each a local time before which it cannot have been recorded.
pub(super) type Block = (Vec<Vector2>, Vec<Micros>);

#[derive(Debug)]
enum Command {
    Listen(bool),
    Resumed,
    Stop,
}

#[derive(Debug)]
enum Report {
    Status(InputStatus),
    /// The thread waits for the list of devices.
    ListDevices(Sender<Vec<String>>),
}

/// The engine's driver, as the thread sees it.
#[derive(Debug)]
struct EngineDriver {
    input: AudioInput,
    reports: Sender<Report>,
}

/// The main thread's end. Only dropping it waits for the thread.
#[derive(Debug)]
pub(super) struct Input {
    commands: Sender<Command>,
    samples: Consumer<(Vector2, Micros)>,
    reports: Receiver<Report>,
    status: InputStatus,
    is_listening: bool,
    thread: Option<JoinHandle<()>>,
}

impl Input {
    pub(super) fn start() -> io::Result<Self> {
        let (commands, commands_out) = mpsc::channel();
        let (reports_in, reports) = mpsc::channel();
        let (samples_in, samples) = RingBuffer::new(2 * BACKLOG_MAX);
        let driver = EngineDriver {
            input: AudioInput::find(),
            reports: reports_in.clone(),
        };
        let reader = Reader::new(driver, Platform::CURRENT);
        let body = move || {
            #[cfg(windows)]
            crate::engine::windows::initialize_com();
            run(reader, &commands_out, samples_in, reports_in);
            // Godot has attached this thread to the Java VM, which aborts if such a thread exits.
            #[cfg(target_os = "android")]
            loop {
                thread::park();
            }
        };
        let thread = thread::Builder::new().name("synced-input".to_owned());
        Ok(Self {
            commands,
            samples,
            reports,
            status: InputStatus::default(),
            is_listening: false,
            thread: Some(thread.spawn(body)?),
        })
    }

    /// Replaces the contents of `block` with the samples since the last call. The first call opens
    /// the microphone.
    pub(super) fn listen(&mut self, block: &mut Block) -> InputStatus {
        for report in self.reports.try_iter() {
            match report {
                Report::Status(status) => self.status = status,
                Report::ListDevices(answer) => {
                    let list = AudioServer::singleton().get_input_device_list();
                    _ = answer.send(list.as_slice().iter().map(GString::to_string).collect());
                }
            }
        }
        let count = self.samples.slots();
        let kept = if self.is_listening { BACKLOG_MAX } else { 0 };
        let samples = self.samples.read_chunk(count).into_iter().flatten();
        block.0.clear();
        block.1.clear();
        block.extend(samples.skip(count.saturating_sub(kept)));
        self.set_listening(true);
        self.status
    }

    /// Starts or stops reading. What is said in between is never delivered.
    pub(super) fn set_listening(&mut self, is_listening: bool) {
        if std::mem::replace(&mut self.is_listening, is_listening) != is_listening {
            _ = self.commands.send(Command::Listen(is_listening));
        }
    }

    /// Handles the player's return to the game, perhaps from the system's settings.
    pub(super) fn resumed(&self) {
        _ = self.commands.send(Command::Resumed);
    }
}

impl Drop for Input {
    fn drop(&mut self) {
        _ = self.commands.send(Command::Stop);
        // The channel closes after the thread's last call to the engine.
        self.reports.iter().for_each(drop);
        if let Some(thread) = self.thread.take().filter(|_| !cfg!(target_os = "android")) {
            _ = thread.join();
        }
    }
}

fn run(
    mut reader: Reader<EngineDriver>,
    commands: &Receiver<Command>,
    mut samples: Producer<(Vector2, Micros)>,
    reports: Sender<Report>,
) {
    let (mut wait, mut status) = (Duration::MAX, InputStatus::default());
    loop {
        match commands.recv_timeout(wait) {
            Ok(Command::Listen(true)) => wait = Duration::ZERO,
            Ok(Command::Listen(false)) => {
                reader.pause();
                wait = Duration::MAX;
            }
            Ok(Command::Resumed) => reader.resumed(),
            Ok(Command::Stop) | Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {
                wait = Duration::from_micros(reader.poll(clock::now()).0);
                if std::mem::replace(&mut status, reader.status()) != status {
                    _ = reports.send(Report::Status(status));
                }
                if let Ok(free) = samples.write_chunk_uninit(reader.block().len()) {
                    free.fill_from_iter(reader.block());
                }
            }
        }
    }
}

impl Driver for EngineDriver {
    fn has_permission(&self) -> bool {
        let granted = self.input.granted_permissions();
        granted.contains(&"android.permission.RECORD_AUDIO".to_owned())
    }

    fn request_permission(&mut self) {
        self.input.request_permission(c"RECORD_AUDIO");
    }

    fn device_list(&self) -> Vec<String> {
        if Platform::CURRENT != Platform::Other {
            return self.input.device_list();
        }
        // PulseAudio's driver builds the list in a member without a lock, and scripts list too.
        let (answer, list) = mpsc::channel();
        _ = self.reports.send(Report::ListDevices(answer));
        list.recv().unwrap_or_default()
    }

    fn device(&self) -> String {
        self.input.device()
    }

    fn set_active(&mut self, is_active: bool) -> Error {
        self.input.set_active(is_active)
    }

    fn buffer_length(&self) -> usize {
        self.input.buffer_length().try_into().unwrap_or(0)
    }

    fn frames_available(&self) -> usize {
        self.input.frames_available().try_into().unwrap_or(0)
    }

    fn read(&mut self, count: usize, samples: &mut Vec<Vector2>) {
        self.input.read(count, samples);
    }

    fn mix_rate(&self) -> u32 {
        self.input.mix_rate() as u32
    }

    fn seconds_to_next_mix(&self) -> f64 {
        self.input.time_to_next_mix()
    }
}
