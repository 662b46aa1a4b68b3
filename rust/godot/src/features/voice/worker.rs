//! The voice thread, which encodes and decodes, and the main thread's handle to it.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use godot::prelude::*;
use rtrb::{Consumer, Producer, RingBuffer};
use synced_client::voice::{Heard, Spoken, VoicePort};
use synced_protocol::{
    id::PlayerId,
    time::Micros,
    voice::{MAX_SPEAKERS, Scope, Source},
};
use synced_transport::clock;
use synced_voice::{
    Hrtf, NoiseModel, Playout, Sender, SenderSettings, VoiceError,
    timeline::{TICK, TickPace},
};

use super::{
    ears::Ears,
    stream::{self, BLOCK_SAMPLES, StreamControl, StreamWriter},
    voices::VoiceStatus,
};

/// The most speakers that have a decoder. Others replace those who have fallen silent.
const DECODERS_MAX: usize = 2 * MAX_SPEAKERS as usize;
/// How long a silent speaker's audio player keeps running. Starting one delays the first words.
const STREAM_LINGER: Micros = Micros::from_secs(10);
/// Keeps a speaker from restarting the audio player with each frame, by changing the scope.
const STREAM_AGE_MIN: Micros = Micros::from_millis(500);
/// Without samples for this long, this player no longer counts as speaking.
const STATUS_AGE_MAX: Micros = Micros::from_millis(500);
const COMMANDS_MAX: usize = 128;
const CAPTURED_SAMPLES_MAX: usize = 32_768;
/// The most frames that one tick takes from the network.
const HEARD_PER_TICK: usize = 256;

/// How this player's samples are sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Speaking {
    pub settings: SenderSettings,
    pub scope: Scope,
    pub source: Source,
}

/// A block's samples precede its command, in their own ring buffer.
#[derive(Debug)]
enum Command {
    Connect(Option<VoicePort>),
    Echo {
        count: usize,
        rate: u32,
    },
    Capture {
        count: usize,
        rate: u32,
        time: Micros,
        speaking: Speaking,
    },
}

/// What the voice thread tells the main thread.
#[derive(Debug)]
pub(super) enum Event {
    /// A speaker has begun. The stream replaces any earlier one of that speaker.
    Opened(StreamControl),
    Failed(VoiceError),
    /// Binaural rendering has stopped for good.
    FellBack(VoiceError),
}

/// Values of which only the latest matters.
#[derive(Debug, Default)]
struct Gauges {
    encoded_at_us: AtomicU64,
    level_bits: AtomicU32,
    is_speaking: AtomicBool,
    /// Whether the thread wakes by itself, because a stream plays.
    is_ticking: AtomicBool,
    is_stopping: AtomicBool,
}

/// The main thread's end. Only dropping it waits for the thread.
#[derive(Debug)]
pub(super) struct Worker {
    commands: Producer<Command>,
    samples: Producer<Vector2>,
    events: Consumer<Event>,
    gauges: Arc<Gauges>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    pub(super) fn start(model: Option<NoiseModel>, hrtf: Option<Hrtf>) -> io::Result<Self> {
        let (commands, commands_out) = RingBuffer::new(COMMANDS_MAX);
        let (samples, samples_out) = RingBuffer::new(CAPTURED_SAMPLES_MAX);
        let (events_in, events) = RingBuffer::new(2 * DECODERS_MAX);
        let gauges = Arc::<Gauges>::default();
        let shared = Arc::clone(&gauges);
        let run = move || {
            VoiceThread {
                commands: commands_out,
                samples: samples_out,
                events: events_in,
                gauges: shared,
                port: None,
                model,
                ears: Ears::new(hrtf),
                sender: None,
                block: Vec::new(),
                decoders: Vec::new(),
                pace: TickPace::default(),
                has_failed: false,
            }
            .run();
        };
        let thread = thread::Builder::new().name("synced-voice".to_owned());
        Ok(Self {
            commands,
            samples,
            events,
            gauges,
            thread: Some(thread.spawn(run)?),
        })
    }

    /// Whether [`connect`](Self::connect) would be carried out.
    pub(super) fn is_ready(&self) -> bool {
        !self.commands.is_full()
    }

    /// Switches to another session, or to none, and ends all streams.
    pub(super) fn connect(&mut self, port: Option<VoicePort>) {
        _ = self.commands.push(Command::Connect(port));
        self.wake();
    }

    /// Passes on what the loudspeakers have played.
    pub(super) fn echo(&mut self, samples: &[Vector2], rate: u32) {
        let count = samples.len();
        self.send(samples, Command::Echo { count, rate });
    }

    /// Passes on the microphone's samples up to `now`.
    pub(super) fn capture(
        &mut self,
        samples: &[Vector2],
        rate: u32,
        now: Micros,
        speaking: Speaking,
    ) {
        let count = samples.len();
        let time = now - Micros(count as u64 * 1_000_000 / u64::from(rate.max(1)));
        let command = Command::Capture {
            count,
            rate,
            time,
            speaking,
        };
        self.send(samples, command);
    }

    /// The status of this player's speech.
    pub(super) fn status(&self) -> VoiceStatus {
        if clock::now().since(Micros(self.gauges.encoded_at_us.load(Relaxed))) > STATUS_AGE_MAX {
            return VoiceStatus::default();
        }
        VoiceStatus {
            level: f32::from_bits(self.gauges.level_bits.load(Relaxed)),
            is_speaking: self.gauges.is_speaking.load(Relaxed),
            fault: None,
        }
    }

    pub(super) fn next_event(&mut self) -> Option<Event> {
        self.events.pop().ok()
    }

    /// Wakes the thread if it has a command, or would otherwise not notice a new speaker. Call it
    /// once per frame.
    pub(super) fn flush(&self) {
        if self.commands.slots() < COMMANDS_MAX || !self.gauges.is_ticking.load(Relaxed) {
            self.wake();
        }
    }

    fn wake(&self) {
        if let Some(thread) = &self.thread {
            thread.thread().unpark();
        }
    }

    /// Drops the block if the thread has fallen behind.
    fn send(&mut self, samples: &[Vector2], command: Command) {
        if self.is_ready() && self.samples.push_entire_slice(samples).is_ok() {
            _ = self.commands.push(command);
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.gauges.is_stopping.store(true, Relaxed);
        self.wake();
        if let Some(thread) = self.thread.take() {
            _ = thread.join();
        }
    }
}

struct VoiceThread {
    commands: Consumer<Command>,
    samples: Consumer<Vector2>,
    events: Producer<Event>,
    gauges: Arc<Gauges>,
    port: Option<VoicePort>,
    model: Option<NoiseModel>,
    ears: Ears,
    sender: Option<Sender>,
    /// The samples of the present command.
    block: Vec<[f32; 2]>,
    decoders: Vec<Decoder>,
    pace: TickPace,
    has_failed: bool,
}

struct Decoder {
    speaker: PlayerId,
    playout: Playout,
    heard_at: Micros,
    stream: Option<StreamWriter>,
}

impl VoiceThread {
    fn run(mut self) {
        let mut block = [0.0; BLOCK_SAMPLES];
        while !self.gauges.is_stopping.load(Relaxed) {
            // Playback comes first, because it has a deadline.
            for _ in 0..HEARD_PER_TICK {
                let Some(heard) = self.port.as_mut().and_then(VoicePort::next_heard) else {
                    break;
                };
                let outcome = self.hear(&heard);
                self.report(outcome);
            }
            self.decode(&mut block);
            let is_ticking = self.decoders.iter().any(|decoder| decoder.stream.is_some());
            self.gauges.is_ticking.store(is_ticking, Relaxed);
            if let Ok(command) = self.commands.pop() {
                let outcome = self.handle(command);
                self.report(outcome);
            } else if is_ticking {
                thread::park_timeout(Duration::from_micros(TICK.0));
            } else {
                self.pace.pause();
                thread::park();
            }
        }
    }

    fn handle(&mut self, command: Command) -> Result<(), VoiceError> {
        match command {
            Command::Connect(port) => {
                // What the sender has buffered was not said to the next room.
                (self.port, self.sender) = (port, None);
                self.decoders.clear();
                Ok(())
            }
            Command::Echo { count, rate } => {
                self.take_block(count);
                let sender = self.sender.as_mut();
                sender.map_or(Ok(()), |sender| sender.echo_reference(&self.block, rate))
            }
            Command::Capture {
                count,
                rate,
                time,
                speaking,
            } => {
                self.take_block(count);
                self.encode(rate, time, speaking)
            }
        }
    }

    fn take_block(&mut self, count: usize) {
        self.block.clear();
        let samples = self.samples.read_chunk(count).into_iter().flatten();
        self.block
            .extend(samples.map(|sample| [sample.x, sample.y]));
    }

    fn encode(&mut self, rate: u32, time: Micros, speaking: Speaking) -> Result<(), VoiceError> {
        let Some(port) = &mut self.port else {
            return Ok(());
        };
        let sender = match &mut self.sender {
            Some(sender) => sender,
            none => none.insert(Sender::new(rate, self.model.as_ref())?),
        };
        sender.set_sample_rate(rate)?;
        sender.set_settings(speaking.settings);
        sender.report_loss(port.loss());
        sender.capture(&self.block, time, |frame| {
            port.speak(Spoken {
                scope: speaking.scope,
                source: speaking.source,
                frame,
            });
        });
        let gauges = &self.gauges;
        gauges.encoded_at_us.store(clock::now().0, Relaxed);
        gauges.level_bits.store(sender.level().to_bits(), Relaxed);
        gauges.is_speaking.store(sender.is_speaking(), Relaxed);
        Ok(())
    }

    fn hear(&mut self, heard: &Heard) -> Result<(), VoiceError> {
        let Some(index) = self.decoder_of(heard.speaker)? else {
            return Ok(());
        };
        let (decoder, now) = (&mut self.decoders[index], clock::now());
        decoder.playout.receive(&heard.frame, heard.received_at);
        let is_radio = heard.scope != Scope::Room;
        let is_outdated = decoder.stream.as_ref().is_none_or(|stream| {
            stream.is_radio() != is_radio && now.since(stream.opened_at()) >= STREAM_AGE_MIN
        });
        decoder.heard_at = now;
        if is_outdated && !self.events.is_full() {
            let (writer, control) = stream::open(heard.speaker, is_radio, now);
            decoder.stream = Some(writer);
            _ = self.events.push(Event::Opened(control));
        }
        Ok(())
    }

    /// Returns `None` if all decoders are busy.
    fn decoder_of(&mut self, speaker: PlayerId) -> Result<Option<usize>, VoiceError> {
        if let Some(index) = self
            .decoders
            .iter()
            .position(|decoder| decoder.speaker == speaker)
        {
            return Ok(Some(index));
        }
        if self.decoders.len() == DECODERS_MAX {
            let all = self.decoders.iter().enumerate();
            let idle =
                all.filter(|(_, decoder)| decoder.stream.is_none() || decoder.playout.is_idle());
            let Some((oldest, _)) = idle.min_by_key(|(_, decoder)| decoder.heard_at) else {
                return Ok(None);
            };
            self.decoders.swap_remove(oldest);
        }
        self.decoders.push(Decoder {
            speaker,
            playout: Playout::new()?,
            heard_at: Micros::ZERO,
            stream: None,
        });
        Ok(Some(self.decoders.len() - 1))
    }

    fn decode(&mut self, block: &mut [f32; BLOCK_SAMPLES]) {
        let now = clock::now();
        let lead = self.pace.lead(now);
        for decoder in &mut self.decoders {
            if now.since(decoder.heard_at) >= STREAM_LINGER {
                decoder.stream = None;
            } else if let Some(stream) = &mut decoder.stream {
                stream.fill(&mut decoder.playout, lead, block, &mut self.ears);
            }
        }
        if !self.events.is_full()
            && let Some(reason) = self.ears.end_tick()
        {
            _ = self.events.push(Event::FellBack(reason));
        }
    }

    /// Reports only the first error, since it would recur with each block.
    fn report(&mut self, outcome: Result<(), VoiceError>) {
        if let Err(error) = outcome
            && !std::mem::replace(&mut self.has_failed, true)
        {
            _ = self.events.push(Event::Failed(error));
        }
    }
}
