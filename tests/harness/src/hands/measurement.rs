//! The result of one measurement under one network condition.

use synced_transport::NetworkConditions;

use super::{Errors, PAUSE_MSEC_MAX};
use crate::relay::Traffic;

/// The minimum acceptable frame rate. Players should render, and the built-in sender should send,
/// at 90 Hz.
const FRAMES_HZ_MIN: f64 = 87.0;
/// On loopback, a clock estimate is off by this much only if machine load delays one direction.
/// Such an offset shifts the fastest motion by 3 mm.
const CLOCK_OFF_MSEC_MAX: f64 = 1.0;

/// The results of both replication methods, measured simultaneously under the same network
/// conditions.
#[derive(Debug, Clone, Copy)]
pub struct Measurement {
    /// The conditions of each of the two links.
    pub network: NetworkConditions,
    /// The duration in seconds.
    pub seconds: f64,
    /// The result of `SyncedNode`.
    pub synced: SyncedResult,
    /// The result of `MultiplayerSynchronizer`.
    pub built_in: BuiltInResult,
    /// The longest pause between two frames of any player, in milliseconds.
    pub pause_msec: f64,
}

/// The result of `SyncedNode`.
#[derive(Debug, Clone, Copy)]
pub struct SyncedResult {
    /// The errors of the displayed hands.
    pub errors: Errors,
    /// The median age of the pose before prediction, in milliseconds.
    pub delay_msec: f64,
    /// The median error of the sender's session time estimate, in milliseconds. It contributes to
    /// `errors`.
    pub clock_off_msec: f64,
    /// The number of frames measured.
    pub frames: usize,
    /// The traffic between the sender and the server.
    pub sender: Traffic,
    /// The traffic between the receiver and the server.
    pub receiver: Traffic,
}

/// The result of `MultiplayerSynchronizer`.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInResult {
    /// The errors of the displayed hands.
    pub errors: Errors,
    /// The number of frames measured.
    pub frames: usize,
    /// The traffic on the sender's link.
    pub traffic: Traffic,
}

/// The bandwidth of a link, summed over both directions.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Bandwidth {
    /// Bytes per second, including IP and UDP headers.
    pub bytes_per_second: f64,
    /// Packets per second.
    pub packets_per_second: f64,
}

impl Measurement {
    /// Whether the machine was too busy: a player paused too long, the built-in sender missed its
    /// frame rate, or the sender's clock is off.
    #[must_use]
    pub fn is_disturbed(&self) -> bool {
        let frames_hz = self.built_in.frames as f64 / self.seconds;
        let is_skewed = self.synced.clock_off_msec.abs() > CLOCK_OFF_MSEC_MAX;
        self.pause_msec > PAUSE_MSEC_MAX
            || is_skewed
            || frames_hz < FRAMES_HZ_MIN
            || self.built_in_bandwidth().packets_per_second < FRAMES_HZ_MIN
    }

    /// Returns the bandwidth of the busier of `SyncedNode`'s two links.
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

    /// Returns the bandwidth of `MultiplayerSynchronizer`'s link.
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
