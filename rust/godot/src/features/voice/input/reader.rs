//! Opens the audio driver's input, and reads it without disturbing the game's own sound.

use godot::{builtin::Vector2, global::Error};
use synced_protocol::time::Micros;

use super::microphone::{Delivery, InputDevice, Microphone, MicrophoneFault, Platform};

/// The intervals between two polls of an open microphone, and of a closed one.
const POLL_INTERVAL: Micros = Micros::from_millis(2);
const CLOSED_INTERVAL: Micros = Micros::from_millis(100);
/// Android's driver delivers blocks of this many samples, which last 46 ms.
const ANDROID_BLOCK: usize = 2_048;
/// Android's mixer plays silence if it finds the driver's lock taken. A read holds that lock for
/// longest, so it keeps this distance from a mix, in seconds.
const MIX_DISTANCE_S: f64 = 3e-3;

/// The engine's audio input, with the methods of `AudioServer` and `OS`. Any of them may block.
pub(super) trait Driver {
    fn has_permission(&self) -> bool;
    fn request_permission(&mut self);
    fn device_list(&self) -> Vec<String>;
    fn device(&self) -> String;
    fn set_active(&mut self, is_active: bool) -> Error;
    /// The length of the driver's ring buffer, in samples.
    fn buffer_length(&self) -> usize;
    fn frames_available(&self) -> usize;
    /// Appends the next `count` samples.
    fn read(&mut self, count: usize, samples: &mut Vec<Vector2>);
    fn mix_rate(&self) -> u32;
    fn seconds_to_next_mix(&self) -> f64;
}

/// The microphone, as its thread reports it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct InputStatus {
    /// The sample rate in Hz, or `None` while the microphone is closed.
    pub rate: Option<u32>,
    pub fault: Option<MicrophoneFault>,
}

/// The driver has switched to another device, after which the engine's read position is wrong.
struct DeviceChanged;

/// Reads the game's one microphone.
#[derive(Debug)]
pub(super) struct Reader<D> {
    microphone: Microphone,
    device: Device<D>,
    polled_at: Micros,
    block: Vec<Vector2>,
}

#[derive(Debug)]
struct Device<D> {
    driver: D,
    platform: Platform,
    /// The name, the buffer's length and the sample rate with which the device was opened.
    name: String,
    length: usize,
    rate: u32,
    /// When the ring buffer was last emptied. `None` if its contents are of an unknown age.
    read_at: Option<Micros>,
    /// When the samples that wait in the ring buffer were first seen.
    seen_at: Option<Micros>,
    /// When the driver last had nothing more to read, and that time before the present block.
    drained_at: Micros,
    block_ends_after: Micros,
}

impl<D: Driver> Reader<D> {
    pub(super) const fn new(driver: D, platform: Platform) -> Self {
        Self {
            microphone: Microphone::new(platform),
            device: Device {
                driver,
                platform,
                name: String::new(),
                length: 0,
                rate: 0,
                read_at: None,
                seen_at: None,
                drained_at: Micros::ZERO,
                block_ends_after: Micros::ZERO,
            },
            polled_at: Micros::ZERO,
            block: Vec::new(),
        }
    }

    pub(super) fn status(&self) -> InputStatus {
        InputStatus {
            rate: self.microphone.is_open().then_some(self.device.rate),
            fault: self.microphone.fault(),
        }
    }

    /// The samples that the last poll has found, each with a local time before which it cannot have
    /// been recorded. A driver delivers whole packets, so the first ones are older than their wait.
    pub(super) fn block(&self) -> impl ExactSizeIterator<Item = (Vector2, Micros)> + Clone {
        let later = (1..self.block.len() + 1).rev();
        let time = |count| (self.device.block_ends_after).since(self.device.duration(count + 1));
        self.block.iter().copied().zip(later.map(time))
    }

    pub(super) const fn resumed(&mut self) {
        self.microphone.resumed();
    }

    /// Makes the next poll discard what the driver has recorded until then.
    pub(super) const fn pause(&mut self) {
        self.device.read_at = None;
    }

    /// Reads what is new, or tries to open the microphone. Returns the time until the next poll.
    pub(super) fn poll(&mut self, now: Micros) -> Micros {
        let elapsed = now - std::mem::replace(&mut self.polled_at, now);
        self.block.clear();
        if self.microphone.is_open() && self.device.read(now, &mut self.block).is_err() {
            self.microphone.device_changed(&mut self.device);
        }
        let delivery = if self.block.is_empty() {
            Delivery::Nothing
        } else if self.block.iter().all(|sample| *sample == Vector2::ZERO) {
            Delivery::Zeros
        } else {
            Delivery::Sound
        };
        if delivery != Delivery::Nothing && !self.device.accept(now, self.block.len()) {
            self.block.clear();
        }
        self.microphone.update(&mut self.device, elapsed, delivery);
        if self.microphone.is_open() {
            self.device.next_poll(now, delivery)
        } else {
            CLOSED_INTERVAL
        }
    }
}

impl<D: Driver> Device<D> {
    fn duration(&self, samples: usize) -> Micros {
        Micros(samples as u64 * 1_000_000 / u64::from(self.rate.max(1)))
    }

    /// Each call takes the driver's lock, so Android's gets none until its next block is near.
    fn next_poll(&mut self, now: Micros, delivery: Delivery) -> Micros {
        let block = self.duration(ANDROID_BLOCK);
        let is_stalled = now.since(self.read_at.unwrap_or(now)) > CLOSED_INTERVAL;
        match self.seen_at {
            _ if self.platform != Platform::Android => POLL_INTERVAL,
            Some(_) if delivery == Delivery::Nothing => POLL_INTERVAL + POLL_INTERVAL,
            Some(seen_at) => {
                self.seen_at = None;
                (seen_at + block - POLL_INTERVAL).since(now)
            }
            None if is_stalled => block,
            None => POLL_INTERVAL,
        }
    }

    fn read(&mut self, now: Micros, block: &mut Vec<Vector2>) -> Result<(), DeviceChanged> {
        let mut count = self.driver.frames_available();
        if self.platform == Platform::Android {
            // The driver writes without its lock, so a block can be incomplete.
            count -= count % ANDROID_BLOCK;
            self.seen_at = (count > 0).then(|| self.seen_at.unwrap_or(now));
            if count > 0 && self.driver.seconds_to_next_mix().abs() < MIX_DISTANCE_S {
                return Ok(());
            }
        } else if count > 0
            // The engine would read beyond the end of a ring buffer that has become shorter.
            && (self.driver.device() != self.name || self.driver.buffer_length() != self.length)
        {
            return Err(DeviceChanged);
        }
        self.block_ends_after = std::mem::replace(&mut self.drained_at, now);
        if count > 0 {
            self.driver.read(count, block);
        } else {
            self.read_at.get_or_insert(now);
        }
        Ok(())
    }

    /// Returns whether the samples that were just read are new. When the default microphone
    /// changes, Windows' driver pauses and resets its write position. Others deliver in bursts.
    fn accept(&mut self, now: Micros, count: usize) -> bool {
        self.read_at.replace(now).is_some_and(|read_at| {
            let (gap, packet) = (now.since(read_at), self.duration(self.length / 4));
            self.platform != Platform::Windows
                || (gap < self.duration(self.length) && self.duration(count) <= gap + packet)
        })
    }
}

impl<D: Driver> InputDevice for Device<D> {
    fn has_permission(&self) -> bool {
        self.driver.has_permission()
    }

    fn request_permission(&mut self) {
        self.driver.request_permission();
    }

    fn devices(&self) -> Vec<String> {
        let mut names = self.driver.device_list();
        // Every driver lists "Default", and Android's lists nothing else.
        if names.len() <= 1 && self.platform != Platform::Android {
            return Vec::new();
        }
        names.push(self.driver.device());
        names
    }

    fn open(&mut self) -> bool {
        // Godot starts Android's recorder by itself when the player grants the permission.
        let answer = self.driver.set_active(true);
        let has_opened = answer == Error::OK || answer == Error::ERR_ALREADY_IN_USE;
        if has_opened {
            (self.name, self.length) = (self.driver.device(), self.driver.buffer_length());
            (self.rate, self.read_at) = (self.driver.mix_rate(), None);
        } else {
            // The engine would regard the device as open, and ignore the next attempt.
            self.close();
        }
        has_opened
    }

    fn close(&mut self) {
        self.driver.set_active(false);
    }
}
