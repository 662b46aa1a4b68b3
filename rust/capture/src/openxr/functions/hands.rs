//! The joints of tracked hands, if the runtime supports them.

use std::ptr;

use openxr_sys::{self as xr, Handle, pfn};
use synced_protocol::input::{JOINTS, Pose};

use super::{
    super::convert,
    call::{Runtime, check, find},
};

/// The hand tracking functions, bound to a session.
#[derive(Clone, Copy)]
pub(crate) struct HandFunctions {
    session: xr::Session,
    create: pfn::CreateHandTrackerEXT,
    destroy: pfn::DestroyHandTrackerEXT,
    locate: pfn::LocateHandJointsEXT,
}

impl HandFunctions {
    pub(super) fn load(api: &Runtime<'_>) -> Result<Self, String> {
        Ok(Self {
            session: xr::Session::from_raw(api.session),
            create: find!(api, "xrCreateHandTrackerEXT", pfn::CreateHandTrackerEXT)?,
            destroy: find!(api, "xrDestroyHandTrackerEXT", pfn::DestroyHandTrackerEXT)?,
            locate: find!(api, "xrLocateHandJointsEXT", pfn::LocateHandJointsEXT)?,
        })
    }

    /// Returns `None` if the runtime cannot track hands.
    pub(crate) fn create_tracker(&self, hand: xr::HandEXT) -> Option<xr::HandTrackerEXT> {
        let info = xr::HandTrackerCreateInfoEXT {
            ty: xr::HandTrackerCreateInfoEXT::TYPE,
            next: ptr::null(),
            hand,
            hand_joint_set: xr::HandJointSetEXT::DEFAULT,
        };
        let mut tracker = xr::HandTrackerEXT::NULL;
        // SAFETY: the session is alive, and the structure is valid.
        check(unsafe { (self.create)(self.session, &raw const info, &raw mut tracker) }).ok()?;
        Some(tracker)
    }

    pub(crate) fn destroy_tracker(&self, tracker: xr::HandTrackerEXT) {
        // SAFETY: the caller owns the tracker, and no thread uses it any more.
        let _ = unsafe { (self.destroy)(tracker) };
    }

    /// The joints with their radii, or `None` unless all of them are known.
    pub(crate) fn joints(
        &self,
        tracker: xr::HandTrackerEXT,
        base: xr::Space,
        time: xr::Time,
    ) -> Option<[(Pose, f32); JOINTS]> {
        let info = xr::HandJointsLocateInfoEXT {
            ty: xr::HandJointsLocateInfoEXT::TYPE,
            next: ptr::null(),
            base_space: base,
            time,
        };
        let mut joint_data = [xr::HandJointLocationEXT {
            location_flags: xr::SpaceLocationFlags::EMPTY,
            pose: convert::IDENTITY,
            radius: 0.0,
        }; JOINTS];
        let mut locations = xr::HandJointLocationsEXT {
            ty: xr::HandJointLocationsEXT::TYPE,
            next: ptr::null_mut(),
            is_active: xr::FALSE,
            joint_count: JOINTS as u32,
            joint_locations: joint_data.as_mut_ptr(),
        };
        // SAFETY: the tracker and the space are alive, and the array has room for the default joint
        // set.
        check(unsafe { (self.locate)(tracker, &raw const info, &raw mut locations) }).ok()?;
        let is_known = |joint: &xr::HandJointLocationEXT| convert::is_known(joint.location_flags);
        let all = bool::from(locations.is_active) && joint_data.iter().all(is_known);
        all.then(|| joint_data.map(|joint| (convert::pose(joint.pose), joint.radius)))
    }
}
