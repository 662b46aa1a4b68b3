//! Saves the world of a hosting game to a file, and loads it again.

use std::{
    path::PathBuf,
    sync::{Arc, PoisonError, mpsc},
};

use godot::{
    classes::{FileAccess, ProjectSettings},
    global::Error,
    obj::EngineEnum as _,
    prelude::*,
};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, PlayerId},
    message::{Change, LogEntry},
    mutation::Mutation,
};
use synced_server_core::{BackupFile, without_players, write_snapshot};
use synced_transport::{
    clock,
    worker::{self, Worker},
};
use synced_world::World;

use crate::{
    engine::{error_log, file, variant},
    send::written,
    state::{SessionHandle, SyncedProperty},
};

/// Reads a saved world of `game`, without its players.
pub(crate) fn load(path: &str, game: &str) -> Result<World, String> {
    if !FileAccess::file_exists(path) {
        return Err(format!(
            "world_file \"{path}\" does not exist. Leave the option out to start a new world"
        ));
    }
    let damaged = |fault: String| {
        format!(
            "world_file \"{path}\" cannot be loaded: {fault}. Use a file that save_world() or \
             `synced rooms backup --room` has written"
        )
    };
    let (file, parts) =
        BackupFile::parse(FileAccess::get_file_as_bytes(path).as_slice()).map_err(damaged)?;
    if file.game != game {
        return Err(format!(
            "world_file \"{path}\" is a world of the game {:?}, not {game:?}. Check game_name",
            file.game
        ));
    }
    without_players(&parts).map_err(|fault| damaged(fault.to_string()))
}

/// Starts a thread that saves the world with all changes that this player has made so far.
pub(crate) fn save(session: &SessionHandle, path: &str) -> Result<(), (Error, String)> {
    let hosted = session.with(|state| {
        let world = state.connection.hosted_world()?;
        state.connection.is_joined_explicitly().then(|| {
            (
                world.game.clone(),
                world.bans.clone(),
                Arc::clone(&world.supplement),
            )
        })
    });
    let (game, bans, supplement) = hosted.ok_or_else(|| {
        let message = "this game does not host a session. Call host(), and \
            wait for session_joined. A dedicated server saves its world by itself";
        (Error::ERR_UNAVAILABLE, message.to_owned())
    })?;
    written::flush(session);
    let live_values = live_values(session);
    if session.with(|state| state.world_save.is_running()) {
        let message = "the previous save is still running. Wait for world_saved";
        return Err((Error::ERR_BUSY, message.to_owned()));
    }
    let file = PathBuf::from(
        ProjectSettings::singleton()
            .globalize_path(path)
            .to_string(),
    );
    let (sender, receiver) = mpsc::channel();
    let thread = Worker::spawn("synced-save", move || {
        let mut world: World = worker::receive(&receiver, std::time::Duration::MAX)
            .map_err(|_| "the session has ended".to_owned())?;
        let mut supplement = supplement.lock().unwrap_or_else(PoisonError::into_inner);
        supplement
            .complete(&mut world)
            .map_err(|fault| fault.to_string())?;
        for step in live_values {
            apply_if_valid(&mut world, step);
        }
        for ban in bans {
            world.add_ban(clock::unix_now(), ban);
        }
        // A dedicated server that restores the file must not wait for this host to return.
        let saved = write_snapshot(world).and_then(|parts| without_players(&parts));
        let saved = saved.and_then(|world| BackupFile::of(game, world));
        let text = saved.map_err(|fault| fault.to_string())?.to_json();
        file::replace(&file, &text).map_err(|fault| fault.to_string())
    });
    let thread = thread.map_err(|fault| {
        (
            Error::ERR_CANT_CREATE,
            format!("cannot start a thread: {fault}"),
        )
    })?;
    session.with(|state| {
        state.levels.mark_world_saved();
        state.world_save.begin(path.to_owned(), thread);
        if let Some(channel) = state.connection.channel() {
            channel.copy_world(sender);
            channel.flush();
        }
    });
    Ok(())
}

/// Emits `world_saved` if a save has finished.
pub(super) fn report_finished(session: &SessionHandle) {
    let Some((path, result)) = session.with(|state| state.world_save.take_finished()) else {
        return;
    };
    let error = result.map_or_else(
        |fault| {
            error_log::error(
                "SyncedSession.save_world",
                &format!("cannot write \"{path}\": {fault}"),
            );
            Error::ERR_FILE_CANT_WRITE
        },
        |()| Error::OK,
    );
    session.emit("world_saved", &[i64::from(error.ord()).to_variant()]);
}

/// Returns writes of the live values that this game shows. The world has only the values at which
/// they last came to rest.
fn live_values(session: &SessionHandle) -> Vec<Mutation> {
    let nodes: Vec<_> = session.with(|state| {
        let nodes = state.scene.iter().filter(|(_, node)| node.receives_live());
        nodes
            .map(|(id, node)| (id, node.targets_where(SyncedProperty::is_live)))
            .collect()
    });
    let writes = nodes.into_iter().filter_map(|(node, targets)| {
        let values = targets.into_iter().filter_map(|(property, target)| {
            let value = target.read()?;
            let value = session.with(|state| variant::to_value(&value, &state.directory));
            Some((property, value.ok()?))
        });
        let properties: Vec<_> = values.collect();
        (!properties.is_empty()).then_some(Mutation::SetProperties { node, properties })
    });
    writes.collect()
}

/// A step fails if its node was despawned meanwhile, or a value exceeds a limit.
fn apply_if_valid(world: &mut World, step: Mutation) {
    let change = Change::Transaction {
        player: PlayerId::SERVER,
        seq: ClientSeq::default(),
        transaction: step.into(),
    };
    let entry = LogEntry::new(HlcTimestamp::default(), change);
    let _ = world.apply(world.log_index().next(), &entry, &mut Vec::new());
}
