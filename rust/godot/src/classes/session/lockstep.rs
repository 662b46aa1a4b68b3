//! Gives the test runner's scripts both sides of a [lockstep](synced_transport::lockstep).

use std::time::Duration;

use godot::prelude::*;
use synced_protocol::time::Micros;
use synced_transport::{
    clock,
    lockstep::{self, Coordinator, Pace, Participant, Progress, Seat},
};

use super::SyncedSession;
use crate::engine;

#[godot_api(secondary)]
impl SyncedSession {
    /// Returns this game's part in a lockstep, or `null` in real time.
    #[func]
    fn _get_lockstep(&self) -> Option<Gd<SyncedLockstepGame>> {
        lockstep::current().map(|participant| Gd::from_object(SyncedLockstepGame { participant }))
    }

    /// Like [method Time.get_ticks_usec], but follows virtual time. For the addon's own timers.
    #[func]
    fn _get_ticks_usec(&self) -> i64 {
        clock::now().0.cast_signed()
    }

    /// Begins a run, in which one start or one frame may take `patience` seconds of real time.
    #[func]
    fn _begin_lockstep(&self, seed: i64, patience: u32) -> Gd<SyncedLockstepCoordinator> {
        let patience = Duration::from_secs(patience.into());
        let coordinator = Coordinator::new(seed.cast_unsigned(), patience);
        Gd::from_object(SyncedLockstepCoordinator { coordinator })
    }
}

/// A game's part in a lockstep.
#[derive(GodotClass)]
#[class(no_init, internal, base = RefCounted)]
struct SyncedLockstepGame {
    participant: &'static Participant,
}

#[godot_api]
impl SyncedLockstepGame {
    /// Returns this game's own seed.
    #[func]
    fn get_seed(&self) -> i64 {
        self.participant.ticket().seed.cast_signed()
    }

    /// Blocks the main thread, while the network keeps running.
    #[func]
    fn delay_msec(&self, msec: u32) {
        let until = clock::now() + Micros::from_millis(msec.into());
        self.participant.wait_until(until);
    }

    /// Stops the whole game.
    #[func]
    fn sleep_msec(&self, msec: u32, is_announced: bool) {
        let span = Micros::from_millis(msec.into());
        engine::lockstep::sleep(self.participant, span, is_announced);
    }

    /// Returns the next text from the coordinator, or an empty string.
    #[func]
    fn take_mail(&self) -> String {
        self.participant.take_mail().unwrap_or_default()
    }

    /// Sends a text to the coordinator.
    #[func]
    fn send_mail(&self, text: String) {
        self.participant.send_mail(text);
    }
}

/// The clock and the network of a lockstep.
#[derive(GodotClass)]
#[class(no_init, internal, base = RefCounted)]
struct SyncedLockstepCoordinator {
    coordinator: Coordinator,
}

#[godot_api]
impl SyncedLockstepCoordinator {
    /// Adds a process, which gets the next seat. Returns its ticket, or an empty string on failure.
    #[func]
    fn invite(&mut self, fixed_fps: u16, has_hitches: bool, has_sleeps: bool) -> String {
        let pace = Pace {
            fixed_fps,
            has_hitches,
            has_sleeps,
        };
        let invited = self.coordinator.invite(pace);
        let invited = invited.inspect_err(|error| godot_error!("cannot open a port: {error}"));
        invited.map_or_else(|_| String::new(), |(_, ticket)| ticket.to_string())
    }

    /// Runs the processes until a virtual time, and returns an empty dictionary. If one of them
    /// needs attention earlier, the result has its `seat`, and `has_left` or a `fault`, or neither
    /// while it starts.
    #[func]
    fn run_until(&mut self, msec: u32) -> VarDictionary {
        loop {
            return match self.coordinator.step(Micros::from_millis(msec.into())) {
                Ok(Progress::Turn) => continue,
                Ok(Progress::Limit) => VarDictionary::new(),
                Ok(Progress::Starting(seat)) => vdict! { "seat" => seat.0 as i64 },
                Ok(Progress::Left(seat)) => vdict! { "seat" => seat.0 as i64, "has_left" => true },
                Err(fault) => vdict! {
                    "seat" => fault.seat.0 as i64, "fault" => fault.to_string().as_str()
                },
            };
        }
    }

    /// Ends the part of a process that has exited or will be killed.
    #[func]
    fn remove(&mut self, seat: u16) {
        self.coordinator.remove(Seat(seat.into()));
    }

    /// Returns the number of frames that a game has finished.
    #[func]
    fn get_frames(&self, seat: u16) -> i64 {
        self.coordinator.frames(Seat(seat.into())).cast_signed()
    }

    /// Returns the virtual time since the run began.
    #[func]
    fn get_ticks_msec(&self) -> i64 {
        (self.coordinator.now().0 / 1_000).cast_signed()
    }

    /// Returns a hash of all traffic so far.
    #[func]
    fn get_trace(&self) -> String {
        format!("{:016x}", self.coordinator.trace())
    }
}
