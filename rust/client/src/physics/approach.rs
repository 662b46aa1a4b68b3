//! Finds the player toward whom a body flies.

use glam::Vec3;
use synced_protocol::id::PlayerId;

/// Gravity and bounces make the future height uncertain, so heights count only this much.
const HEIGHT_WEIGHT: f32 = 0.2;
/// A slower body moves so little in a round trip that it needs no time of its own, in m/s.
pub const FLIGHT_SPEED_MIN: f32 = 1.2;
/// A player can reach a body that passes within this many meters, plus a share of its distance.
const REACH_M: f32 = 1.0;
const REACH_PER_M: f32 = 0.25;
/// A body that has passed a player by less than this can still be touched, in meters.
const BEHIND_M: f32 = 0.3;
/// The longest time for which a path is foreseen, in seconds.
const HORIZON_S: f32 = 2.0;
/// A body that moves along with an anchor within this distance is on the same vehicle, in meters.
const VEHICLE_M: f32 = 5.0;
/// An anchor with this share of the likeliest one's weight may be the first to touch the body.
const LIKELY_SHARE: f32 = 0.3;

/// A place from which a player can touch bodies, such as a hand.
#[derive(Debug, Clone, Copy)]
pub struct Anchor {
    /// The player who moves it.
    pub player: PlayerId,
    /// The global position, in meters.
    pub position: Vec3,
    /// The velocity that it has kept for about a second, in m/s.
    pub drift: Vec3,
    /// The player's playout delay in seconds, or `None` for the local player.
    pub delay_s: Option<f32>,
}

/// The next possible touch of a flying body.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Approach {
    /// The time of flight until the touch, in seconds. It is negative just behind the player.
    pub seconds: f32,
    /// The distance at which the body passes, in meters.
    pub miss_m: f32,
    /// Whether another player is the likeliest to touch the body.
    pub is_remote: bool,
    /// The lag that the body should have by then, in seconds.
    pub lag_s: f32,
}

/// The linear motion of a body, in meters and seconds.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Course {
    /// The global position.
    pub position: Vec3,
    /// The velocity.
    pub velocity: Vec3,
    /// The acceleration by gravity, drag and scripts.
    pub acceleration: Vec3,
}

impl Course {
    /// Returns the course after `seconds`, which may be negative, without any collision.
    #[must_use]
    pub fn after(self, seconds: f32) -> Self {
        let velocity = self.velocity + self.acceleration * seconds;
        let position = self.position + self.velocity.midpoint(velocity) * seconds;
        Self {
            position,
            velocity,
            ..self
        }
    }

    /// Returns the seconds until the body passes a point at its present velocity.
    #[must_use]
    pub fn seconds_to(self, point: Vec3) -> f32 {
        (point - self.position).dot(self.velocity) / self.velocity.length_squared().max(1e-4)
    }

    /// Returns the next possible touch. `lag_at` gives the lag that is due at an anchor after so
    /// many seconds, or `None` to ignore that anchor.
    ///
    /// The lags of all players within reach are blended, so the result changes smoothly when
    /// another player becomes the likeliest.
    pub fn approach(
        self,
        anchors: &[Anchor],
        lag_at: impl Fn(&Anchor, f32) -> Option<f32>,
    ) -> Option<Approach> {
        let is_weightless =
            self.acceleration.y.abs() < 1.0 && self.velocity.y.abs() > 0.3 * self.velocity.length();
        let scale = Vec3::ONE.with_y(if is_weightless { 1.0 } else { HEIGHT_WEIGHT });
        let (velocity, speed) = (self.velocity * scale, (self.velocity * scale).length());
        // A shift in time would move the body along the vehicle.
        let travels_along = |it: &Anchor| {
            it.position.distance(self.position) < VEHICLE_M
                && it.drift.distance(self.velocity) < it.drift.length()
        };
        if speed < FLIGHT_SPEED_MIN || anchors.iter().any(travels_along) {
            return None;
        }
        let candidates = anchors.iter().filter_map(|anchor| {
            let offset = (anchor.position - self.position) * scale;
            let seconds = offset.dot(velocity) / (speed * speed);
            let miss_m = offset.distance(velocity * seconds.max(0.0));
            let is_in_reach = (-BEHIND_M / speed..HORIZON_S).contains(&seconds)
                && miss_m < REACH_M + REACH_PER_M * offset.length();
            let lag_s = is_in_reach.then(|| lag_at(anchor, seconds))??;
            let is_remote = anchor.delay_s.is_some();
            Some(Approach {
                seconds,
                miss_m,
                is_remote,
                lag_s,
            })
        });
        let likeliest = candidates
            .clone()
            .max_by(|a, b| a.weight().total_cmp(&b.weight()))?;
        let (mut seconds, mut lags, mut weights) = (likeliest.seconds, 0.0, 0.0);
        for candidate in candidates {
            let weight = candidate.weight();
            (lags, weights) = (lags + weight * candidate.lag_s, weights + weight);
            if weight >= LIKELY_SHARE * likeliest.weight() {
                seconds = seconds.min(candidate.seconds);
            }
        }
        Some(Approach {
            seconds,
            lag_s: lags / weights,
            ..likeliest
        })
    }
}

impl Approach {
    /// Falls so steeply that a partner 1 m to the side counts for less than a hundredth.
    fn weight(&self) -> f32 {
        (0.3 + self.miss_m + 0.3 * self.seconds.max(0.0)).powi(-4)
    }
}
