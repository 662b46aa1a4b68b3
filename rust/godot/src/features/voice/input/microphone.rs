//! Decides when to open the microphone, and finds out why it does not work.
//!
//! Drivers log each failed attempt, so an attempt is repeated only when something has changed.

use synced_protocol::time::Micros;

/// The interval at which a microphone that does not work is examined. That can block the mixer, so
/// the interval doubles while the fault lasts.
const POLL_INTERVAL_MIN: Micros = Micros::from_secs(1);
const POLL_INTERVAL_MAX: Micros = Micros::from_secs(32);
/// How long the player may take to grant the permission before it counts as denied.
const PERMISSION_PATIENCE: Micros = Micros::from_secs(10);
/// Godot starts Android's recorder on the main thread when the permission is granted. The driver
/// has no lock against a second start, so that one waits for this long.
const GRANT_DELAY: Micros = Micros::from_millis(500);
/// How long an open microphone may deliver no samples.
const STALL_PATIENCE: Micros = Micros::from_secs(2);
/// How long a newly opened microphone may deliver only zeros.
const SILENCE_PATIENCE: Micros = Micros::from_secs(10);
/// A longer step counts only this much, since the microphone was not watched meanwhile.
const STEP_MAX: Micros = Micros::from_millis(100);

/// The operating systems whose microphones behave differently.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Platform {
    /// Needs a permission first, and has only one device.
    Android,
    /// Delivers zeros without the permission.
    MacOs,
    /// Refuses to open the device without the permission.
    Windows,
    Other,
}

impl Platform {
    pub(super) const CURRENT: Self = if cfg!(target_os = "android") {
        Self::Android
    } else if cfg!(target_os = "macos") {
        Self::MacOs
    } else if cfg!(target_os = "windows") {
        Self::Windows
    } else {
        Self::Other
    };
}

/// Why the microphone does not work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MicrophoneFault {
    InputDisabled,
    PermissionDenied,
    NoDevice,
    Stalled,
    Silent,
}

impl MicrophoneFault {
    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::InputDisabled => "input_disabled",
            Self::PermissionDenied => "permission_denied",
            Self::NoDevice => "no_device",
            Self::Stalled => "stalled",
            Self::Silent => "silent",
        }
    }

    pub(crate) const fn message(self) -> &'static str {
        match (self, Platform::CURRENT) {
            (Self::InputDisabled, _) => {
                "Audio input is disabled. Enable Audio > Driver > Enable Input in the project \
                 settings."
            }
            (Self::PermissionDenied, Platform::Android) => {
                "The game may not use the microphone. Allow it in the system's settings for this \
                 app. If it is not listed there, the game was exported without the Record Audio \
                 permission."
            }
            (Self::PermissionDenied, _) => {
                "The microphone cannot be opened. Allow desktop apps to use it in Settings > \
                 Privacy & security > Microphone, and close programs that use it exclusively."
            }
            (Self::NoDevice, _) => {
                "No usable microphone was found. Connect one. A headless game has none, unless \
                 --audio-driver names a driver."
            }
            (Self::Stalled, _) => {
                "The microphone has stopped delivering sound. Reconnect it, or select another one."
            }
            (Self::Silent, Platform::MacOs) => {
                "The microphone delivers only silence. Unmute it, or allow the game to use it in \
                 System Settings > Privacy & Security > Microphone and restart the game."
            }
            (Self::Silent, _) => {
                "The microphone delivers only silence. Check its mute switch and the system's \
                 privacy settings, or select another one."
            }
        }
    }
}

/// What the microphone has delivered in one poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Delivery {
    Nothing,
    Zeros,
    Sound,
}

/// The device that the microphone opens.
pub(super) trait InputDevice {
    fn has_permission(&self) -> bool;
    fn request_permission(&mut self);
    /// The names of the connected microphones, and of the selected one. Empty if there are none.
    /// This is slow.
    fn devices(&self) -> Vec<String>;
    /// Returns whether the device has opened.
    fn open(&mut self) -> bool;
    fn close(&mut self);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Closed,
    AwaitingPermission {
        since: Micros,
    },
    Granted {
        at: Micros,
    },
    /// The device has refused to open.
    Refused,
    Open {
        opened_at: Micros,
        delivered_at: Micros,
        has_sounded: bool,
    },
}

/// The state of the game's microphone.
#[derive(Debug)]
pub(super) struct Microphone {
    platform: Platform,
    phase: Phase,
    fault: Option<MicrophoneFault>,
    /// The time for which the microphone has been watched. All times here are on this clock.
    now: Micros,
    poll_at: Micros,
    poll_interval: Micros,
    /// The devices at the last attempt to open one.
    devices: Vec<String>,
    /// Whether an attempt is worthwhile even if the devices are the same.
    may_retry: bool,
}

impl Microphone {
    pub(super) const fn new(platform: Platform) -> Self {
        Self {
            platform,
            phase: Phase::Closed,
            fault: None,
            now: Micros::ZERO,
            poll_at: Micros::ZERO,
            poll_interval: POLL_INTERVAL_MIN,
            devices: Vec::new(),
            may_retry: true,
        }
    }

    pub(super) const fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Open { .. })
    }

    pub(super) const fn fault(&self) -> Option<MicrophoneFault> {
        self.fault
    }

    /// Handles the player's return to the game, perhaps from the system's settings.
    pub(super) const fn resumed(&mut self) {
        self.may_retry = true;
        self.poll_at = self.now;
        self.poll_interval = POLL_INTERVAL_MIN;
        if let Phase::Open { delivered_at, .. } = &mut self.phase {
            *delivered_at = self.now;
        }
    }

    /// Handles a switch to another device, after which the engine's read position is wrong.
    pub(super) fn device_changed(&mut self, device: &mut impl InputDevice) {
        if self.is_open() {
            self.open(device, device.devices());
        }
    }

    /// Advances by `elapsed`.
    pub(super) fn update(
        &mut self,
        device: &mut impl InputDevice,
        elapsed: Micros,
        delivery: Delivery,
    ) {
        self.now = self.now + elapsed.min(STEP_MAX);
        if self.watch(delivery) || self.now < self.poll_at {
            return;
        }
        self.poll_interval = match (self.fault, self.phase) {
            (None, _) | (_, Phase::AwaitingPermission { .. }) => POLL_INTERVAL_MIN,
            _ => (self.poll_interval + self.poll_interval).min(POLL_INTERVAL_MAX),
        };
        self.poll_at = self.now + self.poll_interval;
        match self.phase {
            Phase::Closed | Phase::AwaitingPermission { .. } => self.begin(device),
            Phase::Granted { at } if self.now - at < GRANT_DELAY => self.poll_at = at + GRANT_DELAY,
            Phase::Granted { .. } => self.open(device, device.devices()),
            Phase::Refused => _ = self.retry(device),
            Phase::Open { .. } => {
                if !self.retry(device) {
                    self.fault = Some(MicrophoneFault::Stalled);
                }
            }
        }
    }

    /// Returns whether the microphone is open and has not stalled.
    fn watch(&mut self, delivery: Delivery) -> bool {
        let Phase::Open {
            opened_at,
            delivered_at,
            has_sounded,
        } = &mut self.phase
        else {
            return false;
        };
        if delivery != Delivery::Nothing {
            *delivered_at = self.now;
            // A noise gate delivers zeros in each pause, so they count only before the first sound.
            *has_sounded |= delivery == Delivery::Sound;
            let is_silent = !*has_sounded && self.now - *opened_at >= SILENCE_PATIENCE;
            self.fault = is_silent.then_some(MicrophoneFault::Silent);
            (self.poll_at, self.poll_interval) = (self.now, POLL_INTERVAL_MIN);
            self.may_retry = true;
        }
        self.now - *delivered_at < STALL_PATIENCE
    }

    fn begin(&mut self, device: &mut impl InputDevice) {
        if self.platform != Platform::Android || device.has_permission() {
            if self.phase == Phase::Closed {
                self.open(device, device.devices());
            } else {
                (self.phase, self.poll_at) = (Phase::Granted { at: self.now }, self.now);
            }
        } else if let Phase::AwaitingPermission { since } = self.phase {
            let is_denied = self.now - since >= PERMISSION_PATIENCE;
            self.fault = is_denied.then_some(MicrophoneFault::PermissionDenied);
        } else {
            self.phase = Phase::AwaitingPermission { since: self.now };
            device.request_permission();
        }
    }

    /// Returns whether an attempt was made.
    fn retry(&mut self, device: &mut impl InputDevice) -> bool {
        let devices = device.devices();
        let is_worthwhile = self.may_retry || devices != self.devices;
        if is_worthwhile {
            self.open(device, devices);
        }
        is_worthwhile
    }

    /// A fault remains until the device delivers samples.
    fn open(&mut self, device: &mut impl InputDevice, devices: Vec<String>) {
        if self.is_open() {
            device.close();
        }
        (self.devices, self.may_retry) = (devices, false);
        // Without a microphone, PulseAudio would record what the loudspeakers play.
        let has_device = !self.devices.is_empty();
        if has_device && device.open() {
            self.phase = Phase::Open {
                opened_at: self.now,
                delivered_at: self.now,
                has_sounded: false,
            };
        } else {
            self.phase = Phase::Refused;
            self.fault = Some(if has_device && self.platform == Platform::Windows {
                MicrophoneFault::PermissionDenied
            } else {
                MicrophoneFault::NoDevice
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::{Delivery::*, MicrophoneFault::*, *};

    #[derive(Default)]
    struct Device {
        is_denied: bool,
        is_missing: bool,
        requests: u32,
        opens: u32,
        closes: u32,
        listings: Cell<u32>,
    }

    impl InputDevice for Device {
        fn has_permission(&self) -> bool {
            !self.is_denied
        }

        fn request_permission(&mut self) {
            self.requests += 1;
        }

        fn devices(&self) -> Vec<String> {
            self.listings.update(|count| count + 1);
            Vec::from_iter((!self.is_missing).then(|| "Headset".to_owned()))
        }

        fn open(&mut self) -> bool {
            self.opens += 1;
            !self.is_denied
        }

        fn close(&mut self) {
            self.closes += 1;
        }
    }

    struct Game {
        microphone: Microphone,
        device: Device,
    }

    impl Game {
        fn on(platform: Platform) -> Self {
            Self {
                microphone: Microphone::new(platform),
                device: Device::default(),
            }
        }

        fn run(&mut self, seconds: u32, delivery: Delivery) -> Option<MicrophoneFault> {
            for _ in 0..100 * seconds {
                self.microphone
                    .update(&mut self.device, Micros::from_millis(10), delivery);
            }
            self.microphone.fault()
        }
    }

    #[test]
    fn android_asks_once_and_opens_only_after_the_permission_is_granted() {
        let mut game = Game::on(Platform::Android);
        game.device.is_denied = true;
        assert_eq!(game.run(5, Nothing), None);
        assert_eq!(game.run(60, Nothing), Some(PermissionDenied));
        assert_eq!((game.device.requests, game.device.opens), (1, 0));
        game.device.is_denied = false;
        game.microphone.resumed();
        assert_eq!(game.run(2, Sound), None);
        assert_eq!((game.device.requests, game.device.opens), (1, 1));
    }

    #[test]
    fn the_time_for_which_a_headset_sleeps_is_no_stall() {
        let mut game = Game::on(Platform::Android);
        game.run(1, Sound);
        game.microphone
            .update(&mut game.device, Micros::from_secs(600), Nothing);
        assert_eq!(game.run(1, Nothing), None);
    }

    #[test]
    fn windows_tries_again_when_the_player_returns_from_the_privacy_settings() {
        let mut game = Game::on(Platform::Windows);
        game.device.is_denied = true;
        assert_eq!(game.run(60, Nothing), Some(PermissionDenied));
        assert_eq!(game.device.opens, 1);
        game.device.is_denied = false;
        game.microphone.resumed();
        assert_eq!(game.run(2, Sound), None);
    }

    #[test]
    fn zeros_are_a_fault_only_before_the_first_sound() {
        let mut game = Game::on(Platform::MacOs);
        assert_eq!(game.run(5, Zeros), None);
        assert_eq!(game.run(6, Zeros), Some(Silent));
        assert_eq!(game.run(1, Sound), None);
        assert_eq!(game.run(60, Zeros), None);
    }

    #[test]
    fn a_stalled_microphone_is_reopened_once_before_it_is_reported() {
        let mut game = Game::on(Platform::Other);
        game.run(1, Sound);
        assert_eq!(game.run(3, Nothing), None);
        assert_eq!(game.run(60, Nothing), Some(Stalled));
        assert_eq!((game.device.opens, game.device.closes), (2, 1));
    }

    #[test]
    fn a_missing_microphone_is_rarely_looked_for_until_the_player_returns_to_the_game() {
        let mut game = Game::on(Platform::Windows);
        game.device.is_missing = true;
        assert_eq!(game.run(600, Nothing), Some(NoDevice));
        assert!(game.device.listings.get() < 25);
        game.device.is_missing = false;
        game.microphone.resumed();
        assert_eq!(game.run(1, Sound), None);
    }
}
