//! A thin OpenXR runtime in front of Monado, which imitates the faults of real runtimes.

use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::json;

use crate::{Failure, Outcome, folder};

const SOURCE: &str = "tests/harness/src/monado/faulty_runtime.c";
/// The size of the file that names the present fault.
const NAME_BYTES: usize = 32;

/// A fault, with the evidence that it exists. "The thread" is the addon's capture thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RuntimeFault {
    /// All calls are forwarded unchanged.
    None,
    /// The time extension is listed, but its function fails. ValveSoftware/Proton#8699.
    NoTime,
    /// The time extension returns 0. ALVR filters that in `client_openxr/src/lib.rs`.
    ZeroTime,
    /// The time extension is 5 s ahead. Times jump in ALVR#3143 and in godot_openxr#173.
    ClockJump,
    /// The stage space exists, but cannot be located. Meta calls it undefined without a boundary.
    NoStage,
    /// One in 500 of the thread's calls fails. The specification allows that for every call.
    RareFailure,
    /// All of the thread's calls fail as Monado's do after its service has died.
    SessionLost,
    /// The thread's calls do not return. WiVRn#606 and o3de#12424 report slow calls from a thread.
    Hang,
    /// The thread gets the last pose again. No runtime is known for this, but a
    /// conversion of time that stands still would cause it.
    Frozen,
    /// The thread finds the controllers at the head. ValveSoftware/Proton#9347.
    AtTheHead,
    /// Some valid positions are NaN or huge. godot#41943, and Godot's hand tracking extension.
    InvalidPoses,
    /// The thread's orientations are not normalized. WiVRn's commits 627e87c1 and 51ee0b46.
    LongQuaternions,
    /// Valid velocities are NaN. ALVR#2702.
    InvalidVelocities,
    /// Velocities are in the controller's own frame, as on Pico and Vive. ALVR#2608 and #2633.
    LocalVelocities,
}

/// The compiled runtime, and the file through which it is controlled.
#[derive(Debug, Clone)]
pub struct FaultyRuntime {
    folder: PathBuf,
    monado: PathBuf,
}

impl FaultyRuntime {
    /// Compiles the runtime into `folder`. It forwards to the library at `monado`.
    pub(super) fn build(folder: &Path, monado: PathBuf) -> Outcome<Self> {
        let library = folder.join("faulty_runtime.so");
        let mut compiler = Command::new("cc");
        // A call that hangs here sleeps in a loop, which unloading the library would crash.
        compiler.args([
            "-shared",
            "-fPIC",
            "-Wl,-z,nodelete",
            "-O1",
            "-Wall",
            "-Werror",
            "-o",
        ]);
        compiler.args([&library, &folder::repository().join(SOURCE)]);
        let status = compiler.arg("-ldl").status().map_err(Failure::of("cc"))?;
        if !status.success() {
            return Err(Failure::new(format!("{SOURCE} does not compile")));
        }
        let manifest =
            json!({"file_format_version": "1.0.0", "runtime": {"library_path": library}});
        fs::write(folder.join("faulty_runtime.json"), manifest.to_string())
            .map_err(Failure::of("the runtime's manifest"))?;
        let runtime = Self {
            folder: folder.to_path_buf(),
            monado,
        };
        runtime.set(RuntimeFault::None)?;
        Ok(runtime)
    }

    /// Changes the fault, also for the games that already run.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn set(&self, fault: RuntimeFault) -> Outcome {
        let mut name = format!("{fault:?}").into_bytes();
        name.resize(NAME_BYTES, 0);
        // The runtime has mapped the file, so it must never become shorter.
        let mut options = File::options();
        let file = options
            .create(true)
            .truncate(false)
            .write(true)
            .open(self.folder.join("fault"));
        (file.and_then(|file| file.write_all_at(&name, 0))).map_err(Failure::of("the fault's file"))
    }

    pub(super) fn attach(&self, command: &mut Command) {
        command
            .env("XR_RUNTIME_JSON", self.folder.join("faulty_runtime.json"))
            .env("SYNCED_NODE_XR_RUNTIME", &self.monado)
            .env("SYNCED_NODE_XR_FAULT", self.folder.join("fault"));
    }
}
