//! Reads the state of buttons and axes as of the last action sync.

use std::ptr;

use openxr_sys::{self as xr, Handle, pfn};

use super::call::{Runtime, check, find};

/// The functions that read actions, bound to a session.
#[derive(Clone, Copy)]
pub(crate) struct ActionFunctions {
    session: xr::Session,
    boolean: pfn::GetActionStateBoolean,
    float: pfn::GetActionStateFloat,
    vector: pfn::GetActionStateVector2f,
}

impl ActionFunctions {
    pub(super) fn load(api: &Runtime<'_>) -> Result<Self, String> {
        Ok(Self {
            session: xr::Session::from_raw(api.session),
            boolean: find!(api, "xrGetActionStateBoolean", pfn::GetActionStateBoolean)?,
            float: find!(api, "xrGetActionStateFloat", pfn::GetActionStateFloat)?,
            vector: find!(api, "xrGetActionStateVector2f", pfn::GetActionStateVector2f)?,
        })
    }

    /// Returns false if the runtime has no state.
    pub(crate) fn is_down(&self, action: xr::Action, hand: xr::Path) -> bool {
        let mut state = xr::ActionStateBoolean {
            ty: xr::ActionStateBoolean::TYPE,
            next: ptr::null_mut(),
            current_state: xr::FALSE,
            changed_since_last_sync: xr::FALSE,
            last_change_time: xr::Time::from_nanos(0),
            is_active: xr::FALSE,
        };
        let info = state_of(action, hand);
        // SAFETY: the session and the action are alive, and the structures are valid.
        let result = unsafe { (self.boolean)(self.session, &raw const info, &raw mut state) };
        check(result).is_ok() && state.is_active.into() && state.current_state.into()
    }

    /// From 0 to 1; zero if the runtime has no state.
    pub(crate) fn axis(&self, action: xr::Action, hand: xr::Path) -> f32 {
        let mut state = xr::ActionStateFloat {
            ty: xr::ActionStateFloat::TYPE,
            next: ptr::null_mut(),
            current_state: 0.0,
            changed_since_last_sync: xr::FALSE,
            last_change_time: xr::Time::from_nanos(0),
            is_active: xr::FALSE,
        };
        let info = state_of(action, hand);
        // SAFETY: the session and the action are alive, and the structures are valid.
        let result = unsafe { (self.float)(self.session, &raw const info, &raw mut state) };
        let is_known = check(result).is_ok() && state.is_active.into();
        if is_known { state.current_state } else { 0.0 }
    }

    /// From -1 to 1 each; zero if the runtime has no state.
    pub(crate) fn stick(&self, action: xr::Action, hand: xr::Path) -> [f32; 2] {
        let mut state = xr::ActionStateVector2f {
            ty: xr::ActionStateVector2f::TYPE,
            next: ptr::null_mut(),
            current_state: xr::Vector2f::default(),
            changed_since_last_sync: xr::FALSE,
            last_change_time: xr::Time::from_nanos(0),
            is_active: xr::FALSE,
        };
        let info = state_of(action, hand);
        // SAFETY: the session and the action are alive, and the structures are valid.
        let result = unsafe { (self.vector)(self.session, &raw const info, &raw mut state) };
        let is_known = check(result).is_ok() && state.is_active.into();
        let xr::Vector2f { x, y } = state.current_state;
        if is_known { [x, y] } else { [0.0; 2] }
    }
}

fn state_of(action: xr::Action, hand: xr::Path) -> xr::ActionStateGetInfo {
    xr::ActionStateGetInfo {
        ty: xr::ActionStateGetInfo::TYPE,
        next: ptr::null(),
        action,
        subaction_path: hand,
    }
}
