//! `SyncedSession`: levels and the world root.

use godot::{classes::ResourceLoader, global::Error, prelude::*};
use synced_protocol::{
    id::PlayerId,
    whereabouts::{LevelText, MAX_LEVEL_BYTES},
};
use synced_scene::SessionQueries;

use super::{SyncedSession, players::read_player};
use crate::{
    classes::context,
    engine::{error_log, level_list},
    scene::levels,
    send::written,
};

#[godot_api(secondary)]
impl SyncedSession {
    /// Takes every player to a level, including those who join later. Each game loads the scene in
    /// the background, and then makes it the current scene, or calls [member level_loader]. A game
    /// that cannot do so emits [signal level_failed]. Passing the present level restarts it.
    ///
    /// The file must be listed in the project setting `synced_node/levels/scenes`.
    /// Otherwise, prints an error and returns [constant ERR_INVALID_PARAMETER]. Returns
    /// [constant ERR_UNAUTHORIZED] unless this player is the host and has host rights.
    ///
    /// The host also starts the next round by reloading the level, as with
    /// [method SceneTree.reload_current_scene]. A guest's reload does not, unless the guest is
    /// alone there, which counts as walking out and back in.
    #[func(gd_self)]
    fn change_level(_this: Gd<Self>, scene_path: GString) -> Error {
        let listed = level_list::find(&level_list::file_of(&scene_path.to_string()));
        let listed = listed.filter(|file| ResourceLoader::singleton().exists(file));
        let Some(file) = listed.and_then(|file| LevelText::whole(&file)) else {
            error_log::error(
                "SyncedSession.change_level",
                &format!(
                    "\"{scene_path}\" is not a level. It must exist, be \
                 listed in the project setting {}, and have a path of at most {MAX_LEVEL_BYTES} \
                 bytes",
                    level_list::SETTING
                ),
            );
            return Error::ERR_INVALID_PARAMETER;
        };
        let session = context::session();
        session.ensure();
        if !session.with(|state| state.connection.is_joined() && state.myself().acts_as_server) {
            error_log::error(
                "SyncedSession.change_level",
                if session.with(|state| state.connection.is_mine(state.roster.host())) {
                    "this server gives the host no rights. Enable its setting host_rights"
                } else {
                    "only the host can take everyone to a level, and only after session_joined. \
                     Ask the host with call_synced()"
                },
            );
            return Error::ERR_UNAUTHORIZED;
        }
        written::flush(&session);
        session.with(|state| levels::send_all_to(state, file));
        Error::OK
    }

    /// Returns the scene file of the newest level that a player is in, or its name if it has no
    /// file. A `player_id` of `0` means this player. Returns an empty string until the session has
    /// confirmed the level. The player's game chooses this text, so never load it unchecked.
    #[func]
    fn get_player_level(&self, #[opt(default = 0)] player_id: i64) -> GString {
        read_player(&self.state.borrow(), player_id, |player| {
            let known = player.whereabouts.as_ref();
            known
                .map_or("", |whereabouts| whereabouts.level_file.as_str())
                .into()
        })
    }

    /// Returns `true` if a player shares a level with this one, or if either level is not known.
    #[func]
    fn is_in_same_level(&self, player_id: i64) -> bool {
        let state = self.state.borrow();
        let me = state.connection.me();
        u32::try_from(player_id).is_ok_and(|id| state.roster.shares_level(me, PlayerId(id)))
    }

    pub(super) fn change_world_root(&mut self, root: Option<Gd<Node>>) {
        // The nodes look up the session again.
        let _reentrant = self.base_mut();
        let session = context::session();
        let Some(scene) = session.with(|state| state.roots.set_world_root(root)) else {
            return;
        };
        levels::derive_ids(&session, &scene);
    }
}
