//! The poses of attached nodes.

use glam::{Quat, Vec3};
use synced_protocol::{input::Pose, time::Micros};

use crate::thresholds::{
    ATTACHMENT_BLEND, ATTACHMENT_BLEND_M_MAX, GRIP_LEVER_M, GRIP_STRAIN_M_MAX, PULL_STRAIN_M_MAX,
    STEERING_SPAN_M, TWO_HANDED_SPAN_M,
};

/// A holder, and the node's pose in its frame.
#[derive(Debug, Clone, Copy)]
pub struct Grip {
    /// The holder's global pose.
    pub holder: Pose,
    /// The node's pose relative to it.
    pub offset: Pose,
}

impl Grip {
    /// The node's global pose if this is its only holder.
    #[must_use]
    pub fn pose(self) -> Pose {
        self.holder * self.offset
    }

    /// Returns the global pose of a node that two hands carry. It is exactly in `pinned`, which is
    /// one of the two, and points at the other. The two hands are shown at different times, so no
    /// pose could be in both.
    #[must_use]
    pub fn carry(self, partner: Self, pinned: Self) -> Pose {
        self.aim(partner, pinned, STEERING_SPAN_M)
    }

    /// Returns the global pose of a node in both hands of one player. It is exactly in this hand,
    /// and points at the `second` one.
    #[must_use]
    pub fn steer(self, second: Self) -> Pose {
        self.aim(second, self, TWO_HANDED_SPAN_M)
    }

    /// Whether two hands of one player are far enough apart on the node to steer it.
    #[must_use]
    pub fn is_apart_from(self, second: Self) -> bool {
        self.point().distance(second.point()) > TWO_HANDED_SPAN_M[0]
    }

    /// Whether the hand has moved so far from a body that it pulls that it must let go.
    #[must_use]
    pub fn is_torn_off(self, body: Pose) -> bool {
        let point = (body * self.offset.inverse()).position;
        point.distance(self.holder.position) > PULL_STRAIN_M_MAX
    }

    fn aim(self, partner: Self, pinned: Self, [near, far]: [f32; 2]) -> Pose {
        let alone = self.pose().orientation;
        let span = alone * (partner.point() - self.point());
        let wanted = partner.holder.position - self.holder.position;
        let share = ((span.length().min(wanted.length()) - near) / (far - near)).clamp(0.0, 1.0);
        let swing = span
            .try_normalize()
            .zip(wanted.try_normalize())
            .map_or(Quat::IDENTITY, |(from, to)| {
                Quat::from_rotation_arc(from, to)
            });
        let orientation = (Quat::IDENTITY.slerp(swing, share) * alone).normalize();
        Pose {
            position: pinned.holder.position - orientation * pinned.point(),
            orientation,
        }
    }

    /// Whether the hands are too far apart to hold the same node.
    #[must_use]
    pub fn is_torn_from(self, partner: Self) -> bool {
        self.holder.position.distance(partner.holder.position)
            - self.point().distance(partner.point())
            > GRIP_STRAIN_M_MAX
    }

    /// The holder's position in the node's frame.
    fn point(self) -> Vec3 {
        self.offset.inverse().position
    }
}

/// Returns the difference between two poses in meters. A rotation counts as the movement of a
/// point near the origin.
#[must_use]
pub fn separation_m(one: Pose, other: Pose) -> f32 {
    let turn = 2.0
        * (one.orientation * other.orientation.conjugate())
            .xyz()
            .length();
    one.position.distance(other.position) + GRIP_LEVER_M * turn
}

/// Hides the step that a change of holder would cause. The default hides nothing.
#[derive(Debug, Default, Clone, Copy)]
pub struct Blend {
    step: Pose,
    ends_at: Micros,
}

impl Blend {
    /// Begins between two global poses at a local time. A long step is shown as a jump.
    #[must_use]
    pub fn new(from: Pose, to: Pose, now: Micros) -> Self {
        let step = Pose {
            position: from.position - to.position,
            orientation: from.orientation * to.orientation.conjugate(),
        };
        if step.position.length() <= ATTACHMENT_BLEND_M_MAX {
            Self {
                step,
                ends_at: now + ATTACHMENT_BLEND,
            }
        } else {
            Self::default()
        }
    }

    /// Whether [`Self::apply`] returns its argument.
    #[must_use]
    pub fn is_over(&self, now: Micros) -> bool {
        now >= self.ends_at
    }

    /// Returns the pose to show in place of `target`.
    #[must_use]
    pub fn apply(&self, target: Pose, now: Micros) -> Pose {
        if self.is_over(now) {
            return target;
        }
        let left = (self.ends_at.since(now).0 as f32 / ATTACHMENT_BLEND.0 as f32).min(1.0);
        let share = left * left * (3.0 - 2.0 * left);
        Pose {
            position: target.position + self.step.position * share,
            orientation: (Quat::IDENTITY.slerp(self.step.orientation, share) * target.orientation)
                .normalize(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(x: f32, y: f32) -> Pose {
        Pose {
            position: Vec3::new(x, y, 0.0),
            ..Pose::default()
        }
    }

    #[test]
    fn each_player_has_its_own_end_of_a_plank() {
        let left = Grip {
            holder: at(-1.0, 0.0),
            offset: at(1.0, 0.0),
        };
        let right = Grip {
            holder: at(1.2, 0.5),
            offset: at(-1.0, 0.0),
        };
        for own in [left, right] {
            let plank = left.carry(right, own);
            assert!(
                (plank * own.offset.inverse())
                    .position
                    .distance(own.holder.position)
                    < 1e-5
            );
            assert!(
                (plank.orientation * Vec3::X).distance(Vec3::new(2.2, 0.5, 0.0).normalize()) < 1e-3
            );
        }
        assert!(!left.is_torn_from(right));
        assert!(left.is_torn_from(Grip {
            holder: at(2.1, 0.0),
            ..right
        }));
    }

    #[test]
    fn a_rifle_stays_in_the_first_hand_and_points_at_the_second() {
        let [handle, barrel] = [(0.0, 0.0, 0.0), (0.0, 0.6, -0.25)].map(|(x, y, offset)| Grip {
            holder: at(x, y),
            offset: at(offset, 0.0),
        });
        let rifle = handle.steer(barrel);
        assert!(handle.is_apart_from(barrel) && rifle.position.length() < 1e-5);
        assert!((rifle.orientation * Vec3::X).distance(Vec3::Y) < 1e-3);
    }

    #[test]
    fn a_cup_does_not_turn_between_two_hands() {
        let giver = Grip {
            holder: at(0.0, 0.0),
            offset: at(0.05, 0.0),
        };
        let taker = Grip {
            holder: at(0.0, 0.3),
            offset: at(-0.05, 0.0),
        };
        assert!(separation_m(giver.carry(taker, giver), giver.pose()) < 1e-5);
    }
}
