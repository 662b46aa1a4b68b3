//! The parameters of hybrid push.

use crate::time::Micros;

/// When a sender sends. The names are the same in Godot and in the server's configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PushConfig {
    /// Changes are sent at once when this many properties have changed.
    pub local_delta_max_count: usize,
    /// The longest time for which a change waits for further changes.
    pub local_delta_max_age: Micros,
    /// The interval at which all values are compared with the receiver's, and resent if they
    /// differ.
    pub global_data_update_interval: Micros,
}

impl PushConfig {
    /// The defaults of a player. The count is about one full datagram.
    pub const PLAYER: Self = Self {
        local_delta_max_count: 256,
        local_delta_max_age: Micros::from_millis(4),
        global_data_update_interval: Micros::from_secs(1),
    };
    /// The defaults of a server, which adds no delay because players have gathered their changes.
    pub const SERVER: Self = Self {
        local_delta_max_age: Micros::ZERO,
        ..Self::PLAYER
    };
    /// The greatest maximum age that can be configured. Receivers interpolate over no longer gaps.
    pub const AGE_MAX: Micros = Micros::from_millis(100);
    /// Shorter refresh intervals are raised to this, so that a server cannot keep a player busy.
    pub const INTERVAL_MIN: Micros = Micros::from_millis(100);

    /// The time between two refreshes.
    #[must_use]
    pub fn refresh_interval(&self) -> Micros {
        self.global_data_update_interval.max(Self::INTERVAL_MIN)
    }
}
