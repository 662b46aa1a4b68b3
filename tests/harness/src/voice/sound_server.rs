//! A private PulseAudio server without hardware.
//!
//! One stereo sink carries the speech on its left channel, which is also the microphone, and the
//! games' output on its right. A recording of it therefore has both on the same clock.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use tempfile::TempDir;

use super::recording::{self, Recording};
use crate::{
    Failure, Outcome, folder,
    godot::Godot,
    player::{self, Player},
    process::Process,
    setup,
};

const TIME_MAX: Duration = Duration::from_secs(60);
/// The format of the recorded speech: 48 kHz, 16 bits, mono.
const SPEECH_BYTES_PER_SECOND: usize = 96_000;
const WAVE_HEADER_BYTES: usize = 44;
const PHRASES: [&str; 8] = [
    "Front_Left",
    "Front_Center",
    "Front_Right",
    "Side_Right",
    "Rear_Right",
    "Rear_Center",
    "Rear_Left",
    "Side_Left",
];
const LEFT: &str = "channels=1 channel_map=mono master_channel_map=front-left remix=no";
const RIGHT: &str = "channels=1 channel_map=mono master_channel_map=front-right remix=no";

/// A running sound server. It has no microphone at first.
#[derive(Debug)]
pub struct SoundServer {
    programs: PathBuf,
    folder: PathBuf,
    _process: Process,
    sockets: TempDir,
}

/// A recording in progress.
#[derive(Debug)]
pub struct Recorder {
    process: Process,
    path: PathBuf,
}

impl SoundServer {
    /// Starts a server whose files are in `folder`.
    ///
    /// # Errors
    /// Fails if PulseAudio is unavailable or does not start.
    pub fn start(folder: &Path) -> Outcome<Self> {
        let programs = setup::path("audio")?;
        let sockets = folder::for_sockets()?;
        let socket = sockets.path().join("socket");
        let mut command = Command::new(programs.join("pulseaudio"));
        command
            .args(["-n", "--use-pid-file=no", "--exit-idle-time=-1"])
            .args(["--log-level=info", "--log-target=stderr", "--realtime=no"])
            .arg("--dl-search-path")
            .arg(programs.join("modules"))
            .env("HOME", sockets.path())
            .env("XDG_RUNTIME_DIR", sockets.path());
        for module in [
            "null-sink sink_name=air rate=48000 norewinds=1".to_owned(),
            format!("remap-sink sink_name=mouth master=air {LEFT}"),
            format!("remap-sink sink_name=ear master=air {RIGHT}"),
            format!(
                "native-protocol-unix auth-anonymous=1 socket={}",
                socket.display()
            ),
        ] {
            command.arg(format!("--load=module-{module}"));
        }
        let mut process = Process::spawn("pulseaudio", &mut command, &folder.join("sound.log"))?;
        let ready = "Daemon startup complete";
        process.wait_for_line(ready, TIME_MAX, |line| line.contains(ready).then_some(()))?;
        let server = Self {
            programs,
            folder: folder.to_path_buf(),
            sockets,
            _process: process,
        };
        server.control("set-default-sink ear")?;
        Ok(server)
    }

    /// Connects a microphone, and makes it the default.
    ///
    /// # Errors
    /// Fails if the server refuses it.
    pub fn plug_in(&self, name: &str) -> Outcome {
        self.control(&format!(
            "load-module module-remap-source source_name={name} master=air.monitor {LEFT}"
        ))?;
        self.control(&format!("set-default-source {name}"))
    }

    /// Makes a Godot command use this server's microphone and loudspeakers.
    pub fn attach(&self, godot: &mut Command) {
        self.connect(godot.args(["--audio-driver", "PulseAudio"]));
    }

    /// Starts a player that uses this server, and opens the scene `voices`.
    ///
    /// # Errors
    /// Fails if the player does not start.
    pub fn open_player(&self, godot: &Godot, name: &str) -> Outcome<Player> {
        let project = folder::repository().join(player::PROJECT);
        let mut command = godot.headless(&project, &self.folder.join(name))?;
        self.attach(&mut command);
        let mut player = Player::start_by(command, name, &self.folder)?.ready()?;
        player.run("open(\"voices\")")?;
        Ok(player)
    }

    /// Speaks for `span`, or until the result is dropped. A phrase begins about every two seconds.
    ///
    /// # Errors
    /// Fails if the speech cannot be read or played.
    pub fn speak(&self, span: Duration) -> Outcome<Process> {
        let mut speech = Vec::new();
        for phrase in PHRASES {
            let path = self.programs.join(format!("speech/{phrase}.wav"));
            let wave = fs::read(&path).map_err(Failure::of(path.display()))?;
            speech.extend(wave.iter().skip(WAVE_HEADER_BYTES));
            speech.resize(speech.len() + SPEECH_BYTES_PER_SECOND / 2, 0);
        }
        self.play(&speech, span)
    }

    /// Like [`Self::speak`], with the benchmark's three speakers, who repeat after 48 s.
    ///
    /// # Errors
    /// Fails if the recordings cannot be installed or played.
    pub fn recite(&self, span: Duration) -> Outcome<Process> {
        let path = self.folder.join("speakers.raw");
        if !path.exists() {
            recording::run_script(&["speech".as_ref(), &setup::path("recordings")?], &path)?;
        }
        self.play(&fs::read(&path).map_err(Failure::of(path.display()))?, span)
    }

    fn play(&self, speech: &[u8], span: Duration) -> Outcome<Process> {
        let length = span.as_secs() as usize * SPEECH_BYTES_PER_SECOND;
        let mut speech = speech.repeat(length.div_ceil(speech.len()));
        speech.truncate(length);
        let path = self.folder.join("speech.raw");
        fs::write(&path, speech).map_err(Failure::of(path.display()))?;
        self.stream("--playback --device=mouth --rate=48000 --channels=1", &path)
    }

    /// Starts recording the speech and the games' output.
    ///
    /// # Errors
    /// Fails if the recorder does not start.
    pub fn record(&self, name: &str) -> Outcome<Recorder> {
        let path = self.folder.join(format!("{name}.raw"));
        let rate = recording::SAMPLE_RATE;
        let options = format!("--record --device=air.monitor --rate={rate} --channels=2");
        let process = self.stream(&options, &path)?;
        Ok(Recorder { process, path })
    }

    fn stream(&self, options: &str, path: &Path) -> Outcome<Process> {
        let mut command = Command::new(self.programs.join("pacat"));
        self.connect(&mut command)
            .args(options.split(' '))
            .args(["--raw", "--format=s16le", "--latency-msec=200"])
            .arg(path);
        Process::spawn("pacat", &mut command, &path.with_extension("log"))
    }

    fn control(&self, arguments: &str) -> Outcome {
        let mut command = Command::new(self.programs.join("pactl"));
        self.connect(&mut command).args(arguments.split(' '));
        let mut process = Process::spawn("pactl", &mut command, &self.folder.join("pactl.log"))?;
        if process.wait(TIME_MAX)?.success() {
            Ok(())
        } else {
            Err(process.failure(arguments))
        }
    }

    fn connect<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        command
            .env("PULSE_SERVER", self.sockets.path().join("socket"))
            .env("PULSE_COOKIE", self.sockets.path().join("cookie"))
    }
}

impl Recorder {
    /// Ends the recording.
    ///
    /// # Errors
    /// Fails if the recorder has failed.
    pub fn finish(mut self) -> Outcome<Recording> {
        self.process.stop(TIME_MAX)?;
        Recording::read(self.path)
    }
}
