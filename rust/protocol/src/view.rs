//! The settings that decide which players see a node.
//!
//! Two mechanisms select the nodes of a player's *view*. [Rules](Visibility) depend only on the
//! log, and keep secrets. A [radius](Visibility::radius_cm) depends on the [`Observers`] that a
//! client reports, and only saves bandwidth.

use glam::{Quat, Vec3};
use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::{PlayerId, PropertyId},
    limits::{MAX_COORDINATE_M, MAX_OBSERVERS},
    short_text::Role,
};

/// A group of players who share a view. The host assigns players to teams.
#[derive(
    Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Team(pub u8);

impl Team {
    /// No team. Players without a team are not teammates.
    pub const NONE: Self = Self(0);
}

/// Who sees a node, provided that they see its parent.
///
/// The owner, the [listed players](Audience::players) and a hosting game see a node regardless of
/// these rules. A host with host rights counts as the owner of unowned nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Visibility {
    /// Whether every player sees the node.
    pub is_public: bool,
    /// A team that sees the node although it is not public.
    pub team: Team,
    /// A role that sees the node although it is not public.
    pub role: Option<Role>,
    /// The distance from an observer at which the node and its descendants enter a view, in
    /// centimeters, or 0 for any distance. It is ignored if an ancestor has a radius.
    pub radius_cm: u32,
    /// One bit per [`PropertyId`], which is set if only the owner receives the property.
    pub owner_only: u64,
}

impl Visibility {
    /// Everyone sees all of the node, at any distance.
    pub const OPEN: Self = Self {
        is_public: true,
        team: Team::NONE,
        role: None,
        radius_cm: 0,
        owner_only: 0,
    };

    /// Whether these settings withhold nothing from any player.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        self.is_public && self.radius_cm == 0 && self.owner_only == 0
    }

    /// Whether only the owner receives this property.
    #[must_use]
    pub const fn is_owner_only(&self, property: PropertyId) -> bool {
        property.0 < 64 && self.owner_only >> property.0 & 1 != 0
    }

    /// Whether a property of a node with these scene settings can be
    /// [sealed](crate::dormant::SEALED). Games keep the scene's value of such a property.
    #[must_use]
    pub const fn is_sealable(&self, property: PropertyId) -> bool {
        !self.is_public || self.is_owner_only(property)
    }

    /// The radius in meters, or `None` if the distance does not matter.
    #[must_use]
    pub fn radius(&self) -> Option<f32> {
        (self.radius_cm > 0).then(|| self.radius_cm as f32 / 100.0)
    }
}

impl Default for Visibility {
    fn default() -> Self {
        Self::OPEN
    }
}

/// The visibility of a node after changes at run time. It replaces that of the node's policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Audience {
    /// The current settings.
    pub visibility: Visibility,
    /// The players who see the node although it is not public, in ascending order. There are at
    /// most [`MAX_LISTED_PLAYERS`](crate::limits::MAX_LISTED_PLAYERS).
    #[serde(deserialize_with = "bounded::list")]
    pub players: Vec<PlayerId>,
}

impl Audience {
    /// Applies a change.
    pub fn apply(&mut self, change: VisibilityChange) {
        match change {
            VisibilityChange::Public(is_public) => self.visibility.is_public = is_public,
            VisibilityChange::Team(team) => self.visibility.team = team,
            VisibilityChange::Radius(radius_cm) => self.visibility.radius_cm = radius_cm,
            VisibilityChange::Player(player, is_listed) => {
                match (self.players.binary_search(&player), is_listed) {
                    (Err(index), true) => self.players.insert(index, player),
                    (Ok(index), false) => drop(self.players.remove(index)),
                    _ => {}
                }
            }
        }
    }
}

/// A change to the [`Audience`] of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum VisibilityChange {
    /// Sets [`Visibility::is_public`].
    Public(bool),
    /// Adds a player to the list, or removes it.
    Player(PlayerId, bool),
    /// Sets [`Visibility::team`].
    Team(Team),
    /// Sets [`Visibility::radius_cm`].
    Radius(u32),
}

/// How much of a node a player receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sight {
    /// Nothing.
    Hidden,
    /// The node without the values of its [owner-only](Visibility::owner_only) properties.
    Partial,
    /// Everything.
    Full,
}

/// Where a node with a radius is. Clients report it, because servers have no geometry.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Location {
    /// A global position, in meters.
    At([f32; 3]),
    /// A body was at this global position when its last player left, and had this rotation: an
    /// axis, scaled by the angle in steps of 0.0001 radians. That replaces its confirmed pose until
    /// it rests again. Only servers set this location.
    Left([f32; 3], [i16; 3]),
}

impl Location {
    const ANGLE_STEP: f32 = 1e-4;

    /// Returns [`Self::Left`] for a position in meters and a unit quaternion.
    #[must_use]
    pub fn left_at(position: [f32; 3], rotation: [f32; 4]) -> Self {
        let rotation = Quat::from_array(rotation).normalize();
        let steps = (rotation * rotation.w.signum()).to_scaled_axis() / Self::ANGLE_STEP;
        Self::Left(position, steps.round().to_array().map(|step| step as i16))
    }

    /// Returns the arguments of [`Self::left_at`], or `None` for another kind of location.
    #[must_use]
    pub fn left_pose(self) -> Option<([f32; 3], [f32; 4])> {
        let Self::Left(position, rotation) = self else {
            return None;
        };
        let rotation =
            Quat::from_scaled_axis(Vec3::from(rotation.map(f32::from)) * Self::ANGLE_STEP);
        Some((position, rotation.to_array()))
    }

    /// Whether all coordinates are within [`MAX_COORDINATE_M`].
    #[must_use]
    pub fn is_valid(&self) -> bool {
        match self {
            Self::At(position) | Self::Left(position, _) => is_valid(position),
        }
    }
}

/// The global positions from which a player looks, in meters: at most [`MAX_OBSERVERS`].
#[derive(Debug, Default, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(from = "ObserverList", into = "ObserverList")]
pub struct Observers {
    positions: [[f32; 3]; MAX_OBSERVERS],
    count: usize,
}

impl Observers {
    /// Takes the first [`MAX_OBSERVERS`] positions that are within [`MAX_COORDINATE_M`].
    #[must_use]
    pub fn new(positions: impl IntoIterator<Item = [f32; 3]>) -> Self {
        let mut observers = Self::default();
        for position in positions.into_iter().filter(is_valid).take(MAX_OBSERVERS) {
            observers.positions[observers.count] = position;
            observers.count += 1;
        }
        observers
    }

    /// The points from which the player looks, in world coordinates.
    #[must_use]
    pub fn positions(&self) -> &[[f32; 3]] {
        &self.positions[..self.count]
    }

    /// Returns the distance from the nearest observer in meters, or `None` without observers.
    #[must_use]
    pub fn distance_to(&self, position: [f32; 3]) -> Option<f32> {
        let to = glam::Vec3::from_array(position);
        let squares = self
            .positions()
            .iter()
            .map(|from| to.distance_squared((*from).into()));
        squares.reduce(f32::min).map(f32::sqrt)
    }
}

/// The wire format of [`Observers`].
#[derive(Serialize, Deserialize)]
struct ObserverList(#[serde(deserialize_with = "bounded::list")] Vec<[f32; 3]>);

impl From<ObserverList> for Observers {
    fn from(list: ObserverList) -> Self {
        Self::new(list.0)
    }
}

impl From<Observers> for ObserverList {
    fn from(observers: Observers) -> Self {
        Self(observers.positions().to_vec())
    }
}

fn is_valid(position: &[f32; 3]) -> bool {
    position
        .iter()
        .all(|number| number.abs() <= MAX_COORDINATE_M)
}
