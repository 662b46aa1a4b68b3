//! Loads the level to which the host has sent everyone.

use godot::{
    classes::{PackedScene, ResourceLoader},
    global::Error,
    prelude::*,
};

use crate::{
    engine::{background_load, hierarchy, level_list},
    scene::levels,
    state::SessionHandle,
};

/// Loads one level at a time in the background, so that a headset keeps drawing.
#[derive(Debug, Default)]
pub(super) struct LevelLoading {
    /// The file, with the numbers of the session and of the destination.
    pending: Option<(String, (u64, u32))>,
    /// Keeps the scene in the engine's cache for a loader that takes its time.
    loaded: Option<Gd<PackedScene>>,
}

impl LevelLoading {
    pub(super) fn run(&mut self, session: &SessionHandle) {
        if let Some((file, order)) = self
            .pending
            .take_if(|(file, _)| background_load::is_done(file))
        {
            self.loaded = background_load::finish(&file);
            let opens = |scene| open(session, &file, scene);
            if order == current_order(session) && !self.loaded.as_ref().is_some_and(opens) {
                let advice = "cannot be loaded. See the errors above";
                fail(session, &file, "level_broken", advice);
            }
        }
        self.loaded
            .take_if(|_| session.with(|state| state.connection.is_offline()));
        if self.pending.is_none()
            && let Some(wanted) = session.with(|state| state.levels.take_order())
        {
            self.begin(session, &wanted);
        }
    }

    fn begin(&mut self, session: &SessionHandle, wanted: &str) {
        let listed = level_list::find(wanted);
        let Some(file) = listed.filter(|file| ResourceLoader::singleton().exists(file)) else {
            let advice = format!(
                "is not in this game, or not in its project setting {}. Check that all players \
                 run the same version of the game",
                level_list::SETTING
            );
            return fail(session, wanted, "level_missing", &advice);
        };
        background_load::begin(&file);
        self.pending = Some((file, current_order(session)));
    }
}

fn current_order(session: &SessionHandle) -> (u64, u32) {
    session.with(|state| {
        let number = state.levels.destination().number;
        (state.connection.session_number(), number)
    })
}

/// Returns whether the level is being opened.
fn open(session: &SessionHandle, file: &str, scene: &Gd<PackedScene>) -> bool {
    let loader = session.level_loader();
    if loader.is_valid() {
        let result = loader.call(&[file.to_variant()]);
        return result.try_to::<i64>().unwrap_or(0) == 0;
    }
    let level = session.with(|state| state.roots.level());
    let wrapped = level.filter(level_list::is_wrapped);
    let Some((mut viewport, mut old)) =
        wrapped.and_then(|level| Some((level.get_parent()?, level)))
    else {
        let tree = hierarchy::tree_root().and_then(|root| root.get_tree_or_null());
        return tree.is_some_and(|mut tree| tree.change_scene_to_packed(scene) == Error::OK);
    };
    let Some(new) = scene.instantiate() else {
        return false;
    };
    old.queue_free();
    viewport.remove_child(&old);
    viewport.add_child(&new);
    true
}

fn fail(session: &SessionHandle, file: &str, code: &str, advice: &str) {
    session.with(|state| state.levels.give_up_order());
    levels::fail(session, file, code, advice);
}
