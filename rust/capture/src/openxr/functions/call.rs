//! Looks up runtime functions and checks the results of calls.

use openxr_sys as xr;

/// The engine's OpenXR instance and session, as raw handles.
pub struct Runtime<'a> {
    /// The `XrInstance`.
    pub instance: u64,
    /// The `XrSession`.
    pub session: u64,
    /// The `XrVersion` of the instance.
    pub version: u64,
    /// Returns the address of a function by name, as `xrGetInstanceProcAddr` does, or zero.
    pub proc_addr: &'a dyn Fn(&str) -> u64,
    /// Returns the `XrAction` with this name in the engine's action map, or zero.
    pub action: &'a dyn Fn(&str) -> u64,
}

/// An error returned by the runtime.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RuntimeFault(xr::Result);

impl std::fmt::Display for RuntimeFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "XR_{:?}", self.0)
    }
}

pub(super) fn check(result: xr::Result) -> Result<(), RuntimeFault> {
    if result.into_raw() < 0 {
        return Err(RuntimeFault(result));
    }
    Ok(())
}

/// Looks up a function. Godot logs an error for each missing function, so look up only required
/// ones.
macro_rules! find {
    ($api:expr, $name:expr, $kind:ty) => {{
        let address = ($api.proc_addr)($name) as usize;
        // SAFETY: for this name, the runtime returns either null, which becomes `None`, or a
        // function of this type.
        unsafe { std::mem::transmute::<usize, Option<$kind>>(address) }
            .ok_or_else(|| format!("the OpenXR runtime does not support {}", $name))
    }};
}
pub(super) use find;
