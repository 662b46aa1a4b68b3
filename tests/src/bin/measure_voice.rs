//! Measures voice chat from a real Godot's microphone to another's loudspeaker.

use std::{
    fs,
    path::PathBuf,
    process::ExitCode,
    thread,
    time::{Duration, Instant},
};

use clap::Parser;
use synced_tests::{
    Failure, Outcome,
    distribution::Distribution,
    failure,
    game_session::GameSession,
    meter::{self, CpuTime},
    player::Player,
    relay::{Network, Relay},
    voice::{Recording, SoundServer},
};

/// The time that the jitter buffer gets to adapt before a measurement.
const SETTLING: Duration = Duration::from_secs(4);
/// The span of speech from which one delay is computed.
const STEP: Duration = Duration::from_secs(2);
const STALL: Duration = Duration::from_millis(300);

/// Measures the quality, delay and cost of voice chat.
#[derive(Debug, Parser)]
struct Arguments {
    /// The length of each recording in seconds, at least 10.
    #[arg(long, default_value_t = 33, value_parser = clap::value_parser!(u64).range(10..))]
    seconds: u64,
    /// How long the drift is watched, in seconds.
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u64).range(10..))]
    drift_seconds: u64,
    /// The frame rate of the games.
    #[arg(long, default_value_t = 90)]
    fps: u32,
    /// Measure only these parts.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "quality,stall,drift,cost"
    )]
    only: Vec<Part>,
    /// A Python that has the package pesq.
    #[arg(long)]
    python: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Part {
    /// PESQ, the delay and the bandwidth.
    Quality,
    /// The recovery after a long frame.
    Stall,
    /// The delay over a long time.
    Drift,
    /// The processor time for eight speakers.
    Cost,
}

struct Bench<'a> {
    arguments: &'a Arguments,
    session: GameSession,
    sound: SoundServer,
}

struct Pair {
    speaker: Player,
    listener: Player,
    /// Between the speaker and the server.
    relay: Relay,
}

fn main() -> ExitCode {
    failure::exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Outcome {
    let session = GameSession::begin_dedicated("measure-voice")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let bench = Bench {
        arguments,
        session,
        sound,
    };
    let mut pair = bench.pair()?;
    println!("| At {} fps | Result |\n|---|---|", arguments.fps);
    for part in &arguments.only {
        match part {
            Part::Quality => bench.quality(&mut pair)?,
            Part::Stall => bench.stall(&mut pair)?,
            Part::Drift => bench.drift()?,
            Part::Cost => bench.cost(&mut pair.listener)?,
        }
    }
    let load = meter::load_average().unwrap_or(f64::NAN);
    println!("| Load average at the end | {load:.1} |");
    println!(
        "\nThe recordings are in {}.",
        bench.session.folder().display()
    );
    Ok(())
}

impl Bench<'_> {
    fn open(&self, name: &str) -> Outcome<Player> {
        let mut player = self.sound.open_player(self.session.godot(), name)?;
        let fps = self.arguments.fps;
        player.run(&format!("world.enable_input(); Engine.max_fps = {fps}"))?;
        Ok(player)
    }

    fn pair(&self) -> Outcome<Pair> {
        let (mut speaker, mut listener) = (self.open("speaker")?, self.open("listener")?);
        let relay = Relay::start(self.session.server().address(), Network::default(), 1)?;
        self.session.connect_by(relay.address(), &mut speaker)?;
        self.session.connect(&mut listener)?;
        speaker.run("SyncedSession.voice_speakers_max = 0; world.add_voice()")?;
        listener.until("world.voices().size() == 1")?;
        Ok(Pair {
            speaker,
            listener,
            relay,
        })
    }

    /// Records `span` of speech, once it has been running for a while.
    fn record(&self, name: &str, span: Duration) -> Outcome<Recording> {
        let _speech = self.sound.speak(SETTLING + span + STEP)?;
        thread::sleep(SETTLING);
        let recorder = self.sound.record(name)?;
        thread::sleep(span);
        recorder.finish()
    }

    fn quality(&self, pair: &mut Pair) -> Outcome {
        let span = Duration::from_secs(self.arguments.seconds);
        let describe = |name: &str, recording: &Recording| -> Outcome<(f64, f64)> {
            let (pesq, delays) = (
                recording.pesq(&self.arguments.python)?,
                delays(recording, Duration::ZERO, span),
            );
            println!(
                "| {name} | PESQ {pesq:.2}; mouth to ear {:.0} ms ({:.0} to {:.0}) |",
                delays.median(),
                delays.quantile(0.0),
                delays.quantile(1.0),
            );
            Ok((pesq, delays.median()))
        };

        pair.speaker.run("world.voice().microphone_muted = true")?;
        let mut looper = self.open("looper")?;
        looper.run("await seconds(1.0); world.loop_microphone()")?;
        let recording = self.record("loop", span)?;
        looper.kill()?;
        let (_, loop_ms) = describe("Godot's own loop", &recording)?;
        pair.speaker.run("world.voice().microphone_muted = false")?;

        let (clean, clean_ms) = describe("No loss", &self.record("clean", span)?)?;
        pair.relay
            .set_network(Network::losing(50).with_jitter(Duration::from_millis(30)));
        let recording = self.record("lossy", span)?;
        pair.relay.set_network(Network::default());
        let (lossy, _) = describe("5 % loss, 30 ms jitter", &recording)?;
        println!("| PESQ lost to the network | {:.2} |", clean - lossy);
        println!(
            "| Delay above Godot's loop | {:.0} ms |",
            clean_ms - loop_ms
        );
        self.bandwidth(pair)
    }

    fn bandwidth(&self, pair: &mut Pair) -> Outcome {
        let rate = |relay: &Relay| {
            thread::sleep(STEP);
            let (before, start) = (relay.traffic(), Instant::now());
            thread::sleep(4 * STEP);
            relay.traffic().since(before).up.bytes as f64 / start.elapsed().as_secs_f64() / 1e3
        };
        let silent = rate(&pair.relay);
        let _speech = self.sound.speak(12 * STEP)?;
        let talking = rate(&pair.relay);
        pair.speaker
            .run("world.voice().activation = SyncedVoice.ACTIVATION_ALWAYS")?;
        let always = rate(&pair.relay);
        println!(
            "| A speaker's whole upload, with IP headers | {silent:.2} kB/s in silence, {talking:.2} with voice activation, {always:.2} always on |"
        );
        pair.speaker
            .run("world.voice().activation = SyncedVoice.ACTIVATION_VOICE")
    }

    fn stall(&self, pair: &mut Pair) -> Outcome {
        for (name, player) in [
            ("speaker", &mut pair.speaker),
            ("listener", &mut pair.listener),
        ] {
            let _speech = self.sound.speak(SETTLING + 6 * STEP)?;
            thread::sleep(SETTLING);
            let recorder = self.sound.record(&format!("stalled-{name}"))?;
            // Lets the stall begin in the middle of a phrase.
            let stalled_at = STEP + Duration::from_millis(700);
            thread::sleep(stalled_at);
            player.run(&format!("OS.delay_msec({})", STALL.as_millis()))?;
            thread::sleep(3 * STEP);
            let recording = recorder.finish()?;
            let at = |start| recording.delay_ms(start).unwrap_or(f64::NAN);
            println!(
                "| A frame of {} ms at the {name} | mouth to ear {:.0} ms before, {:.0} from 1 s after, {:.0} from 3 s after |",
                STALL.as_millis(),
                at(Duration::ZERO),
                at(stalled_at + STALL + STEP / 2),
                at(stalled_at + STALL + STEP / 2 + STEP),
            );
        }
        Ok(())
    }

    fn drift(&self) -> Outcome {
        let span = Duration::from_secs(self.arguments.drift_seconds);
        let recording = self.record("drift", span)?;
        let quarters = [0, 1, 2, 3].map(|index| {
            let delays = delays(&recording, span / 4 * index, span / 4);
            format!("{:.0}", delays.median())
        });
        println!(
            "| Mouth to ear in each quarter of {} s | {} ms |",
            span.as_secs(),
            quarters.join(", ")
        );
        Ok(())
    }

    fn cost(&self, listener: &mut Player) -> Outcome {
        listener.run("SyncedSession.voice_speakers_max = 8")?;
        let mut others = Vec::new();
        for index in 1..8 {
            let mut other = self.open(&format!("speaker{index}"))?;
            self.session.connect(&mut other)?;
            // These only provide the frames, so they are made cheap.
            other.run("SyncedSession.voice_speakers_max = 0; Engine.max_fps = 30")?;
            other.run("world.add_voice().noise_suppression = false")?;
            others.push(other);
        }
        listener.until("world.voices().size() == 8")?;
        thread::sleep(SETTLING);
        self.describe_cost("Eight silent players", listener)?;
        let _speech = self.sound.speak(Duration::from_secs(120))?;
        listener.until("world.speakers() == 8")?;
        self.describe_cost("Eight speakers", listener)
    }

    fn describe_cost(&self, name: &str, listener: &mut Player) -> Outcome {
        let process = listener.process_id();
        let (voice, all) = (voice_thread_time(process)?, CpuTime::of_process(process)?);
        let (start, frames) = (Instant::now(), 10 * self.arguments.fps);
        let times: Vec<f64> = listener.get(&format!("await world.frame_times({frames})"))?;
        let (span, times) = (start.elapsed(), Distribution::from_iter(times));
        println!(
            "| {name} | voice thread {:.1} % of a core, whole game {:.1} %; the extension's main-thread time {:.3} ms (99th percentile {:.3}) |",
            voice_thread_time(process)?.percent_since(voice, span),
            CpuTime::of_process(process)?.percent_since(all, span),
            times.median(),
            times.quantile(0.99),
        );
        Ok(())
    }
}

/// The delays of the speech that was heard in `span` after `start`.
fn delays(recording: &Recording, start: Duration, span: Duration) -> Distribution {
    let steps = 0..(span.as_secs() / STEP.as_secs()) as u32;
    steps
        .filter_map(|step| recording.delay_ms(start + STEP * step))
        .collect()
}

fn voice_thread_time(process: u32) -> Outcome<CpuTime> {
    let tasks = fs::read_dir(format!("/proc/{process}/task")).map_err(Failure::of("threads"))?;
    let mut tasks = tasks.flatten().map(|task| task.path());
    let is_voice = |name: String| name.trim() == "synced-voice";
    let task = tasks.find(|task| fs::read_to_string(task.join("comm")).is_ok_and(is_voice));
    CpuTime::of_task(&task.ok_or_else(|| Failure::new("the listener has no voice thread"))?)
}
