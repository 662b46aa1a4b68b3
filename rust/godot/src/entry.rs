//! The entry point of the GDExtension.

#![allow(unsafe_code)]

use godot::{
    init::{InitLevel, InitStage},
    obj::Singleton,
    prelude::*,
};

use crate::{
    classes::{debugger, node::SyncedNode, session::SyncedSession, voice::SyncedVoice},
    engine::{docs_warning, first_import, game_server, level_list, lockstep},
    session::{network_conditions, room_options, tuning},
    tracker::openxr,
};

// Android loads the library on its UI thread. Godot then calls the OpenXR wrapper on the game's
// thread before gdext knows that thread, so gdext's safeguards would panic.
#[cfg(all(target_os = "android", debug_assertions))]
compile_error!("the library for Android must be built without debug assertions");

struct SyncedNodeExtension;

// SAFETY: gdext checks the engine's API when it loads the library, and there is no other entry
// point.
#[gdextension]
unsafe impl ExtensionLibrary for SyncedNodeExtension {
    // Godot collects OpenXR extension wrappers before the servers are initialized.
    fn min_level() -> InitLevel {
        InitLevel::Core
    }

    fn on_stage_init(stage: InitStage) {
        // The editor does not open an OpenXR session, and it reloads the library.
        if stage == InitStage::Core && !godot::init::is_editor_hint() {
            lockstep::join();
            docs_warning::suppress();
            openxr::register();
        }
        if stage == InitStage::Scene {
            openxr::add_settings();
            network_conditions::add_settings();
            room_options::add_setting();
            tuning::add_settings();
            SyncedNode::register_enums();
            SyncedSession::register_enums();
            SyncedVoice::register_enums();
            game_server::watch_supervisor();
            #[cfg(windows)]
            crate::engine::windows::keep_timer_resolution();
        }
        if stage == InitStage::Editor && godot::init::is_editor_hint() {
            first_import::skip_help_update();
        }
        if stage == InitStage::MainLoop {
            lockstep::begin();
            level_list::note_first_scene();
            SyncedSession::start_up(SyncedSession::singleton());
            debugger::start_agent();
        }
    }

    fn on_main_loop_frame() {
        SyncedSession::after_rendering();
        lockstep::end_frame();
    }

    fn on_stage_deinit(stage: InitStage) {
        if stage == InitStage::MainLoop {
            SyncedSession::shut_down(SyncedSession::singleton());
        }
        if stage == InitStage::Scene {
            SyncedSession::free_parts(&SyncedSession::singleton());
        }
    }
}
