//! A model of Godot 4.6.3's audio input in virtual time. It follows `audio_server.cpp`,
//! `audio_driver_opensl.cpp`, `java_godot_lib_jni.cpp`, `audio_driver_wasapi.cpp`,
//! `audio_driver_pulseaudio.cpp` and `audio_driver_coreaudio.mm`.

use std::{cell::RefCell, rc::Rc};

use godot::{builtin::Vector2, global::Error};
use synced_protocol::time::Micros;

use super::{microphone::Platform, reader::Driver};

pub(super) const RATE: u64 = 44_100;
/// Android's mixer runs once in this many samples.
const MIX_SAMPLES: u64 = 1_024;

/// The state of the system, the driver and the `AudioServer`.
#[derive(Debug, Default)]
pub(super) struct System {
    pub now: Micros,
    pub is_denied: bool,
    pub is_unplugged: bool,
    /// The samples that the device delivers at once, and the size that the driver gives its buffer.
    pub packet: u64,
    pub buffer: usize,
    pub name: String,
    pub requests: u32,
    /// The number of times that the driver's lock was taken.
    pub locks: u32,
    /// The reads that have held the lock within a millisecond of a mix.
    pub reads_near_mix: u32,
    pub is_android: bool,
    pub is_macos: bool,
    /// The time of the next sample, in samples, while the driver records.
    pub recording: Option<u64>,
    /// Each sample is the time at which it was recorded, in samples.
    pub ring: Vec<f32>,
    pub write_at: usize,
    pub read_at: usize,
    pub is_active: bool,
}

/// A handle to the system, which a test shares with the reader.
#[derive(Debug, Clone)]
pub(super) struct Model(pub Rc<RefCell<System>>);

impl Model {
    pub(super) fn of(platform: Platform) -> Self {
        let (packet, buffer) = match platform {
            Platform::Android => (2_048, 2_048),
            Platform::Windows => (441, 970),
            Platform::MacOs => (512, 512),
            Platform::Other => (1_024, 1_024),
        };
        Self(Rc::new(RefCell::new(System {
            packet,
            buffer,
            name: "Default".to_owned(),
            is_android: platform == Platform::Android,
            is_macos: platform == Platform::MacOs,
            ..System::default()
        })))
    }

    fn locked<R>(&self, work: impl FnOnce(&mut System) -> R) -> R {
        let mut system = self.0.borrow_mut();
        system.locks += 1;
        work(&mut system)
    }
}

impl System {
    pub(super) const fn samples(&self) -> u64 {
        self.now.0 * RATE / 1_000_000
    }

    /// Lets the driver's thread write the packets that are complete.
    pub(super) fn advance(&mut self, time: Micros) {
        self.now = self.now + time;
        while let Some(next) = self.recording.filter(|_| !self.is_unplugged)
            && next + self.packet <= self.samples()
        {
            for sample in next..next + self.packet {
                self.ring[self.write_at] = if self.is_denied { 0.0 } else { sample as f32 };
                self.write_at = (self.write_at + 1) % self.ring.len();
            }
            self.recording = Some(next + self.packet);
        }
    }

    /// The driver's `input_start()`, which Godot also calls when Android grants the permission.
    pub(super) fn start(&mut self) -> Error {
        if self.recording.is_some() && !self.is_macos {
            return Error::ERR_ALREADY_IN_USE;
        }
        if self.is_unplugged || (self.is_denied && !self.is_macos) {
            return Error::ERR_CANT_OPEN;
        }
        self.ring.resize(4 * self.buffer, 0.0);
        (self.write_at, self.recording) = (0, Some(self.samples()));
        Error::OK
    }

    /// The driver's thread switches to another device. The server's read position stays.
    pub(super) fn switch_device(&mut self, pause: Micros) {
        self.recording = None;
        self.advance(pause);
        self.start();
    }

    fn seconds_to_next_mix(&self) -> f64 {
        (MIX_SAMPLES - self.samples() % MIX_SAMPLES) as f64 / RATE as f64
    }
}

impl Driver for Model {
    fn has_permission(&self) -> bool {
        !self.0.borrow().is_denied
    }

    fn request_permission(&mut self) {
        self.0.borrow_mut().requests += 1;
    }

    fn device_list(&self) -> Vec<String> {
        let system = self.0.borrow();
        let count = if system.is_android || system.is_unplugged {
            1
        } else {
            2
        };
        let names = ["Default", "Headset"].map(str::to_owned);
        names[..count].to_vec()
    }

    fn device(&self) -> String {
        self.locked(|system| system.name.clone())
    }

    fn set_active(&mut self, is_active: bool) -> Error {
        let mut system = self.0.borrow_mut();
        if std::mem::replace(&mut system.is_active, is_active) == is_active {
            Error::OK
        } else if is_active {
            system.read_at = 0;
            system.start()
        } else {
            system.recording = None;
            Error::OK
        }
    }

    fn buffer_length(&self) -> usize {
        self.locked(|system| system.ring.len())
    }

    fn frames_available(&self) -> usize {
        self.locked(|system| {
            (system.write_at + system.ring.len() - system.read_at) % system.ring.len()
        })
    }

    /// Panics, as the engine crashes, if the read position is beyond the ring buffer.
    fn read(&mut self, count: usize, samples: &mut Vec<Vector2>) {
        self.locked(|system| {
            system.reads_near_mix += u32::from(system.seconds_to_next_mix() < 1e-3);
            for _ in 0..count {
                samples.push(Vector2::splat(system.ring[system.read_at]));
                system.read_at = (system.read_at + 1) % system.ring.len();
            }
        });
    }

    fn mix_rate(&self) -> u32 {
        RATE as u32
    }

    fn seconds_to_next_mix(&self) -> f64 {
        self.locked(|system| system.seconds_to_next_mix())
    }
}
