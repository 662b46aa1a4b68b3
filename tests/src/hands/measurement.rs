//! The result of one measurement over one network.

use crate::{
    meter::load_average,
    relay::{Network, Traffic},
};

use super::{Errors, PAUSE_MSEC_MAX};

/// Of the sixty frames a second that players should draw, and that the built-in sender should send.
const FRAMES_HZ_MIN: f64 = 58.0;
/// On loopback a clock estimate is off by this much only if the machine delays one direction. It
/// shifts the fastest motion by 1 mm, which is more than the error that is being measured.
const CLOCK_OFF_MSEC_MAX: f64 = 0.2;

/// Both ways of sharing hands, over the same network at the same time.
#[derive(Debug, Clone, Copy)]
pub struct Measurement {
    /// Over which network.
    pub network: Network,
    /// For how long, in seconds.
    pub seconds: f64,
    /// By `SyncedNode`.
    pub synced: SyncedResult,
    /// By `MultiplayerSynchronizer`.
    pub built_in: BuiltInResult,
    /// The longest that any of the players showed no frame, in milliseconds.
    pub pause_msec: f64,
    /// How busy the machine was at the end.
    pub load: SystemLoad,
}

/// What `SyncedNode` did.
#[derive(Debug, Clone, Copy)]
pub struct SyncedResult {
    /// At the session time that each frame claims to show.
    pub errors: Errors,
    /// How long before a frame the time is that it shows, on average, in milliseconds.
    pub delay_msec: f64,
    /// How far the sender's idea of session time was off on average, in milliseconds. It is a part of the errors.
    pub clock_off_msec: f64,
    /// Frames that were looked at.
    pub frames: usize,
    /// Between the sender and the server.
    pub sender: Traffic,
    /// Between the receiver and the server.
    pub receiver: Traffic,
}

/// What `MultiplayerSynchronizer` did.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInResult {
    /// With the lag that is best for each.
    pub errors: Errors,
    /// The lag that is best for its 99th hundredth of distances, in milliseconds.
    pub lag_msec: f64,
    /// Frames that were looked at.
    pub frames: usize,
    /// Between both players.
    pub traffic: Traffic,
}

/// The bandwidth of a network, both directions together.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Bandwidth {
    /// With the headers of IP and UDP.
    pub bytes_per_second: f64,
    /// Packets.
    pub packets_per_second: f64,
}

impl Measurement {
    /// Whether the machine was too busy: a player paused too long, the built-in sender missed its
    /// frame rate, or the sender's clock is off without any jitter.
    #[must_use]
    pub fn is_disturbed(&self) -> bool {
        let frames_hz = self.built_in.frames as f64 / self.seconds;
        let is_skewed = self.synced.clock_off_msec.abs() > CLOCK_OFF_MSEC_MAX;
        self.pause_msec > PAUSE_MSEC_MAX
            || (is_skewed && self.network.jitter.is_zero())
            || frames_hz < FRAMES_HZ_MIN
            || self.built_in_bandwidth().packets_per_second < FRAMES_HZ_MIN
    }

    /// What the busier of `SyncedNode`'s two networks carried.
    #[must_use]
    pub fn synced_bandwidth(&self) -> Bandwidth {
        let [sender, receiver] =
            [self.synced.sender, self.synced.receiver].map(|traffic| self.bandwidth(traffic));
        if sender.bytes_per_second > receiver.bytes_per_second {
            sender
        } else {
            receiver
        }
    }

    /// What the network of Godot's own carried.
    #[must_use]
    pub fn built_in_bandwidth(&self) -> Bandwidth {
        self.bandwidth(self.built_in.traffic)
    }

    fn bandwidth(&self, Traffic { up, down }: Traffic) -> Bandwidth {
        Bandwidth {
            bytes_per_second: (up.bytes + down.bytes) as f64 / self.seconds,
            packets_per_second: (up.packets + down.packets) as f64 / self.seconds,
        }
    }
}

/// The machine's load average, and its cores.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SystemLoad {
    /// `None` where the system does not tell.
    pub minute: Option<f64>,
    /// Cores.
    pub cores: usize,
}

impl SystemLoad {
    /// As it is now.
    #[must_use]
    pub fn now() -> Self {
        Self {
            minute: load_average(),
            cores: std::thread::available_parallelism().map_or(1, usize::from),
        }
    }
}
