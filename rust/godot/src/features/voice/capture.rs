//! Reads the engine's microphone, and the master bus as the reference for echo cancellation.

use godot::{
    classes::{AudioEffectCapture, AudioServer, ProjectSettings},
    prelude::*,
};
use synced_protocol::time::Micros;
use synced_voice::Activation;

use super::{
    input::{Block, Input, MicrophoneFault},
    shutter::Shutter,
    worker::{Speaking, Worker},
};

/// The project setting without which the engine opens no microphone.
pub(crate) const INPUT_SETTING: &str = "audio/driver/enable_input";
const MASTER_BUS: i32 = 0;
/// The interval at which that setting and the master bus are checked for changes.
const CHECK_INTERVAL: Micros = Micros::from_millis(500);

pub(crate) fn is_input_enabled() -> bool {
    ProjectSettings::singleton()
        .get_setting_with_override(INPUT_SETTING)
        .booleanize()
}

/// The game's one microphone. It stays open, because opening it again would cut off words.
#[derive(Debug, Default)]
pub(super) struct Capture {
    /// Started when the player first speaks.
    input: Option<Input>,
    fault: Option<MicrophoneFault>,
    block: Block,
    shutter: Shutter,
    check_at: Micros,
    echo: Option<EchoReference>,
}

impl Capture {
    pub(super) const fn fault(&self) -> Option<MicrophoneFault> {
        self.fault
    }

    pub(super) fn resumed(&self) {
        self.input.iter().for_each(Input::resumed);
    }

    /// Passes the samples since the last frame to the voice thread.
    pub(super) fn run(&mut self, worker: &mut Worker, speaking: Speaking, now: Micros) {
        let is_check_due = now >= self.check_at;
        if is_check_due {
            self.check_at = now + CHECK_INTERVAL;
            self.start();
        }
        let Some(input) = &mut self.input else {
            return;
        };
        let status = input.listen(&mut self.block);
        // Until the thread has examined the microphone, an earlier fault has not ended.
        if status.rate.is_some() || status.fault.is_some() {
            self.fault = status.fault;
        }
        if speaking.settings.echo_cancellation && status.rate.is_some() {
            let echo = self.echo.get_or_insert_with(EchoReference::new);
            if is_check_due {
                echo.attach();
            }
            let rate = AudioServer::singleton().get_mix_rate() as u32;
            worker.echo(echo.read().as_slice(), rate);
        } else {
            self.echo = None;
        }
        let (settings, (samples, times)) = (speaking.settings, &self.block);
        let is_open = !settings.is_muted
            && (settings.is_talking || settings.activation != Activation::PushToTalk);
        let audience = is_open.then_some(speaking.scope);
        let (stale, new) = samples.split_at(self.shutter.count_stale(now, audience, times));
        let Some(rate) = status.rate else { return };
        // The echo canceller still needs the stale samples.
        let mut muted = speaking;
        muted.settings.is_muted = true;
        let new_time = Micros(new.len() as u64 * 1_000_000 / u64::from(rate.max(1)));
        for (samples, end, speaking) in [(stale, now - new_time, muted), (new, now, speaking)] {
            if !samples.is_empty() {
                worker.capture(samples, rate, end, speaking);
            }
        }
    }

    /// Keeps back what has been recorded so far, because the player has not sent all the time.
    pub(super) const fn interrupt(&mut self) {
        self.shutter.close();
    }

    /// Stops reading until the next run, so that nothing from this time is sent later.
    pub(super) fn pause(&mut self) {
        self.interrupt();
        self.echo = None;
        if let Some(input) = &mut self.input {
            input.set_listening(false);
        }
    }

    fn start(&mut self) {
        if self.input.is_some() {
            return;
        }
        if is_input_enabled() {
            self.input = Input::start().ok();
            if self.input.is_none() {
                self.fault = Some(MicrophoneFault::NoDevice);
            }
        } else {
            self.fault = Some(MicrophoneFault::InputDisabled);
        }
    }
}

/// An effect that records the master bus for as long as this exists.
#[derive(Debug)]
struct EchoReference(Gd<AudioEffectCapture>);

impl EchoReference {
    fn new() -> Self {
        let echo = Self(AudioEffectCapture::new_gd());
        echo.attach();
        echo
    }

    /// Adds the effect unless it is there. A new bus layout removes it.
    fn attach(&self) {
        if self.index().is_none() {
            AudioServer::singleton().add_bus_effect(MASTER_BUS, &self.0);
        }
    }

    fn read(&self) -> PackedVector2Array {
        self.0.get_buffer(self.0.get_frames_available())
    }

    fn index(&self) -> Option<i32> {
        let server = AudioServer::singleton();
        (0..server.get_bus_effect_count(MASTER_BUS)).find(|index| {
            let effect = server.get_bus_effect(MASTER_BUS, *index);
            effect.is_some_and(|effect| effect.instance_id() == self.0.instance_id())
        })
    }
}

impl Drop for EchoReference {
    fn drop(&mut self) {
        if let Some(index) = self.index() {
            AudioServer::singleton().remove_bus_effect(MASTER_BUS, index);
        }
    }
}
