//! The main thread's work for voice in each frame.

use godot::{
    classes::{AudioServer, Engine, Input, audio_server::SpeakerMode},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    voice::{Scope, Source},
};
use synced_transport::clock;
use synced_voice::Activation;

use super::{
    capture::Capture,
    data,
    input::MicrophoneFault,
    listening::Listening,
    output::{Output, Placement},
    stream::StreamControl,
    voices::{VoiceHandle, VoiceStatus, Voices},
    worker::{Event, Speaking, Worker},
};
use crate::{
    engine::{game_server, hierarchy, viewpoint},
    features::blocking::Blocks,
    scene::report,
    state::{SessionHandle, SessionState, Shared},
};

/// The voice pass, with the microphone and the voice thread.
#[derive(Debug, Default)]
pub(crate) struct VoicePass {
    /// Started when voice is first used in a session.
    worker: Option<Worker>,
    has_failed: bool,
    /// Whether the voice thread can render binaurally.
    has_ears: bool,
    /// The session to which the worker is connected.
    session: Option<u64>,
    capture: Capture,
    /// Whether the application is in the background, or the headset asleep.
    is_suspended: bool,
    /// The last push-to-talk action that was found in the input map.
    known_action: StringName,
    logged: Vec<MicrophoneFault>,
    speakers: Vec<Speaker>,
    active: Vec<(InstanceId, VoiceStatus)>,
    changed: Vec<(VoiceHandle, VoiceStatus)>,
}

#[derive(Debug)]
struct Speaker {
    stream: StreamControl,
    output: Option<Output>,
}

impl VoicePass {
    /// Handles the application's being paused, or its return to the foreground.
    pub(crate) fn set_suspended(&mut self, is_suspended: bool) {
        self.is_suspended = is_suspended;
        if is_suspended {
            // Android runs no frame while the game is paused.
            self.capture.pause();
        } else {
            self.capture.resumed();
        }
    }

    /// Runs once per frame, after everything has moved. May run scripts.
    pub(crate) fn run(
        &mut self,
        session: &SessionHandle,
        voices: &Shared<Voices>,
        listening: &Shared<Listening>,
        blocks: &Shared<Blocks>,
    ) {
        let is_used = !voices.borrow().is_empty();
        let online = session.with(|state| {
            let number = online_session(state)?;
            listening.with(|listening| listening.report(state, blocks.borrow().present(), is_used));
            Some(number)
        });
        if !is_used && self.worker.is_none() {
            return;
        }
        if online.is_some() {
            self.start_worker();
        }
        let me = session.with(|state| {
            self.connect(state, online);
            self.session.filter(|_| self.session == online)?;
            Some(state.connection.me())
        });
        self.active.clear();
        let mut own = None;
        if let Some(me) = me {
            session.with(|state| voices.with(|voices| voices.assign(state)));
            own = voices.borrow().of(me);
        }
        let is_muted = voices.borrow().is_microphone_muted();
        if voices.with(Voices::take_interruption) {
            self.capture.interrupt();
        }
        match own.filter(|_| !self.is_suspended) {
            Some((voice, node)) => self.speak(&voice, node, is_muted),
            None => self.capture.pause(),
        }
        self.receive();
        self.play(session, voices, |state, player| {
            // Speech can overtake the event that tells who its speaker is.
            let is_known = state.roster.players().contains_key(&player);
            if is_known && !blocks.borrow().present().contains(&player) {
                listening.with(|listening| listening.volume(state, player))
            } else {
                0.0
            }
        });
        self.spatialize(listening);
        if let Some(worker) = self.worker.as_ref().filter(|_| me.is_some()) {
            worker.flush();
        }
        self.show(voices, me);
    }

    /// Tells scripts who speaks. May run scripts.
    fn show(&mut self, voices: &Shared<Voices>, me: Option<PlayerId>) {
        let streams = self.speakers.iter().map(|speaker| &speaker.stream);
        let heard = streams.filter(|stream| stream.status().is_speaking);
        voices.with(|voices| {
            voices.update(&self.active, &mut self.changed);
            voices.set_speaking(me, heard.map(StreamControl::speaker));
        });
        for (voice, status) in self.changed.drain(..) {
            if voice.is_instance_valid() && voice.is_inside_tree() {
                voice.class().show(status);
            }
        }
    }

    fn start_worker(&mut self) {
        if self.worker.is_some() || self.has_failed {
            return;
        }
        let hrtf = data::hrtf();
        self.has_ears = hrtf.is_some();
        match Worker::start(data::noise_model(), hrtf) {
            Ok(worker) => self.worker = Some(worker),
            Err(error) => {
                self.has_failed = true;
                godot_error!("SyncedVoice: the voice thread cannot be started: {error}");
            }
        }
    }

    fn connect(&mut self, state: &mut SessionState, online: Option<u64>) {
        if self.session != online
            && let Some(worker) = self.worker.as_mut().filter(|worker| worker.is_ready())
        {
            let channel = state.connection.channel();
            worker.connect(online.and(channel).map(|channel| channel.open_voice()));
            self.session = online;
        }
    }

    fn speak(&mut self, voice: &VoiceHandle, node: Option<NodeId>, is_muted: bool) {
        let config = voice.class().config();
        // A radio also reaches the players who do not see the speaker.
        let is_unlimited_radio = config.scope != Scope::Room && config.range_m == 0;
        let mut speaking = Speaking {
            settings: config.sender,
            scope: config.scope,
            source: Source {
                node: node.filter(|_| !is_unlimited_radio),
                position: position(voice),
                range_m: config.range_m,
            },
        };
        speaking.settings.is_muted |= is_muted;
        if voice.class().take_mute() {
            self.capture.interrupt();
        }
        if config.sender.activation == Activation::PushToTalk {
            speaking.settings.is_talking |= self.is_pressed(voice, &config.push_to_talk_action);
        }
        let Some(worker) = &mut self.worker else {
            return;
        };
        self.capture.run(worker, speaking, clock::now());
        let fault = self.capture.fault();
        let status = VoiceStatus {
            fault,
            ..worker.status()
        };
        self.active.push((voice.instance_id_unchecked(), status));
        if let Some(fault) = fault.filter(|fault| !self.logged.contains(fault))
            && voice.is_instance_valid()
        {
            self.logged.push(fault);
            let path = report::path(voice);
            godot_warn!("SyncedVoice at {path}: {}", fault.message());
        }
    }

    fn is_pressed(&mut self, voice: &VoiceHandle, action: &StringName) -> bool {
        if action.is_empty() {
            return false;
        }
        // The engine would log an unknown action in each frame. The bindings lack `InputMap`.
        if *action != self.known_action {
            let map = Engine::singleton().get_singleton("InputMap");
            if !map
                .is_some_and(|mut map| map.call("has_action", &[action.to_variant()]).booleanize())
            {
                let fault = format!(
                    "the push-to-talk action \"{action}\" does not exist. Add it to the Input Map"
                );
                report::error(voice, &fault);
                return false;
            }
            self.known_action = action.clone();
        }
        Input::singleton().is_action_pressed(action)
    }

    fn receive(&mut self) {
        let Some(worker) = &mut self.worker else {
            return;
        };
        while let Some(event) = worker.next_event() {
            match event {
                Event::Opened(stream) => {
                    self.speakers
                        .retain(|speaker| speaker.stream.speaker() != stream.speaker());
                    self.speakers.push(Speaker {
                        stream,
                        output: None,
                    });
                }
                Event::FellBack(reason) => {
                    self.has_ears = false;
                    godot_warn!(
                        "SyncedVoice: {reason}, so voices are panned. Lower \
                         SyncedSession.voice.max_speakers, or disable SyncedSession.voice.binaural."
                    );
                }
                Event::Failed(error) => godot_error!("SyncedVoice: {error}"),
            }
        }
        self.speakers.retain(|speaker| !speaker.stream.has_ended());
    }

    fn play(
        &mut self,
        session: &SessionHandle,
        voices: &Shared<Voices>,
        volume_of: impl Fn(&SessionState, PlayerId) -> f32,
    ) {
        for Speaker { stream, output } in &mut self.speakers {
            let speaker = stream.speaker();
            stream.set_volume(session.with(|state| volume_of(state, speaker)));
            let voice = voices.borrow().of(speaker).map(|(voice, _)| voice);
            let placement = match &voice {
                Some(voice) => Some(placement(voice, stream.is_radio())),
                None if stream.is_radio() => radio_placement(session, voices),
                None => None,
            };
            if !(output.as_ref().zip(placement.as_ref()))
                .is_some_and(|(output, at)| output.is_at(at))
            {
                // Both may use the same audio player, so the old one stops first.
                *output = None;
                *output = placement.and_then(|placement| Output::start(placement, stream.slot()));
            }
            if let Some(output) = output {
                output.follow_in_2d();
            }
            let status = stream.status();
            self.active
                .extend(voice.map(|voice| (voice.instance_id_unchecked(), status)));
        }
    }

    fn spatialize(&mut self, listening: &Shared<Listening>) {
        // Headphones have two channels.
        let is_binaural = !self.speakers.is_empty()
            && self.has_ears
            && listening.borrow().is_binaural()
            && AudioServer::singleton().get_speaker_mode() == SpeakerMode::STEREO;
        for Speaker { stream, output } in &mut self.speakers {
            let Some(output) = output else { continue };
            let direction = is_binaural.then(|| output.direction()).flatten();
            match direction {
                Some(_) => output.suspend_panning(),
                None => output.resume_panning(),
            }
            stream.set_direction(direction);
        }
    }
}

/// The number of the present session, if it can have other players to talk to.
fn online_session(state: &SessionState) -> Option<u64> {
    let connection = &state.connection;
    (connection.is_joined() && connection.threads().is_some() && !game_server::has_started())
        .then(|| connection.session_number())
}

/// In a 2D scene, the voice is where its parent is.
fn position(voice: &VoiceHandle) -> [f32; 3] {
    let parent = voice
        .get_parent()
        .filter(|parent| parent.is_class("Node2D"));
    viewpoint::position(parent.as_ref().unwrap_or(voice.node())).unwrap_or_default()
}

fn placement(voice: &VoiceHandle, is_radio: bool) -> Placement {
    let config = voice.class().config();
    Placement {
        parent: voice.instance_id(),
        is_radio,
        range_m: config.range_m,
        bus: config.bus,
    }
}

/// A speaker whose voice is not in this game's scene is played on the bus of this player's voice.
fn radio_placement(session: &SessionHandle, voices: &Shared<Voices>) -> Option<Placement> {
    let me = session.with(|state| state.connection.me());
    let own = voices.borrow().of(me);
    Some(Placement {
        parent: hierarchy::tree_root()?.instance_id(),
        is_radio: true,
        range_m: 0,
        bus: own.map_or_else(|| "Master".into(), |(own, _)| own.class().config().bus),
    })
}
