//! Creates the spaces to locate. They are separate from Godot's own spaces, which Godot may
//! replace.

use openxr_sys::{self as xr, Handle};

use super::{
    actions::Actions,
    functions::{Functions, Runtime, RuntimeFault},
    layer,
};
use crate::target::TrackerTarget;

/// The poses of a hand in Godot's action map.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HandPose {
    /// The pose of a held object.
    Grip,
    /// The pose for pointing.
    Aim,
    /// The pose that an `XRController3D` follows by default.
    Default,
    /// The pose of the palm.
    Palm,
}

impl HandPose {
    const ALL: [Self; 4] = [Self::Grip, Self::Aim, Self::Default, Self::Palm];

    /// Finds a pose by its name in an `XRPositionalTracker`.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|pose| pose.name() == name || pose.action() == name)
    }

    /// The pose's name in an `XRPositionalTracker`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Grip => "grip",
            Self::Aim => "aim",
            Self::Default => "default",
            Self::Palm => "palm_pose",
        }
    }

    /// The pose's name in the action map.
    const fn action(self) -> &'static str {
        match self {
            Self::Grip => "grip_pose",
            Self::Aim => "aim_pose",
            Self::Default => "default_pose",
            Self::Palm => "palm_pose",
        }
    }
}

/// The type of the reference space in which the game is played.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReferenceSpace {
    /// The space of a seated player, which every runtime has.
    Local,
    /// The local space, moved down to the floor.
    LocalFloor,
    /// The space of the room's boundary. A headset without a boundary may be unable to locate it.
    Stage,
}

/// The handles to locate for one controller. They are valid as long as the [`Spaces`] that they
/// came from.
#[derive(Debug, Clone, Copy)]
pub(super) struct ChannelHandles {
    pub space: xr::Space,
    pub aim: Option<xr::Space>,
    /// `None` unless buttons and axes are sampled too.
    pub actions: Option<Actions>,
}

/// The spaces of one session. Must be dropped after the thread that uses them has exited, and
/// before the session is destroyed.
pub(super) struct Spaces {
    functions: Functions,
    base: xr::Space,
    view: xr::Space,
    hands: [HandSpaces; 2],
}

#[derive(Default)]
struct HandSpaces {
    /// In the order of [`HandPose::ALL`].
    poses: [Option<xr::Space>; 4],
    actions: Option<Actions>,
}

impl Spaces {
    /// Creates the spaces. Godot must already have created its actions.
    pub(super) fn new(
        functions: Functions,
        api: &Runtime<'_>,
        reference: ReferenceSpace,
    ) -> Result<Self, RuntimeFault> {
        let base = functions.reference_space(match reference {
            ReferenceSpace::Local => xr::ReferenceSpaceType::LOCAL,
            ReferenceSpace::LocalFloor => xr::ReferenceSpaceType::LOCAL_FLOOR,
            ReferenceSpace::Stage => xr::ReferenceSpaceType::STAGE,
        });
        // Godot emulates a missing floor with the local space.
        let base = base.or_else(|_| functions.reference_space(xr::ReferenceSpaceType::LOCAL))?;
        let mut spaces = Self {
            functions,
            base,
            view: xr::Space::NULL,
            hands: Default::default(),
        };
        spaces.view = functions.reference_space(xr::ReferenceSpaceType::VIEW)?;
        for (index, path) in [c"/user/hand/left", c"/user/hand/right"]
            .into_iter()
            .enumerate()
        {
            let path = functions.path(path)?;
            let made = &mut spaces.hands[index];
            for (pose, space) in HandPose::ALL.into_iter().zip(&mut made.poses) {
                let action = action(api, pose.action());
                *space = action.and_then(|action| functions.action_space(action, path).ok());
            }
            made.actions = layer::can_repeat(functions.session())
                .then(|| Actions::new(path, |name| action(api, name)));
        }
        Ok(spaces)
    }

    /// The handles of a controller; `None` if the action map has no such pose.
    pub(super) fn of(&self, target: TrackerTarget, pose: HandPose) -> Option<ChannelHandles> {
        let hand = match target {
            TrackerTarget::Head => {
                return Some(ChannelHandles {
                    space: self.view,
                    aim: None,
                    actions: None,
                });
            }
            TrackerTarget::LeftHand => &self.hands[0],
            TrackerTarget::RightHand => &self.hands[1],
        };
        let space_of = |wanted: HandPose| {
            let index = HandPose::ALL.iter().position(|pose| *pose == wanted)?;
            hand.poses[index]
        };
        Some(ChannelHandles {
            space: space_of(pose)?,
            aim: space_of(HandPose::Aim),
            actions: hand.actions,
        })
    }

    /// Leaves the spaces to be destroyed with their session.
    pub(super) fn leak(&mut self) {
        (self.base, self.view) = (xr::Space::NULL, xr::Space::NULL);
        self.hands = Default::default();
    }

    /// Returns the space in which controllers are located.
    pub(super) const fn base(&self) -> xr::Space {
        self.base
    }
}

impl Drop for Spaces {
    fn drop(&mut self) {
        let of_hands = self.hands.iter().flat_map(|hand| hand.poses).flatten();
        let all = of_hands.chain([self.view, self.base]);
        all.filter(|space| *space != xr::Space::NULL)
            .for_each(|space| self.functions.destroy_space(space));
    }
}

fn action(api: &Runtime<'_>, name: &str) -> Option<xr::Action> {
    let action = xr::Action::from_raw((api.action)(name));
    (action != xr::Action::NULL).then_some(action)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pose_is_found_by_tracker_name_or_action_name() {
        for pose in HandPose::ALL {
            assert_eq!(HandPose::named(pose.name()), Some(pose));
            assert_eq!(HandPose::named(pose.action()), Some(pose));
        }
        assert_eq!(HandPose::named("skeleton"), None);
    }
}
