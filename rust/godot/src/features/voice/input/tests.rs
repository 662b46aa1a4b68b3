//! The reader and the microphone, against the model of each audio driver.

use std::cell::RefMut;

use synced_protocol::{time::Micros, voice::Scope};

use super::{
    driver_model::{Model, RATE, System},
    microphone::{MicrophoneFault::*, Platform},
    reader::Reader,
};
use crate::features::voice::shutter::Shutter;

const PLATFORMS: [Platform; 4] = [
    Platform::Android,
    Platform::MacOs,
    Platform::Windows,
    Platform::Other,
];

struct Game {
    model: Model,
    reader: Reader<Model>,
    /// The time of the newest sample so far.
    newest: f32,
}

/// What a run has delivered.
#[derive(Debug, Default)]
struct Heard {
    seconds: f64,
    /// The longest time from the end of a block to its delivery.
    delay_ms: u64,
}

impl Game {
    fn on(platform: Platform) -> Self {
        let model = Model::of(platform);
        Self {
            reader: Reader::new(model.clone(), platform),
            model,
            newest: 0.0,
        }
    }

    fn system(&self) -> RefMut<'_, System> {
        self.model.0.borrow_mut()
    }

    /// Panics if a sample arrives twice or out of order.
    fn run(&mut self, seconds: u64) -> Heard {
        let (end, mut heard) = (
            self.system().now + Micros::from_secs(seconds),
            Heard::default(),
        );
        while self.system().now < end {
            let now = self.system().now;
            let wait = self.reader.poll(now);
            let block = self
                .reader
                .block()
                .map(|(sample, _)| sample)
                .filter(|sample| sample.x > 0.0);
            for sample in block.clone() {
                assert!(sample.x > self.newest, "stale sound at {now:?}");
                self.newest = sample.x;
                heard.seconds += 1.0 / RATE as f64;
            }
            if block.count() > 0 {
                let age = self.system().samples() - self.newest as u64;
                heard.delay_ms = heard.delay_ms.max(age * 1_000 / RATE);
            }
            self.system().advance(wait);
        }
        heard
    }

    #[track_caller]
    fn assert_works_within(&mut self, seconds: u64) {
        self.run(seconds);
        let heard = self.run(5);
        assert!(heard.seconds > 4.95 && heard.delay_ms <= 10, "{heard:?}");
        assert_eq!(self.reader.status().fault, None);
    }
}

#[test]
fn the_first_launch_on_android_works_whoever_starts_the_recorder() {
    for (does_godot_start, does_dialog_pause) in [(true, true), (true, false), (false, true)] {
        for refused_seconds in [3, 100] {
            let mut game = Game::on(Platform::Android);
            game.system().is_denied = true;
            game.run(refused_seconds);
            let fault = (refused_seconds > 10).then_some(PermissionDenied);
            assert_eq!(game.reader.status().fault, fault);
            game.system().is_denied = false;
            if does_godot_start {
                game.system().start();
            }
            if does_dialog_pause {
                game.reader.resumed();
            }
            game.assert_works_within(3);
            assert_eq!(game.system().requests, 1);
        }
    }
}

#[test]
fn what_was_recorded_before_the_game_listened_is_not_delivered() {
    for platform in PLATFORMS {
        let mut game = Game::on(platform);
        game.system().start();
        for pause_ms in [5_170, 40, 1_000] {
            game.reader.pause();
            game.system().advance(Micros::from_millis(pause_ms));
            let packet = game.system().packet;
            let began = game.system().samples() - packet;
            game.newest = game.newest.max(began as f32);
            game.assert_works_within(1);
        }
    }
}

#[test]
fn nothing_from_before_an_unmute_passes_and_little_after_it_is_lost() {
    for (platform, frame_ms) in PLATFORMS
        .into_iter()
        .flat_map(|each| [7, 14, 150].map(|ms| (each, ms)))
    {
        let (mut game, mut shutter) = (Game::on(platform), Shutter::default());
        game.assert_works_within(1);
        let (mut unmuted_at, mut first) = (0, None);
        for frame in 0..400 {
            let end = game.system().now + Micros::from_millis(frame_ms);
            let (mut samples, mut times) = (Vec::new(), Vec::new());
            while game.system().now < end {
                let now = game.system().now;
                let wait = game.reader.poll(now);
                for (sample, time) in game.reader.block() {
                    samples.push(sample.x as u64);
                    times.push(time);
                }
                game.system().advance(wait);
            }
            if frame % 40 == 10 {
                (unmuted_at, first) = (game.system().samples(), None);
            }
            let audience = (frame % 40 >= 10).then_some(Scope::Room);
            let stale = shutter.count_stale(game.system().now, audience, &times);
            first = first.or(samples.get(stale).copied().filter(|_| audience.is_some()));
            if frame % 40 == 39 {
                let allowed = unmuted_at..unmuted_at + RATE / 20;
                assert!(
                    allowed.contains(&first.unwrap()),
                    "{platform:?}, {frame_ms} ms"
                );
            }
        }
    }
}

#[test]
fn android_is_read_once_per_block_and_never_beside_a_mix() {
    // The driver's blocks and its mixes have any phase to each other.
    for phase_ms in 0..24 {
        let mut game = Game::on(Platform::Android);
        game.system().advance(Micros::from_millis(phase_ms));
        game.assert_works_within(1);
        let System {
            locks,
            reads_near_mix: near,
            ..
        } = *game.system();
        assert!(locks < 7 * 130 && near == 0, "{locks} and {near}");
    }
}

#[test]
fn a_change_of_device_delivers_no_stale_sound() {
    let changes = [("Default", 970), ("Default", 480), ("Headset", 970)];
    for platform in [Platform::Windows, Platform::Other] {
        for (name, buffer) in changes {
            for pause_ms in [5, 700] {
                // Only Windows' driver restarts a device that the game has not changed.
                if platform == Platform::Other && name == "Default" {
                    continue;
                }
                let mut game = Game::on(platform);
                game.system().packet = 441;
                game.system().buffer = 970;
                game.assert_works_within(1);
                game.system().name = name.to_owned();
                game.system().buffer = buffer;
                game.system().switch_device(Micros::from_millis(pause_ms));
                game.assert_works_within(1);
            }
        }
    }
}

#[test]
fn a_source_that_delivers_in_rare_bursts_is_heard() {
    let mut game = Game::on(Platform::Other);
    // The ring buffer wraps in each burst, and keeps its last 904 samples.
    game.system().packet = 5_000;
    assert!(game.run(5).seconds > 0.85);
}

#[test]
fn a_microphone_that_has_stopped_is_started_again() {
    for platform in PLATFORMS {
        let mut game = Game::on(platform);
        game.assert_works_within(1);
        game.system().recording = None;
        game.assert_works_within(4);
    }
}

#[test]
fn a_refusal_on_a_desktop_is_reported_until_the_player_grants_the_permission() {
    for (platform, fault) in [
        (Platform::Windows, PermissionDenied),
        (Platform::MacOs, Silent),
    ] {
        let mut game = Game::on(platform);
        game.system().is_denied = true;
        game.run(20);
        assert_eq!(game.reader.status().fault, Some(fault));
        game.system().is_denied = false;
        game.reader.resumed();
        game.assert_works_within(1);
    }
}

#[test]
fn an_unplugged_microphone_is_used_again_when_it_returns() {
    let mut game = Game::on(Platform::Windows);
    game.assert_works_within(1);
    game.system().is_unplugged = true;
    game.run(10);
    assert_eq!(game.reader.status().fault, Some(NoDevice));
    game.system().is_unplugged = false;
    game.assert_works_within(8);
}
