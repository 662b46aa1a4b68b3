//! Saves a service or one of its rooms to a file, and creates a service from that file.

mod restore;
mod saved;
mod stopped;

use std::{fs, path::Path};

use bytes::Bytes;
use synced_api::BackUp;
use synced_events::RoomName;
use synced_server_core::{
    backup::{InvalidBackup, ServiceBackup},
    recovery::NewReplicas,
    requests::{GetSecret, Room, Service},
};

pub(crate) use self::{
    restore::{restore_cluster, restore_standalone},
    saved::Saved,
};
use super::{
    authority::Authority,
    recovery_report::{names, time},
    service::ServiceClient,
    stopped_world,
    target::Target,
};
use crate::{
    cli::{Backup, TargetDirectory},
    config::world::KEYS_FILE,
    exit::{Exit, Failure},
    files::replace_private,
    output,
    runtime::world_keys,
};

/// Writes all confirmed state to a file, or verifies a file.
///
/// # Errors
/// Fails if a room has no majority, or if a file cannot be used. An existing backup then stays.
pub(crate) fn back_up(options: &Backup, target_dir: &TargetDirectory) -> Result<(), Failure> {
    if options.verify {
        return verify(options);
    }
    check_replaceable(options)?;
    if options.game_version.is_some() {
        return back_up_stopped(options, target_dir);
    }
    let target = Target::find(target_dir).map_err(|failure| match failure.exit() {
        Exit::Unanswered => Failure::new(
            Exit::Unanswered,
            format_args!("{failure}; start it, or pass --game-version to save its stopped world"),
        ),
        _ => failure,
    })?;
    let path = &options.file;
    if let Some(room) = options.room {
        return back_up_room(&target, room, path);
    }
    let mut servers = ServiceClient::connect(target.client())?;
    let collected = servers.collect()?;
    let dead = names(collected.dead.iter().map(|room| room.name));
    if !dead.is_empty() && options.accept_loss {
        eprintln!("warning: these rooms lack a majority, so their copies may be outdated: {dead}");
    } else if !dead.is_empty() {
        return Err(Failure::new(
            Exit::Unanswered,
            format_args!(
                "no backup was written, because these rooms lack a majority: {dead}; restart their \
                 servers, run `synced rooms recover`, or pass --accept-loss"
            ),
        ));
    }
    let secret = || servers.ask_any(&GetSecret {});
    save(&collected.backup, secret, target.folder(), options)
}

fn back_up_stopped(options: &Backup, target_dir: &TargetDirectory) -> Result<(), Failure> {
    let folder = stopped_world::find(options.world_dir.as_deref(), target_dir)?;
    let data_dir = stopped_world::data_dir(target_dir);
    // Without the world's record, a default could save another server's keys.
    if target_dir.directory.is_none()
        && options.world_dir.is_some()
        && !folder.join(KEYS_FILE).exists()
    {
        return Err(Failure::configuration(
            "--world-dir needs --directory with that server's data_dir",
        ));
    }
    if !options.without_authority {
        world_keys::check(&folder, data_dir)?;
    }
    let (backup, secret) = stopped::collect(&folder, options)?;
    save(&backup, || Ok(secret), data_dir, options)
}

/// Writes the backup, and its authority file with the keys in `folder`.
fn save(
    backup: &ServiceBackup,
    secret: impl FnOnce() -> Result<[u8; 32], Failure>,
    folder: &Path,
    options: &Backup,
) -> Result<(), Failure> {
    let (path, bytes) = (&options.file, Bytes::from(backup.encode()));
    let summary = summarize(&Saved::parse(path, &bytes)?)?;
    replace_private(path, &bytes)?;
    output::print(&format!("wrote {} with {summary}\n", path.display()))?;
    if options.without_authority {
        return Ok(());
    }
    save_authority(secret()?, folder, &backup.service, options)
}

/// A mistyped name must not cost the keys, or the backup of all rooms.
fn check_replaceable(options: &Backup) -> Result<(), Failure> {
    let path = &options.file;
    let is_whole = || {
        fs::read(path)
            .is_ok_and(|file| ServiceBackup::decode(file.into()) != Err(InvalidBackup::OtherFormat))
    };
    let content = if Authority::is_at(path) {
        "the keys of a service"
    } else if options.room.is_some() && is_whole() {
        "the backup of a whole service"
    } else {
        return Ok(());
    };
    Err(Failure::storage(format_args!(
        "{} holds {content}; choose another name",
        path.display()
    )))
}

fn save_authority(
    secret: [u8; 32],
    folder: &Path,
    service: &Service,
    options: &Backup,
) -> Result<(), Failure> {
    let authority = Authority::gather(secret, folder)?;
    if !authority.has_certificate() {
        return Err(Failure::storage(format_args!(
            "no authority file was written, because {} lacks ca.pem or ca-key.pem; use the \
             server's data_dir or the folder that `synced cluster init` created, or pass \
             --without-authority",
            folder.display()
        )));
    }
    let path = Authority::path(options.authority.as_deref(), &options.file, service);
    if authority.save(&path, service)? {
        output::print(&format!(
            "wrote {} with the secret keys that a restore needs; keep it in a safe place\n",
            path.display()
        ))?;
    }
    Ok(())
}

fn back_up_room(target: &Target, RoomName(code): RoomName, path: &Path) -> Result<(), Failure> {
    let mut backup = target.client().ask(&BackUp { room: code.into() })?;
    backup.room = backup.room.map(Room::without_activity);
    let bytes = Bytes::from(serde_json::to_vec(&backup).map_err(Failure::internal)?);
    let saved = Saved::parse(path, &bytes)?;
    // The server keeps one such backup at a time, so a concurrent one can mix its parts into this
    // one. Such a result must not replace a good file.
    if summarize(&saved).is_err() {
        return Err(Failure::new(
            Exit::Declined,
            "another backup was started meanwhile: start the backup again",
        ));
    }
    replace_private(path, &bytes)?;
    output::print(&format!(
        "wrote {} with the world at log index {}\n",
        path.display(),
        backup.log_index
    ))
}

fn verify(options: &Backup) -> Result<(), Failure> {
    let saved = Saved::read(&options.file)?;
    output::print(&format!(
        "{} is intact, with {}\n{}",
        options.file.display(),
        summarize(&saved)?,
        saved.releases()
    ))?;
    let Some(service) = saved.service().filter(|_| !options.without_authority) else {
        return Ok(());
    };
    let path = Authority::path(options.authority.as_deref(), &options.file, service);
    Authority::read(&path, service)?;
    output::print(&format!("{} is its authority\n", path.display()))
}

/// Restores a backup in memory, and describes its content.
fn summarize(saved: &Saved<'_>) -> Result<String, Failure> {
    let restored = saved.restore(&NewReplicas::standalone())?;
    let nodes: usize = restored.rooms().iter().map(|room| room.nodes).sum();
    let others = restored.rooms().len() - 1;
    Ok(saved.service().map_or_else(
        || format!("one room of {nodes} nodes"),
        |service| {
            format!(
                "the default room and {others} other rooms ({nodes} nodes) as of {}",
                time(service.time)
            )
        },
    ))
}
