//! Creates the folders of a cluster or of a standalone server from a backup.

use std::path::Path;

use synced_protocol::id::ServerId;
use synced_server_core::{
    game_versions,
    recovery::{NewReplicas, Recovery},
};

use super::saved::Saved;
use crate::{
    cli::{AuthorityFlags, Init, NewCluster, RestoreRoom},
    commands::{
        authority::Authority,
        cluster::{folder::ClusterFolder, init},
    },
    config::{cluster::initial_members, data_dir::DATA_DIR, values::Text, world},
    exit::Failure,
    new_folder, output,
    runtime::{cluster_store::new_incarnation, world_dir, world_keys},
};

const CONFIGURATION: &str = "A backup holds no configuration: set your mods, scene rules, token \
    keys and further games again before you start.";

/// Creates a standalone server's folders, and prints the command that starts it.
///
/// # Errors
/// Fails before anything is written if the backup or its authority is unusable, or if the folder is
/// not empty. An interrupted restore can be run again.
pub(crate) fn restore_standalone(options: &RestoreRoom) -> Result<(), Failure> {
    let saved = Saved::read(&options.file)?;
    let authority = authority(&saved, &options.file, &options.keys)?;
    let start = standalone(&saved, &authority, options)?;
    output::print(&format!("restored. {CONFIGURATION}\n{start}"))
}

/// Creates a cluster's folder.
///
/// # Errors
/// See [`restore_standalone`].
pub(crate) fn restore_cluster(file: &Path, options: &Init) -> Result<ClusterFolder, Failure> {
    let saved = Saved::read(file)?;
    let authority = authority(&saved, file, &options.keys)?;
    let path = &options.directory.directory;
    let folder = cluster(&saved, &authority, path, options.new_cluster.clone())?;
    output::print(&format!("restored. {CONFIGURATION}\n"))?;
    Ok(folder)
}

/// Returns the keys of the restored service, and warns of what they do not preserve.
fn authority(saved: &Saved<'_>, file: &Path, keys: &AuthorityFlags) -> Result<Authority, Failure> {
    let Some(service) = saved.service() else {
        return Authority::random();
    };
    if keys.without_authority {
        eprintln!(
            "warning: without the authority, the listed bans match nobody, and rooms with a \
             password admit nobody; ban again, and recreate those rooms with `synced rooms close` \
             and `synced rooms restore --password`"
        );
        return Authority::random();
    }
    let path = Authority::path(keys.authority.as_deref(), file, service);
    Authority::read(&path, service)
}

/// Returns the command that starts the server.
fn standalone(
    saved: &Saved<'_>,
    authority: &Authority,
    options: &RestoreRoom,
) -> Result<String, Failure> {
    let (game, restored) = (saved.game(), saved.restore(&NewReplicas::standalone())?);
    warn_of_other_versions(&restored, &game.name, &game.version);
    let groups = restored.held_by(ServerId(1));
    let data_dir = options.data_dir.as_deref().unwrap_or(Path::new(DATA_DIR));
    let default = world::default_folder(data_dir, &game.name);
    let folder = options.world_dir.as_deref().unwrap_or(&default);
    if new_folder::is_taken(folder)? {
        return Err(Failure::storage(format_args!(
            "{} is not empty; move it away, or choose another folder with --world-dir",
            folder.display()
        )));
    }
    authority.install(data_dir)?;
    new_folder::create(folder, |draft| {
        authority.install_secret(draft)?;
        if authority.has_certificate() {
            world_keys::record(draft, data_dir)?;
        }
        world_dir::create(draft, &game.name, restored.format(), &groups).map_err(Failure::storage)
    })?;
    let world_flag = (options.world_dir.as_ref()).map_or_else(String::new, |folder| {
        format!(" --world-dir {}", folder.display())
    });
    Ok(format!(
        "synced serve --game {:?} --game-version {:?}{world_flag} --data-dir {}\n",
        game.name,
        game.version,
        data_dir.display()
    ))
}

fn cluster(
    saved: &Saved<'_>,
    authority: &Authority,
    path: &Path,
    mut new: NewCluster,
) -> Result<ClusterFolder, Failure> {
    let game = saved.game();
    if new.game.get_or_insert_with(|| Text(game.name.clone())).0 != game.name {
        return Err(Failure::configuration(format_args!(
            "--game: the backup is of the game {:?}; omit the flag",
            game.name
        )));
    }
    if new.id.is_some() && authority.has_certificate() {
        return Err(Failure::configuration(
            "--id: the authority has the cluster's id; omit the flag",
        ));
    }
    let version = new.game_version.get_or_insert(Text(game.version)).0.clone();
    let file = init::cluster_file(&new)?;
    // Old servers that still run have the same authority, and must count as other replicas.
    let incarnation = new_incarnation()?;
    let restored = saved.restore(&NewReplicas::all(initial_members(
        &file.servers.0,
        incarnation,
    )))?;
    warn_of_other_versions(&restored, &game.name, &version);
    init::create(
        path,
        file,
        authority,
        incarnation,
        restored.format(),
        |server| restored.held_by(server),
    )
}

fn warn_of_other_versions(restored: &Recovery, game: &str, served: &str) {
    for (name, version) in game_versions(restored) {
        if name == game && version != served {
            eprintln!(
                "warning: some rooms have version {version:?}; configure it before you start, or \
                 players take them to {served:?}"
            );
        }
    }
}
