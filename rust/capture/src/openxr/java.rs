//! Attaches the sampling thread to Android's Java VM. A runtime that needs Java would otherwise
//! attach and detach the thread for each call.

#![allow(unsafe_code)]

use std::{ffi::c_void, mem, ptr};

use jni_sys::{JNI_OK, JavaVM, jint, jsize};

type GetCreatedVms = unsafe extern "system" fn(*mut *mut JavaVM, jsize, *mut jsize) -> jint;

/// Keeps the current thread attached. The VM aborts if a thread exits while it is attached.
pub(super) struct Attachment(*mut JavaVM);

impl Attachment {
    /// Returns `None` before Android 12, which does not let a library look up the VM.
    pub(super) fn new() -> Option<Self> {
        let (mut vm, mut count, mut environment) = (ptr::null_mut(), 0, ptr::null_mut());
        // SAFETY: the names are NUL-terminated, and the symbol has this type according to the JNI
        // specification. The VM outlives all threads, and the other pointers refer to locals.
        unsafe {
            let library = libc::dlopen(c"libnativehelper.so".as_ptr(), libc::RTLD_NOW);
            if library.is_null() {
                return None;
            }
            let symbol = libc::dlsym(library, c"JNI_GetCreatedJavaVMs".as_ptr());
            let get_vms = mem::transmute::<*mut c_void, Option<GetCreatedVms>>(symbol)?;
            if get_vms(&raw mut vm, 1, &raw mut count) != JNI_OK || count < 1 {
                return None;
            }
            let attach = (**vm).v1_4.AttachCurrentThreadAsDaemon;
            (attach(vm, &raw mut environment, ptr::null_mut()) == JNI_OK).then(|| Self(vm))
        }
    }
}

impl Drop for Attachment {
    fn drop(&mut self) {
        // SAFETY: the type is not `Send`, so this is the thread that was attached.
        unsafe { ((**self.0).v1_1.DetachCurrentThread)(self.0) };
    }
}
