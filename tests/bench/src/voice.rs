//! Measures voice chat from a real Godot's microphone to another's loudspeaker.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Outcome,
    distribution::Distribution,
    game_session::GameSession,
    meter::CpuTime,
    player::Player,
    relay::Relay,
    voice::{Recording, SoundServer},
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::report::{
    bench::Bench,
    samples::{RunSettings, Sample, table},
    section::{Chapter, Section},
    target::{FigureTarget, Limit},
};

pub(crate) const SECTION: Section = Section {
    name: "voice",
    seconds: 225,
    measure,
    chapter,
};

const FPS: u32 = 90;
const VOICE_THREAD: &str = "synced-voice";
const DELAY: &str = "mouth to ear";
const ADDED_DELAY: &str = "above Godot's loop";
/// Each network's least PESQ, and the figure that tells how much of it is missing.
const CLEAN_PESQ: (f64, &str) = (4.0, "PESQ short of 4.0");
const LOSSY_PESQ: (f64, &str) = (3.7, "PESQ short of 3.7");
const TARGETS: [Limit; 3] = [
    Limit::new("loss and jitter", LOSSY_PESQ.1, "", 0.0),
    Limit::new("no loss", ADDED_DELAY, "ms", 60.0),
    Limit::new("eight speakers", "added main-thread time", "ms", 0.2),
];

const ABOUT: &str = "\
Recorded speech goes into one Godot's microphone and comes out of another's loudspeaker, through a \
PulseAudio server without hardware, at the default bitrate. *Godot's own loop* plays the \
microphone in the same process, without SyncedNode. *loss and jitter* is 5% and 30 ms. PESQ scores \
the quality from 1 to 4.6. It is the mean of six aligned pieces of 8 s by three speakers, two of \
whom were recorded with the noise of their rooms. \
The delay after a *stall* is measured one second after a frame of 300 \
ms. *upload* is all that the speaker sends. The *voice thread* is in percent of one core, and the \
main thread's time is per frame, compared with eight silent players.";

/// The time that the jitter buffer gets to adapt before a measurement.
const SETTLING: Duration = Duration::from_secs(4);
/// The span of speech from which one delay is computed.
const STEP: Duration = Duration::from_secs(2);
/// The length of a recording whose delay matters more than its quality.
const DELAY_SPAN: Duration = Duration::from_secs(17);
const STALL: Duration = Duration::from_millis(300);

/// The games and their sound server.
struct Studio {
    session: GameSession,
    sound: SoundServer,
}

struct Pair {
    speaker: Player,
    listener: Player,
    /// Between the speaker and the server.
    relay: Relay,
}

fn measure(bench: &mut Bench<'_>) -> Outcome {
    // PESQ scores pieces of 8 s.
    let span = Duration::from_secs(bench.by_length(49, 49, 9));
    let session = GameSession::begin_dedicated("report-voice")?;
    let sound = SoundServer::start(session.folder())?;
    sound.plug_in("microphone")?;
    let (studio, settings) = (Studio { session, sound }, RunSettings::new([("fps", FPS)]));
    let mut pair = studio.pair()?;
    bench.once(&settings, 1, || studio.quality(&mut pair, span))?;
    bench.once(&settings, 1, || studio.bandwidth(&pair.relay))?;
    bench.once(&settings, 1, || studio.stall(&mut pair))?;
    bench.once(&settings, 1, || studio.cost(&mut pair.listener))
}

fn chapter(samples: &[Sample]) -> Outcome<Chapter> {
    Ok(Chapter {
        title: "Voice",
        text: format!("{ABOUT}\n\n{}", table(samples)),
        targets: FigureTarget::list("voice", samples, &TARGETS),
        ..Chapter::default()
    })
}

impl Studio {
    fn open(&self, name: &str) -> Outcome<Player> {
        let mut player = self.sound.open_player(self.session.godot(), name)?;
        player.run(&format!("world.enable_input(); Engine.max_fps = {FPS}"))?;
        Ok(player)
    }

    fn pair(&self) -> Outcome<Pair> {
        let (mut speaker, mut listener) = (self.open("speaker")?, self.open("listener")?);
        let relay = Relay::start(
            self.session.server().address(),
            NetworkConditions::default(),
            1,
        )?;
        self.session.connect_by(relay.address(), &mut speaker)?;
        self.session.connect(&mut listener)?;
        speaker.run("SyncedSession.voice.max_speakers = 0; world.add_voice()")?;
        listener.until("world.voices().size() == 1")?;
        Ok(Pair {
            speaker,
            listener,
            relay,
        })
    }

    /// Records `span` of speech, once it has been running for a while.
    fn record(&self, name: &str, span: Duration) -> Outcome<Recording> {
        let _speech = self.sound.recite(SETTLING + span + STEP)?;
        thread::sleep(SETTLING);
        let recorder = self.sound.record(name)?;
        thread::sleep(span);
        recorder.finish()
    }

    fn quality(&self, pair: &mut Pair, span: Duration) -> Outcome<Vec<Sample>> {
        pair.speaker.run("world.voice().microphone_muted = true")?;
        let mut looper = self.open("looper")?;
        looper.run("await seconds(1.0); world.loop_microphone()")?;
        let looped = self.record("loop", span.min(DELAY_SPAN))?;
        looper.kill()?;
        pair.speaker.run("world.voice().microphone_muted = false")?;
        let clean = self.record("clean", span)?;
        // The recording adds both ears, whose sound would interfere for a speaker at the side.
        pair.listener
            .run("world.get_node(\"Camera\").position = Vector3(0, 0, 12)")?;
        let distant = self.record("distant", span.min(DELAY_SPAN))?;
        pair.listener.run("look_from(0.0)")?;
        pair.relay
            .set_network(NetworkConditions::losing(0.05).with_jitter(Micros::from_millis(30)));
        let lossy = self.record("lossy", span)?;
        pair.relay.set_network(NetworkConditions::default());

        let mut values = Vec::new();
        let mut score = |subject, recording: Recording| -> Outcome<_> {
            let steps = 0..(span.as_secs() / STEP.as_secs()) as u32;
            let delays: Distribution = steps
                .filter_map(|step| recording.delay_ms(STEP * step))
                .collect();
            let (pieces, ms) = (recording.pesq()?, delays.median());
            let pesq = pieces.iter().sum::<f64>() / pieces.len() as f64;
            let worst = pieces.into_iter().fold(pesq, f64::min);
            values.extend(Sample::list(
                subject,
                &[
                    ("PESQ", "", pesq),
                    ("worst piece", "", worst),
                    (DELAY, "ms", ms),
                ],
            ));
            Ok((pesq, ms))
        };
        let (_, loop_ms) = score("Godot's own loop", looped)?;
        let (clean, clean_ms) = score("no loss", clean)?;
        let (lossy, _) = score("loss and jitter", lossy)?;
        let (_, distant_ms) = score("12 m away", distant)?;
        let shortfall = |subject, (least, figure): (f64, &'static str), pesq: f64| {
            Sample::new(subject, figure, "", (least - pesq).max(0.0))
        };
        values.extend([
            shortfall("no loss", CLEAN_PESQ, clean),
            shortfall("loss and jitter", LOSSY_PESQ, lossy),
            Sample::new("no loss", ADDED_DELAY, "ms", clean_ms - loop_ms),
            Sample::new("12 m away", ADDED_DELAY, "ms", distant_ms - loop_ms),
        ]);
        Ok(values)
    }

    fn bandwidth(&self, relay: &Relay) -> Outcome<Vec<Sample>> {
        let rate = |subject, span| {
            thread::sleep(STEP);
            let (before, start) = (relay.traffic(), Instant::now());
            thread::sleep(span);
            let rate =
                relay.traffic().since(before).up.bytes as f64 / start.elapsed().as_secs_f64();
            Sample::new(subject, "upload", "IP kB/s", rate / 1e3)
        };
        let silent = rate("silent", STEP);
        let _speech = self.sound.speak(6 * STEP)?;
        Ok(vec![silent, rate("talking", 4 * STEP)])
    }

    fn stall(&self, pair: &mut Pair) -> Outcome<Vec<Sample>> {
        let mut values = Vec::new();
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
            thread::sleep(2 * STEP + STALL);
            let ms = recorder.finish()?.delay_ms(stalled_at + STALL + STEP / 2);
            let subject = format!("stall of the {name}");
            values.extend(ms.map(|ms| Sample::new(&subject, DELAY, "ms", ms)));
        }
        Ok(values)
    }

    fn cost(&self, listener: &mut Player) -> Outcome<Vec<Sample>> {
        listener.run("SyncedSession.voice.max_speakers = 8")?;
        let mut others = Vec::new();
        for index in 1..8 {
            let mut other = self.open(&format!("speaker{index}"))?;
            self.session.connect(&mut other)?;
            // These only provide the frames, so they are made cheap.
            other.run("SyncedSession.voice.max_speakers = 0; Engine.max_fps = 30")?;
            other.run("world.add_voice().noise_suppression = false")?;
            others.push(other);
        }
        listener.until("world.voices().size() == 8")?;
        thread::sleep(SETTLING);
        let (_, silent_ms) = listening_cost(listener)?;
        let _speech = self.sound.speak(Duration::from_secs(120))?;
        listener.until("world.speakers() == 8")?;
        let (percent, ms) = listening_cost(listener)?;
        Ok(Sample::list(
            "eight speakers",
            &[
                ("voice thread", "%", percent),
                ("added main-thread time", "ms", ms - silent_ms),
            ],
        ))
    }
}

/// Returns the voice thread's percentage of a core, and the extension's milliseconds per frame.
fn listening_cost(listener: &mut Player) -> Outcome<(f64, f64)> {
    let process = listener.process_id();
    let (before, start) = (
        CpuTime::of_threads_named(process, VOICE_THREAD)?,
        Instant::now(),
    );
    let times: Vec<f64> = listener.get(&format!("await world.frame_times({})", 5 * FPS))?;
    let percent =
        CpuTime::of_threads_named(process, VOICE_THREAD)?.percent_since(before, start.elapsed());
    Ok((percent, Distribution::from_iter(times).median()))
}
