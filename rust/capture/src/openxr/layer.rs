//! An OpenXR API layer in this library, for sampling buttons and axes at 1 kHz.
//!
//! Button and axis state changes only when actions are synced. Godot does that once per frame, and
//! does not expose its action sets. If the project enables this layer, the library inserts itself
//! between Godot and the runtime before Godot creates its instance. The layer stores Godot's last
//! sync request, and the capture thread repeats it.
//!
//! ```text
//! Godot -> xrSyncActions -> layer: stores ----> runtime
//! capture thread ---------> layer: repeats ---> runtime
//! ```

#![allow(unsafe_code)]

use std::{
    ffi::{CStr, c_char},
    sync::{Mutex, MutexGuard, PoisonError},
};

use openxr_sys::{self as xr, Handle, pfn};

/// The name of the layer.
pub const NAME: &str = "XR_APILAYER_SYNCED_actions";

/// The maximum number of action sets in one sync. Godot creates one, and projects rarely add more.
const MAX_SETS: usize = 16;

/// The functions of the next layer or the runtime, and Godot's last sync request.
struct NextLayer {
    get_instance_proc_addr: pfn::GetInstanceProcAddr,
    sync_actions: Option<pfn::SyncActions>,
    synced: Option<SyncedActionSets>,
}

#[derive(Clone, Copy)]
struct SyncedActionSets {
    session: xr::Session,
    sets: [xr::ActiveActionSet; MAX_SETS],
    count: usize,
}

/// Locked only to copy the contents, never during a call.
static NEXT_LAYER: Mutex<Option<NextLayer>> = Mutex::new(None);

fn next_layer() -> MutexGuard<'static, Option<NextLayer>> {
    NEXT_LAYER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether a sync request has been stored for this session.
pub(super) fn can_repeat(session: xr::Session) -> bool {
    let below = next_layer();
    let synced = below.as_ref().and_then(|below| below.synced);
    synced.is_some_and(|synced| synced.session == session)
}

/// Repeats Godot's last sync, if it was for this session. Never blocks: if Godot is syncing, there
/// is nothing to do.
pub(super) fn repeat(session: xr::Session) {
    let Ok(below) = NEXT_LAYER.try_lock() else {
        return;
    };
    let Some((function, synced)) = below
        .as_ref()
        .and_then(|below| below.sync_actions.zip(below.synced))
    else {
        return;
    };
    drop(below);
    if synced.session == session {
        let info = synced.info();
        // SAFETY: the capture thread exits before Godot frees the session or its action sets.
        let _ = unsafe { function(session, &raw const info) };
    }
}

impl SyncedActionSets {
    /// Returns `None` for a kind of sync that Godot does not make. Such a sync is forwarded but not
    /// repeated.
    ///
    /// # Safety
    /// `info` must be valid, as the specification of `xrSyncActions` requires.
    unsafe fn read(session: xr::Session, info: *const xr::ActionsSyncInfo) -> Option<Self> {
        // SAFETY: the caller guarantees that the structure and its array are valid.
        let given = unsafe {
            let info = info.as_ref()?;
            let count = info.count_active_action_sets as usize;
            if count == 0 || count > MAX_SETS || !info.next.is_null() {
                return None;
            }
            std::slice::from_raw_parts(info.active_action_sets, count)
        };
        let mut sets = [xr::ActiveActionSet {
            action_set: xr::ActionSet::NULL,
            subaction_path: xr::Path::default(),
        }; MAX_SETS];
        sets[..given.len()].copy_from_slice(given);
        Some(Self {
            session,
            sets,
            count: given.len(),
        })
    }

    fn info(&self) -> xr::ActionsSyncInfo {
        xr::ActionsSyncInfo {
            ty: xr::ActionsSyncInfo::TYPE,
            next: std::ptr::null(),
            count_active_action_sets: self.count as u32,
            active_action_sets: self.sets.as_ptr(),
        }
    }
}

/// The first function that the loader calls, to negotiate the interface.
///
/// # Safety
/// Must be called by an OpenXR loader, with valid loader interface structures.
#[unsafe(no_mangle)]
unsafe extern "system" fn xrNegotiateLoaderApiLayerInterface(
    loader: *const xr::NegotiateLoaderInfo,
    _layer: *const c_char,
    request: *mut xr::NegotiateApiLayerRequest,
) -> xr::Result {
    // SAFETY: the loader passes valid pointers or null.
    let (Some(loader), Some(request)) = (unsafe { loader.as_ref() }, unsafe { request.as_mut() })
    else {
        return xr::Result::ERROR_INITIALIZATION_FAILED;
    };
    let is_known = loader.struct_type == xr::NegotiateLoaderInfo::TYPE
        && request.struct_type == xr::NegotiateApiLayerRequest::TYPE
        && (loader.min_interface_version..=loader.max_interface_version)
            .contains(&xr::NegotiateApiLayerRequest::VERSION);
    if !is_known {
        return xr::Result::ERROR_INITIALIZATION_FAILED;
    }
    request.layer_interface_version = xr::NegotiateApiLayerRequest::VERSION;
    request.layer_api_version = xr::Version::new(1, 0, 0);
    request.get_instance_proc_addr = Some(get_instance_proc_addr);
    request.create_api_layer_instance = Some(create_api_layer_instance);
    xr::Result::SUCCESS
}

/// # Safety
/// Must be called by an OpenXR loader, with valid loader interface structures.
unsafe extern "system" fn create_api_layer_instance(
    info: *const xr::InstanceCreateInfo,
    layer: *const xr::ApiLayerCreateInfo,
    instance: *mut xr::Instance,
) -> xr::Result {
    // SAFETY: the loader passes a valid structure that links to the next layer.
    let Some((layer, next)) = (unsafe {
        let layer = layer.as_ref();
        layer.and_then(|layer| Some((layer, layer.next_info.as_ref()?)))
    }) else {
        return xr::Result::ERROR_INITIALIZATION_FAILED;
    };
    let (Some(get), Some(create)) = (
        next.next_get_instance_proc_addr,
        next.next_create_api_layer_instance,
    ) else {
        return xr::Result::ERROR_INITIALIZATION_FAILED;
    };
    let passed_on = xr::ApiLayerCreateInfo {
        next_info: next.next,
        ..*layer
    };
    // SAFETY: all arguments come from the loader, with this layer removed from the chain.
    let result = unsafe { create(info, &raw const passed_on, instance) };
    if result == xr::Result::SUCCESS {
        // SAFETY: the successful call has written a valid instance.
        let sync_actions = unsafe { find(get, *instance, c"xrSyncActions") };
        *next_layer() = Some(NextLayer {
            get_instance_proc_addr: get,
            // SAFETY: the function with this name has this type.
            sync_actions: sync_actions.map(|function| unsafe {
                std::mem::transmute::<pfn::VoidFunction, pfn::SyncActions>(function)
            }),
            synced: None,
        });
    }
    result
}

/// # Safety
/// Must be called by an OpenXR loader. `name` must be NUL-terminated, and `function` must be
/// writable.
unsafe extern "system" fn get_instance_proc_addr(
    instance: xr::Instance,
    name: *const c_char,
    function: *mut Option<pfn::VoidFunction>,
) -> xr::Result {
    let Some(next) = next_layer()
        .as_ref()
        .map(|below| below.get_instance_proc_addr)
    else {
        return xr::Result::ERROR_HANDLE_INVALID;
    };
    // SAFETY: the arguments are forwarded unchanged.
    let result = unsafe { next(instance, name, function) };
    // SAFETY: the caller guarantees that both pointers are valid.
    unsafe {
        if result == xr::Result::SUCCESS && CStr::from_ptr(name) == c"xrSyncActions" {
            *function = Some(std::mem::transmute::<pfn::SyncActions, pfn::VoidFunction>(
                sync_actions,
            ));
        }
    }
    result
}

/// # Safety
/// The arguments must be valid, as the specification of `xrSyncActions` requires.
unsafe extern "system" fn sync_actions(
    session: xr::Session,
    info: *const xr::ActionsSyncInfo,
) -> xr::Result {
    // SAFETY: the caller guarantees that the structure is valid.
    let synced = unsafe { SyncedActionSets::read(session, info) };
    let function = {
        let mut below = next_layer();
        let Some(below) = below.as_mut() else {
            return xr::Result::ERROR_HANDLE_INVALID;
        };
        below.synced = synced;
        below.sync_actions
    };
    match function {
        // SAFETY: the arguments are forwarded unchanged.
        Some(function) => unsafe { function(session, info) },
        None => xr::Result::ERROR_FUNCTION_UNSUPPORTED,
    }
}

/// # Safety
/// `instance` must be alive, and `get` must belong to it.
unsafe fn find(
    get: pfn::GetInstanceProcAddr,
    instance: xr::Instance,
    name: &CStr,
) -> Option<pfn::VoidFunction> {
    let mut function = None;
    // SAFETY: the caller guarantees that the instance is alive, and the name is NUL-terminated.
    let result = unsafe { get(instance, name.as_ptr(), &raw mut function) };
    (result == xr::Result::SUCCESS)
        .then_some(function)
        .flatten()
}
