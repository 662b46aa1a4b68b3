//! What the extension asks of Windows itself.

#![allow(unsafe_code)]

use std::ptr;

use windows_sys::Win32::System::{
    Com::{COINIT_MULTITHREADED, CoInitializeEx},
    Threading::{
        GetCurrentProcess, PROCESS_POWER_THROTTLING_CURRENT_VERSION,
        PROCESS_POWER_THROTTLING_IGNORE_TIMER_RESOLUTION, PROCESS_POWER_THROTTLING_STATE,
        ProcessPowerThrottling, SetProcessInformation,
    },
};

/// Keeps Godot's timer resolution of 1 ms. Windows 11 otherwise returns to 15.6 ms for a window
/// that is covered and silent, as the mirror of a VR game can be. Older versions refuse the call,
/// and do not need it.
pub(crate) fn keep_timer_resolution() {
    let state = PROCESS_POWER_THROTTLING_STATE {
        Version: PROCESS_POWER_THROTTLING_CURRENT_VERSION,
        ControlMask: PROCESS_POWER_THROTTLING_IGNORE_TIMER_RESOLUTION,
        StateMask: 0,
    };
    let (pointer, size) = ((&raw const state).cast(), size_of_val(&state) as u32);
    // SAFETY: the pointer and the size describe the structure that this class of information takes.
    unsafe { SetProcessInformation(GetCurrentProcess(), ProcessPowerThrottling, pointer, size) };
}

/// Lets the current thread create the COM objects of the audio driver.
pub(crate) fn initialize_com() {
    // SAFETY: the reserved argument is null, as required.
    unsafe { CoInitializeEx(ptr::null(), COINIT_MULTITHREADED as u32) };
}
