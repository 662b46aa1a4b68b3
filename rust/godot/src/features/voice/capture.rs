//! Reads the engine's microphone, and the master bus as the reference for echo cancellation.

use godot::{
    classes::{AudioEffectCapture, AudioServer, Os, ProjectSettings},
    global::Error,
    prelude::*,
};
use synced_protocol::time::Micros;

use super::{
    microphone::{Delivery, InputDevice, Microphone, MicrophoneFault, Platform},
    worker::{Speaking, Worker},
};

/// The project setting without which the engine opens no microphone.
pub(crate) const INPUT_SETTING: &str = "audio/driver/enable_input";
const ANDROID_PERMISSION: &str = "android.permission.RECORD_AUDIO";
const MASTER_BUS: i32 = 0;
/// The interval at which the selected device and the master bus are checked for changes.
const CHECK_INTERVAL: Micros = Micros::from_millis(500);

/// How a read finds out that the input device has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DeviceCheck {
    /// Only the length of the engine's buffer is compared.
    BufferLength,
    /// The name of the device is compared too.
    Name,
}

pub(crate) fn is_input_enabled() -> bool {
    ProjectSettings::singleton()
        .get_setting_with_override(INPUT_SETTING)
        .booleanize()
}

/// The game's one microphone. It stays open, because Android's driver may not start twice.
#[derive(Debug)]
pub(super) struct Capture {
    microphone: Microphone,
    /// The length of the engine's ring buffer, in frames, and the selected device.
    format: Option<(i32, GString)>,
    check_at: Micros,
    echo: Option<EchoReference>,
}

impl Default for Capture {
    fn default() -> Self {
        Self {
            microphone: Microphone::new(Platform::CURRENT),
            format: None,
            check_at: Micros::ZERO,
            echo: None,
        }
    }
}

impl Capture {
    pub(super) const fn fault(&self) -> Option<MicrophoneFault> {
        self.microphone.fault()
    }

    pub(super) const fn resumed(&mut self) {
        self.microphone.resumed();
    }

    /// Passes the samples since the last frame to the voice thread.
    pub(super) fn run(
        &mut self,
        worker: &mut Worker,
        speaking: Speaking,
        now: Micros,
        elapsed: Micros,
    ) {
        let is_check_due = now >= self.check_at;
        if is_check_due {
            self.check_at = now + CHECK_INTERVAL;
        }
        let mut server = AudioServer::singleton();
        if speaking.settings.echo_cancellation && self.microphone.is_open() {
            let echo = self.echo.get_or_insert_with(EchoReference::new);
            if is_check_due {
                echo.attach();
            }
            worker.echo(echo.read().as_slice(), server.get_mix_rate() as u32);
        } else {
            self.echo = None;
        }
        let check = if is_check_due {
            DeviceCheck::Name
        } else {
            DeviceCheck::BufferLength
        };
        let samples = self.read(&mut server, check);
        let samples = samples.as_slice();
        let delivery = if samples.is_empty() {
            Delivery::Nothing
        } else {
            worker.capture(samples, server.get_input_mix_rate() as u32, now, speaking);
            if samples.iter().all(|sample| *sample == Vector2::ZERO) {
                Delivery::Zeros
            } else {
                Delivery::Sound
            }
        };
        self.microphone.update(&mut server, elapsed, delivery);
    }

    /// Discards the samples since the last frame, so that they are not sent later.
    pub(super) fn skip(&mut self) {
        self.echo = None;
        if self.microphone.is_open() {
            self.read(&mut AudioServer::singleton(), DeviceCheck::BufferLength);
        }
    }

    fn read(&mut self, server: &mut Gd<AudioServer>, check: DeviceCheck) -> PackedVector2Array {
        if !self.microphone.is_open() {
            self.format = None;
            return PackedVector2Array::new();
        }
        // The engine would read beyond the end of a ring buffer that has become shorter.
        let length = server.get_input_buffer_length_frames();
        let format = self
            .format
            .get_or_insert_with(|| (length, server.get_input_device()));
        if format.0 != length
            || (check == DeviceCheck::Name && format.1 != server.get_input_device())
        {
            self.format = None;
            self.microphone.device_changed(server);
            return PackedVector2Array::new();
        }
        match server.get_input_frames_available() {
            ..=0 => PackedVector2Array::new(),
            frames => server.get_input_frames(frames),
        }
    }
}

impl InputDevice for Gd<AudioServer> {
    fn is_enabled(&self) -> bool {
        is_input_enabled()
    }

    fn has_permission(&self) -> bool {
        let granted = Os::singleton().get_granted_permissions();
        granted.as_slice().contains(&ANDROID_PERMISSION.into())
    }

    fn request_permission(&mut self) {
        Os::singleton().request_permission("RECORD_AUDIO");
    }

    fn devices(&self) -> Vec<String> {
        let list = self.get_input_device_list();
        let mut names: Vec<_> = list.as_slice().iter().map(GString::to_string).collect();
        // Every driver lists "Default", and Android's lists nothing else.
        if names.len() <= 1 && Platform::CURRENT != Platform::Android {
            return Vec::new();
        }
        names.push(self.get_input_device().to_string());
        names
    }

    fn open(&mut self) -> bool {
        let has_opened = self.set_input_device_active(true) == Error::OK;
        if !has_opened {
            // The engine would regard the device as open, and ignore the next attempt.
            self.close();
        }
        has_opened
    }

    fn close(&mut self) {
        self.set_input_device_active(false);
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
