//! The OpenXR runtime functions used for sampling, loaded through the instance that Godot created.
//!
//! This folder contains the `unsafe` calls into the runtime. Its methods have one requirement: no
//! handle may be used after its session is destroyed. `spaces` and `session` ensure that.

#![allow(unsafe_code)]

mod actions;
mod call;

use std::ptr;

use openxr_sys::{self as xr, Handle, pfn};

use super::convert::{self, Located};
use crate::monotonic_clock::Nanos;
use call::{check, find};

pub(super) use actions::ActionFunctions;
pub use call::Runtime;
pub(super) use call::RuntimeFault;

/// The maximum number of spaces located at once.
pub(super) const MAX_LOCATED: usize = 16;

/// The functions of one instance, bound to a session.
#[derive(Clone, Copy)]
pub(super) struct Functions {
    instance: xr::Instance,
    session: xr::Session,
    string_to_path: pfn::StringToPath,
    create_action_space: pfn::CreateActionSpace,
    create_reference_space: pfn::CreateReferenceSpace,
    destroy_space: pfn::DestroySpace,
    locate_space: pfn::LocateSpace,
    locate_spaces: Option<pfn::LocateSpaces>,
    time_of: TimeOf,
    pub actions: ActionFunctions,
}

#[cfg(unix)]
type TimeOf = pfn::ConvertTimespecTimeToTimeKHR;
#[cfg(windows)]
type TimeOf = pfn::ConvertWin32PerformanceCounterToTimeKHR;

/// The extension that converts the system's clock to the runtime's time.
#[cfg(unix)]
pub const TIME_EXTENSION: &str = "XR_KHR_convert_timespec_time";
/// The extension that converts the system's clock to the runtime's time.
#[cfg(windows)]
pub const TIME_EXTENSION: &str = "XR_KHR_win32_convert_performance_counter_time";

#[cfg(unix)]
const TIME_FUNCTION: &str = "xrConvertTimespecTimeToTimeKHR";
#[cfg(windows)]
const TIME_FUNCTION: &str = "xrConvertWin32PerformanceCounterToTimeKHR";

/// The optional extensions that the instance was created with.
#[derive(Debug, Clone, Copy, Default)]
pub struct Enabled {
    /// The extension named by [`TIME_EXTENSION`].
    pub time: bool,
}

impl Functions {
    /// Looks up the functions of Godot's current instance and session.
    ///
    /// # Errors
    /// Returns a message that names the extension or function that the runtime lacks.
    pub(super) fn load(api: &Runtime<'_>, enabled: Enabled) -> Result<Self, String> {
        if !enabled.time {
            return Err(format!(
                "the OpenXR runtime does not support {TIME_EXTENSION}"
            ));
        }
        Ok(Self {
            instance: xr::Instance::from_raw(api.instance),
            session: xr::Session::from_raw(api.session),
            string_to_path: find!(api, "xrStringToPath", pfn::StringToPath)?,
            create_action_space: find!(api, "xrCreateActionSpace", pfn::CreateActionSpace)?,
            create_reference_space: find!(
                api,
                "xrCreateReferenceSpace",
                pfn::CreateReferenceSpace
            )?,
            destroy_space: find!(api, "xrDestroySpace", pfn::DestroySpace)?,
            locate_space: find!(api, "xrLocateSpace", pfn::LocateSpace)?,
            locate_spaces: if has_locate_spaces(api) {
                find!(api, "xrLocateSpaces", pfn::LocateSpaces).ok()
            } else {
                None
            },
            time_of: find!(api, TIME_FUNCTION, TimeOf)?,
            actions: ActionFunctions::load(api)?,
        })
    }

    /// Whether several spaces can be located in one call.
    pub(super) const fn locates_at_once(&self) -> bool {
        self.locate_spaces.is_some()
    }

    pub(super) fn path(&self, name: &std::ffi::CStr) -> Result<xr::Path, RuntimeFault> {
        let mut path = xr::Path::default();
        // SAFETY: the instance outlives the session, and the name is NUL-terminated.
        check(unsafe { (self.string_to_path)(self.instance, name.as_ptr(), &raw mut path) })?;
        Ok(path)
    }

    pub(super) fn action_space(
        &self,
        action: xr::Action,
        hand: xr::Path,
    ) -> Result<xr::Space, RuntimeFault> {
        let info = xr::ActionSpaceCreateInfo {
            ty: xr::ActionSpaceCreateInfo::TYPE,
            next: ptr::null(),
            action,
            subaction_path: hand,
            pose_in_action_space: convert::IDENTITY,
        };
        let mut space = xr::Space::NULL;
        // SAFETY: the session is alive, and the structure is valid.
        check(unsafe {
            (self.create_action_space)(self.session, &raw const info, &raw mut space)
        })?;
        Ok(space)
    }

    pub(super) fn reference_space(
        &self,
        reference_space_type: xr::ReferenceSpaceType,
    ) -> Result<xr::Space, RuntimeFault> {
        let info = xr::ReferenceSpaceCreateInfo {
            ty: xr::ReferenceSpaceCreateInfo::TYPE,
            next: ptr::null(),
            reference_space_type,
            pose_in_reference_space: convert::IDENTITY,
        };
        let mut space = xr::Space::NULL;
        // SAFETY: the session is alive, and the structure is valid.
        check(unsafe {
            (self.create_reference_space)(self.session, &raw const info, &raw mut space)
        })?;
        Ok(space)
    }

    /// Ignores errors: the call fails only if the session, and so the space, is already destroyed.
    pub(super) fn destroy_space(&self, space: xr::Space) {
        // SAFETY: the caller owns the space, and no thread uses it any more.
        let _ = unsafe { (self.destroy_space)(space) };
    }

    /// Locates `spaces` relative to `base` at `time`, in order. Uses a single call if the runtime
    /// supports it, because each call is a round trip to another process.
    pub(super) fn locate(
        &self,
        spaces: &[xr::Space],
        base: xr::Space,
        time: xr::Time,
        found: &mut [Located; MAX_LOCATED],
    ) -> Result<(), RuntimeFault> {
        debug_assert!(spaces.len() <= MAX_LOCATED);
        match self.locate_spaces {
            Some(function) if spaces.len() > 1 => {
                self.locate_all(function, spaces, base, time, found)
            }
            _ => {
                for (space, found) in spaces.iter().zip(found) {
                    *found = self.locate_one(*space, base, time)?;
                }
                Ok(())
            }
        }
    }

    pub(super) fn locate_one(
        &self,
        space: xr::Space,
        base: xr::Space,
        time: xr::Time,
    ) -> Result<Located, RuntimeFault> {
        let mut velocity = xr::SpaceVelocity {
            ty: xr::SpaceVelocity::TYPE,
            next: ptr::null_mut(),
            velocity_flags: xr::SpaceVelocityFlags::EMPTY,
            linear_velocity: xr::Vector3f::default(),
            angular_velocity: xr::Vector3f::default(),
        };
        let mut location = xr::SpaceLocation {
            ty: xr::SpaceLocation::TYPE,
            next: (&raw mut velocity).cast(),
            location_flags: xr::SpaceLocationFlags::EMPTY,
            pose: convert::IDENTITY,
        };
        // SAFETY: both spaces are alive, and the structure chain outlives the call.
        check(unsafe { (self.locate_space)(space, base, time, &raw mut location) })?;
        Ok(Located::new(
            location.location_flags,
            location.pose,
            velocity.velocity_flags,
            velocity.linear_velocity,
            velocity.angular_velocity,
        ))
    }

    fn locate_all(
        &self,
        function: pfn::LocateSpaces,
        spaces: &[xr::Space],
        base: xr::Space,
        time: xr::Time,
        found: &mut [Located; MAX_LOCATED],
    ) -> Result<(), RuntimeFault> {
        let count = spaces.len().min(MAX_LOCATED) as u32;
        let mut moving = [xr::SpaceVelocityData::default(); MAX_LOCATED];
        let mut velocities = xr::SpaceVelocities {
            ty: xr::SpaceVelocities::TYPE,
            next: ptr::null_mut(),
            velocity_count: count,
            velocities: moving.as_mut_ptr(),
        };
        let mut location_data = [xr::SpaceLocationData::default(); MAX_LOCATED];
        let mut locations = xr::SpaceLocations {
            ty: xr::SpaceLocations::TYPE,
            next: (&raw mut velocities).cast(),
            location_count: count,
            locations: location_data.as_mut_ptr(),
        };
        let info = xr::SpacesLocateInfo {
            ty: xr::SpacesLocateInfo::TYPE,
            next: ptr::null(),
            base_space: base,
            time,
            space_count: count,
            spaces: spaces.as_ptr(),
        };
        // SAFETY: all spaces are alive, no count exceeds its array, and the structures outlive the
        // call.
        check(unsafe { function(self.session, &raw const info, &raw mut locations) })?;
        for (found, (location, moving)) in found.iter_mut().zip(location_data.iter().zip(&moving)) {
            *found = Located::new(
                location.location_flags,
                location.pose,
                moving.velocity_flags,
                moving.linear_velocity,
                moving.angular_velocity,
            );
        }
        Ok(())
    }

    /// Converts a monotonic time to the runtime's time.
    #[cfg(unix)]
    pub(super) fn time_of(&self, moment: Nanos) -> Result<xr::Time, RuntimeFault> {
        let moment = libc::timespec {
            tv_sec: (moment.0 / 1_000_000_000).cast_signed() as libc::time_t,
            tv_nsec: (moment.0 % 1_000_000_000).cast_signed() as libc::c_long,
        };
        let mut time = xr::Time::from_nanos(0);
        // SAFETY: the instance outlives the session.
        check(unsafe { (self.time_of)(self.instance, &raw const moment, &raw mut time) })?;
        Ok(time)
    }

    /// The runtime's current time. Reads the performance counter itself, so the argument is unused.
    #[cfg(windows)]
    pub(super) fn time_of(&self, _now: Nanos) -> Result<xr::Time, RuntimeFault> {
        #[link(name = "kernel32")]
        unsafe extern "system" {
            fn QueryPerformanceCounter(count: *mut i64) -> i32;
        }
        let mut count = 0;
        let mut time = xr::Time::from_nanos(0);
        // SAFETY: the pointer refers to a local variable. The call cannot fail on any Windows
        // version that Godot supports.
        let _ = unsafe { QueryPerformanceCounter(&raw mut count) };
        // SAFETY: the instance outlives the session.
        check(unsafe { (self.time_of)(self.instance, &raw const count, &raw mut time) })?;
        Ok(time)
    }

    pub(super) const fn session(&self) -> xr::Session {
        self.session
    }
}

/// `xrLocateSpaces` was added in OpenXR 1.1.
fn has_locate_spaces(api: &Runtime<'_>) -> bool {
    api.version >= xr::Version::new(1, 1, 0).into_raw()
}
