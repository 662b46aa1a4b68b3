//! The states of a body. `rust/godot/DESIGN.md` has their diagram.

use glam::Vec3;
use synced_protocol::{id::PlayerId, time::Micros, value::BodyState};

use crate::{flight::Flight, ownership::Mover};

/// Where the pose of the local copy comes from.
#[derive(Debug)]
pub(super) enum Motion {
    /// The body sleeps at its exact confirmed pose.
    AtRest,
    /// The body has been awake near its confirmed pose for some time.
    Stirring { awake: Micros },
    /// The body moves, but has no mover yet.
    Unattended,
    /// This player moves the body.
    Simulating { flight: Option<Box<Flying>> },
    /// This player has proposed the resting pose.
    Stopping,
    /// Another player moves the body. The speed is that of the last applied state of that player.
    Following {
        flight: Option<Box<Flying>>,
        sent_speed_m_s: Option<f32>,
    },
    /// Corrections move the body to its confirmed pose.
    Settling { attempts: u32 },
    /// The local state is unusable, so the body jumps to its confirmed pose.
    Invalid,
    /// That has happened to a body that this player moves, and which starts over from there.
    Reset,
    /// The body goes to its confirmed pose through any obstacle. `glide` is how far it has come.
    Placing { glide: Option<BodyState> },
}

/// Whether a new copy knows where its body is. Until it does, it has no motion to keep smooth, so
/// its first state is placed and not corrected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Arrival {
    /// The body has lost its mover, and only older copies know how far it had come.
    Interrupted,
    /// The mover's stream will tell.
    Streamed,
    Complete,
}

impl Arrival {
    /// Records a placement at the confirmed pose. Returns whether the copy was still new.
    pub(super) fn place(&mut self, mover: Mover) -> bool {
        let is_new = *self != Self::Complete;
        // The stream of an owner or of the next mover may still tell that the body is elsewhere.
        if *self == Self::Streamed && !matches!(mover, Mover::Owner(_)) {
            *self = Self::Complete;
        }
        is_new
    }
}

impl Motion {
    pub(super) const SETTLING: Self = Self::Settling { attempts: 0 };
    pub(super) const PLACING: Self = Self::Placing { glide: None };

    /// The state of a body that has left its confirmed pose.
    pub(super) fn moved_by(mover: Mover, flight: Option<Box<Flying>>) -> Self {
        match mover {
            Mover::Nobody => Self::Unattended,
            Mover::Me => Self::Simulating { flight },
            Mover::Owner(_) | Mover::Simulator(_) => Self::Following {
                flight,
                sent_speed_m_s: None,
            },
        }
    }

    pub(super) const fn is_moving(&self) -> bool {
        matches!(
            self,
            Self::Unattended | Self::Simulating { .. } | Self::Following { .. }
        )
    }

    pub(super) const fn is_resting(&self) -> bool {
        matches!(self, Self::AtRest | Self::Stirring { .. })
    }

    pub(super) const fn is_misplaced(&self) -> bool {
        matches!(
            self,
            Self::Settling { .. } | Self::Placing { .. } | Self::Reset
        )
    }

    /// How long a resting body has been awake.
    pub(super) const fn awake(&self) -> Micros {
        match self {
            Self::Stirring { awake } => *awake,
            _ => Micros::ZERO,
        }
    }

    pub(super) const fn sent_speed_m_s(&self) -> Option<f32> {
        match self {
            Self::Following { sent_speed_m_s, .. } => *sent_speed_m_s,
            _ => None,
        }
    }

    pub(super) fn flight(&self) -> Option<&Flying> {
        match self {
            Self::Simulating { flight } | Self::Following { flight, .. } => flight.as_deref(),
            _ => None,
        }
    }

    /// Returns `None` in the states that cannot have a flight.
    pub(super) const fn flight_mut(&mut self) -> Option<&mut Option<Box<Flying>>> {
        match self {
            Self::Simulating { flight } | Self::Following { flight, .. } => Some(flight),
            _ => None,
        }
    }

    pub(super) fn take_flight(&mut self) -> Option<Box<Flying>> {
        self.flight_mut()?.take()
    }
}

/// What a body knows only during a flight.
#[derive(Debug)]
pub(super) struct Flying {
    pub(super) filter: Flight,
    /// The position at which another player already holds the body.
    pub(super) caught_at: Option<Vec3>,
    /// The time until which the body passes through the colliders of the last toucher.
    pub(super) passes_until: Micros,
    /// That player.
    pub(super) passed: Option<PlayerId>,
    pub(super) deflection: Deflection,
}

/// The last bounce of an owned body off another player's collider. Times are session times.
#[derive(Debug, Clone, Copy)]
pub(super) enum Deflection {
    None,
    /// The copy has yet to take the course that a player has reported.
    Received(PlayerId, Micros, BodyState),
    Applied(Micros),
}

impl Deflection {
    pub(super) const fn time(self) -> Micros {
        match self {
            Self::None => Micros::ZERO,
            Self::Received(_, at, _) | Self::Applied(at) => at,
        }
    }
}

/// What keeps a body out of the local simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Restraint {
    /// A local hand, whose toolkit has frozen the body.
    Hand,
    /// An attachment, by which every game places the body or pulls its mechanism.
    Seat,
    /// Another player or a recording, for whose stream [`Command::Freeze`](crate::Command::Freeze)
    /// is in effect.
    Stream,
}
