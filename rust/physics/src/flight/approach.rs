//! Finds the player toward whom a body flies.

use glam::Vec3;
use synced_protocol::{id::PlayerId, value::BodyState};

use crate::{
    engine::ObjectId,
    thresholds::{
        BEHIND_M, ESCORT_SPEED_SHARE, FAST_M_S, HEIGHT_SHARE, HORIZON_S, INTERCEPTION_M,
        LIKELY_SHARE, LONG_REACH_M, MEETING_M, REACH_DISTANCE_SHARE, REACH_M, VEHICLE_M,
    },
};

/// A place from which a player can touch bodies, such as a hand.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Anchor {
    /// The player who moves it.
    pub(crate) player: PlayerId,
    pub(crate) object: ObjectId,
    /// The global position, in meters.
    pub(crate) position: Vec3,
    /// The present velocity, in m/s.
    pub(crate) velocity: Vec3,
    /// The velocity that it has kept for about a second, in m/s.
    pub(crate) drift: Vec3,
    /// The player's playout delay in seconds, or `None` for the local player.
    pub(crate) delay_s: Option<f32>,
}

impl Anchor {
    /// Whether the anchor is near a body and keeps up with it.
    pub(crate) fn escorts(&self, body: &BodyState) -> bool {
        let velocity = Vec3::from(body.linear_velocity);
        let (distance_m, speed) = (
            self.position.distance(body.position.into()),
            velocity.length(),
        );
        if distance_m < LONG_REACH_M {
            self.velocity.dot(velocity) > ESCORT_SPEED_SHARE * speed * speed
        } else {
            // At the end of a rope or a ray, only a similar velocity tells carrying from chance.
            distance_m < VEHICLE_M && self.velocity.distance(velocity) < ESCORT_SPEED_SHARE * speed
        }
    }
}

/// The next possible touch of a flying body.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Approach {
    /// The time of flight until the touch, in seconds. It is negative just behind the player.
    pub(crate) seconds: f32,
    /// The distance at which the body passes, in meters.
    pub(crate) miss_m: f32,
    /// The player who is the likeliest to touch the body, and whether that is another one.
    pub(crate) player: PlayerId,
    pub(crate) is_remote: bool,
    /// Whether the body would fly on into the reach of another player.
    pub(crate) is_interception: bool,
    /// The lag that the body should have by then, in seconds.
    pub(crate) lag_s: f32,
}

/// The linear motion of a body, in meters and seconds.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(crate) struct Course {
    /// The global position.
    pub(crate) position: Vec3,
    /// The velocity.
    pub(crate) velocity: Vec3,
    /// The acceleration by gravity, drag and scripts.
    pub(crate) acceleration: Vec3,
}

impl Course {
    /// Returns the course after `seconds`, which may be negative, without any collision.
    pub(crate) fn after(self, seconds: f32) -> Self {
        let velocity = self.velocity + self.acceleration * seconds;
        let position = self.position + self.velocity.midpoint(velocity) * seconds;
        Self {
            position,
            velocity,
            ..self
        }
    }

    /// Returns the seconds until the body passes a point at its present velocity.
    pub(crate) fn seconds_to(self, point: Vec3) -> f32 {
        (point - self.position).dot(self.velocity) / self.velocity.length_squared().max(1e-4)
    }

    /// Returns the seconds until the curved course is nearest to a point.
    pub(crate) fn seconds_to_nearest(self, point: Vec3) -> f32 {
        (0..5).fold(0.0, |seconds, _| {
            seconds + self.after(seconds).seconds_to(point)
        })
    }

    /// The same, if the course gets near the point.
    pub(crate) fn seconds_to_reach(self, point: Vec3) -> Option<f32> {
        let seconds = self.seconds_to_nearest(point);
        (self.after(seconds).position.distance(point) < MEETING_M).then_some(seconds)
    }

    /// Returns the seconds after which the acceleration would turn the body back. Friction does not
    /// do that, so the course is unknown from then on.
    pub(crate) fn seconds_to_stop(self) -> f32 {
        self.velocity.length_squared() / (-self.acceleration.dot(self.velocity)).max(1e-4)
    }

    /// Returns the next possible touch. `lag_at` gives the lag that is due at an anchor after so
    /// many seconds, or `None` to ignore that anchor.
    ///
    /// A player who could intercept the body after `reaction_s` hides the players behind. The lags
    /// of the others within reach are blended, so the result changes smoothly when another player
    /// becomes the likeliest.
    pub(crate) fn approach(
        self,
        anchors: &[Anchor],
        reaction_s: f32,
        lag_at: impl Fn(&Anchor, f32) -> Option<f32>,
    ) -> Option<Approach> {
        let is_weightless =
            self.acceleration.y.abs() < 1.0 && self.velocity.y.abs() > 0.3 * self.velocity.length();
        let scale = Vec3::ONE.with_y(if is_weightless { 1.0 } else { HEIGHT_SHARE });
        let (velocity, speed) = (self.velocity * scale, (self.velocity * scale).length());
        // A shift in time would move the body along the vehicle.
        let travels_along = |anchor: &Anchor| {
            anchor.position.distance(self.position) < VEHICLE_M
                && anchor.drift.distance(self.velocity) < anchor.drift.length()
        };
        if speed < FAST_M_S || anchors.iter().any(travels_along) {
            return None;
        }
        let candidates = anchors.iter().filter_map(|anchor| {
            let offset = (anchor.position - self.position) * scale;
            let seconds = offset.dot(velocity) / (speed * speed);
            let miss_m = offset.distance(velocity * seconds.max(0.0));
            let is_in_reach = (-BEHIND_M / speed..HORIZON_S).contains(&seconds)
                && miss_m < REACH_M + REACH_DISTANCE_SHARE * offset.length();
            let lag_s = is_in_reach.then(|| lag_at(anchor, seconds))??;
            let is_remote = anchor.delay_s.is_some();
            Some(Approach {
                seconds,
                miss_m,
                player: anchor.player,
                is_remote,
                is_interception: false,
                lag_s,
            })
        });
        let first = candidates
            .clone()
            .filter(|candidate| candidate.miss_m < REACH_M && candidate.seconds > reaction_s)
            .min_by(|a, b| a.seconds.total_cmp(&b.seconds));
        let is_hidden = |candidate: &Approach| {
            first.is_some_and(|first| {
                candidate.player != first.player
                    && candidate.seconds > first.seconds + INTERCEPTION_M / speed
            })
        };
        let is_interception = candidates
            .clone()
            .any(|candidate| is_hidden(&candidate) && candidate.miss_m < REACH_M);
        let candidates = candidates.filter(|candidate| !is_hidden(candidate));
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
            is_interception,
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
