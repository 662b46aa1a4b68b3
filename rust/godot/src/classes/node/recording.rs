//! `SyncedNode`: recording its controller.

use std::fs::File;

use godot::{classes::ProjectSettings, global::Error, prelude::*};

use super::SyncedNode;
use crate::{
    classes::context,
    scene::report,
    tracker::{Recording, Tracker},
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Records every sample of this player's controller to a trace file, which can be played back
    /// with [member trace_file]. Overwrites an existing file. Writing never blocks the game.
    /// [signal trace_recording_stopped] is emitted once the file is closed. A trace can hold ten
    /// minutes at 1 kHz.
    ///
    /// Returns [constant ERR_UNCONFIGURED] if no [member tracker] is set, [constant ERR_BUSY] if
    /// another recording of this node is still running or being written, and
    /// [constant ERR_FILE_CANT_WRITE] if the file cannot be created.
    #[func(gd_self)]
    fn start_trace_recording(this: Gd<Self>, path: GString) -> Error {
        let refuse = |error, fault| {
            report::warning(&this, &format!("start_trace_recording: {fault}"));
            error
        };
        let is_recording = this
            .bind()
            .with_tracker(|tracker| tracker.recording().is_some());
        match is_recording {
            None => return refuse(Error::ERR_UNCONFIGURED, "the node has no tracker. Set one"),
            Some(true) => {
                let fault = "a recording is running. Stop it, and wait for trace_recording_stopped";
                return refuse(Error::ERR_BUSY, fault);
            }
            Some(false) => {}
        }
        let file = ProjectSettings::singleton()
            .globalize_path(&path)
            .to_string();
        let recording =
            File::create(file).and_then(|file| Recording::start(path.to_string(), file));
        match recording {
            Ok(recording) => {
                this.bind()
                    .with_tracker(|tracker| tracker.record(recording));
                Error::OK
            }
            Err(fault) => {
                report::error(
                    &this,
                    &format!("start_trace_recording(\"{path}\"): {fault}"),
                );
                Error::ERR_FILE_CANT_WRITE
            }
        }
    }

    /// Stops the recording. The remaining samples are written, and then [signal
    /// trace_recording_stopped] is emitted.
    #[func]
    fn stop_trace_recording(&self) {
        self.with_tracker(|tracker| {
            if let Some(recording) = tracker.recording() {
                recording.end();
            }
        });
    }

    /// Returns `true` while samples are being recorded.
    #[func]
    fn is_recording_trace(&self) -> bool {
        self.with_tracker(|tracker| {
            let recording = tracker.recording();
            recording.is_some_and(|recording| recording.is_open())
        })
        .unwrap_or_default()
    }

    fn with_tracker<R>(&self, f: impl FnOnce(&mut Tracker) -> R) -> Option<R> {
        let id = self.id()?;
        context::session().with(|state| state.scene.get_mut(id)?.tracker_mut().map(f))
    }
}
