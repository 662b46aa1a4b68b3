//! The conditions under which Godot scenarios are played: network, frame rate, physics and hosting.
//!
//! A scenario needs no code for them. [`Player`](crate::player::Player) and
//! [`GameSession`](crate::game_session::GameSession) read them from [`CONDITIONS_VARIABLE`], and
//! [`matrix`] lists the scenarios that `scripts/test-conditions` plays under them.

pub mod matrix;

use std::{env, fmt, process::Command, str::FromStr};

use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

use crate::{Failure, Outcome};

/// The environment variable with the conditions, as words separated by commas: `lag`, `72fps` (or
/// another rate), `godot-physics`, `interpolation`, `hosted`, `carrier` and `hitches`.
pub const CONDITIONS_VARIABLE: &str = "SYNCED_NODE_CONDITIONS";

/// The round-trip time between a player and the server with `lag`.
const ROUND_TRIP: Micros = Micros::from_millis(80);
/// The packet loss in each direction with `lag`.
const LOSS: f64 = 0.02;
/// Godot reads additional feature tags from this variable. The players' projects override their
/// physics settings for the tags `godot_physics` and `physics_interpolation`.
const FEATURES_VARIABLE: &str = "GODOT_EDITOR_CUSTOM_FEATURES";

/// One set of conditions. The default is a perfect network, the project's frame rate, Jolt without
/// physics interpolation, and a dedicated server. Physics always runs at 60 ticks per second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Conditions {
    /// Whether each player, except a host, has 80 ms round trip and 2 % loss in each direction.
    pub has_lag: bool,
    /// The frame rate limit, if it differs from the project's.
    pub fps: Option<u16>,
    /// Whether Godot Physics replaces Jolt.
    pub has_godot_physics: bool,
    /// Whether physics interpolation is enabled.
    pub has_interpolation: bool,
    /// Whether the first player to join hosts the session.
    pub is_hosted: bool,
    /// Whether the guests of a hosted session join over ENet's peer.
    pub has_carrier: bool,
    /// Whether the seed adds long frames and low frame rates. Only a test in lockstep has them.
    pub has_hitches: bool,
}

impl Conditions {
    /// The conditions of this process.
    ///
    /// # Errors
    /// If [`CONDITIONS_VARIABLE`] contains an unknown word.
    pub fn current() -> Outcome<Self> {
        env::var(CONDITIONS_VARIABLE).unwrap_or_default().parse()
    }

    /// The network between a player and the server; `None` for a direct connection.
    #[must_use]
    pub fn network(self) -> Option<NetworkConditions> {
        self.has_lag
            .then(|| NetworkConditions::losing(LOSS).with_round_trip(ROUND_TRIP))
    }

    /// Adds the engine's options to a Godot command that has no user arguments yet.
    pub fn configure(self, godot: &mut Command) {
        if let Some(fps) = self.fps {
            godot.args(["--max-fps", &fps.to_string()]);
        }
        let features = [
            self.has_godot_physics.then_some("godot_physics"),
            self.has_interpolation.then_some("physics_interpolation"),
        ];
        let features: Vec<_> = features.into_iter().flatten().collect();
        if !features.is_empty() {
            godot.env(FEATURES_VARIABLE, features.join(","));
        }
    }

    /// GDScript expressions that are true in a player to which [`configure`](Self::configure) was
    /// applied. A project without the overrides would otherwise pass under the wrong conditions.
    pub fn checks(self) -> impl Iterator<Item = String> {
        let space = "player.get_viewport().world_3d.direct_space_state";
        let checks = [
            self.fps.map(|fps| format!("Engine.max_fps == {fps}")),
            self.has_godot_physics
                .then(|| format!("{space}.get_class().begins_with(\"GodotPhysics\")")),
            self.has_interpolation
                .then(|| "player.get_tree().physics_interpolation".to_owned()),
        ];
        checks.into_iter().flatten()
    }
}

impl FromStr for Conditions {
    type Err = Failure;

    fn from_str(text: &str) -> Outcome<Self> {
        let mut conditions = Self::default();
        for word in text.split(',').filter(|word| !word.is_empty()) {
            match word {
                "lag" => conditions.has_lag = true,
                "godot-physics" => conditions.has_godot_physics = true,
                "interpolation" => conditions.has_interpolation = true,
                "hosted" => conditions.is_hosted = true,
                "carrier" => conditions.has_carrier = true,
                "hitches" => conditions.has_hitches = true,
                _ => {
                    let fps = word.strip_suffix("fps").and_then(|fps| fps.parse().ok());
                    conditions.fps = Some(fps.ok_or_else(|| {
                        Failure::new(format!(
                            "unknown condition \"{word}\": use lag, 72fps, godot-physics, \
                             interpolation, hosted, carrier or hitches"
                        ))
                    })?);
                }
            }
        }
        Ok(conditions)
    }
}

impl fmt::Display for Conditions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fps = self.fps.map(|fps| format!("{fps}fps"));
        let words = [
            self.has_lag.then_some("lag"),
            fps.as_deref(),
            self.has_godot_physics.then_some("godot-physics"),
            self.has_interpolation.then_some("interpolation"),
            self.is_hosted.then_some("hosted"),
            self.has_carrier.then_some("carrier"),
            self.has_hitches.then_some("hitches"),
        ];
        f.write_str(&words.into_iter().flatten().collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_parsed_from_their_text() {
        for conditions in matrix::all_conditions().chain([Conditions::default()]) {
            assert_eq!(conditions.to_string().parse(), Ok(conditions));
        }
        assert!("lag,fast".parse::<Conditions>().is_err());
    }
}
