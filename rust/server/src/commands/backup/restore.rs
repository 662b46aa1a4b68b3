//! `synced restore`: creates the folders of a cluster or of a standalone server from a backup.

use std::path::Path;

use synced_protocol::id::ServerId;
use synced_server_core::{
    game_versions,
    recovery::{NewReplicas, Recovery},
};
use synced_transport::clock;

use super::saved::Saved;
use crate::{
    cli::{NewCluster, Restore},
    commands::{
        authority::{Authority, STANDALONE_KEYS},
        cluster::init,
    },
    config::{cluster::initial_members, values::Text},
    exit::Failure,
    files::{create_folder, has_entries},
    output,
    runtime::world_dir,
};

const CONFIGURATION: &str = "A backup holds no configuration: set your mods, scene rules, token \
    keys and further games again before you start.";

/// # Errors
/// Fails before anything is written if the backup or its authority is unusable, or if the folder is
/// not empty. An interrupted restore leaves no folder under that name.
pub(crate) fn restore(options: Restore) -> Result<(), Failure> {
    let saved = Saved::read(&options.file)?;
    let authority = match saved.service().filter(|_| !options.without_authority) {
        None => {
            if saved.service().is_some() {
                eprintln!(
                    "warning: without the authority, the listed bans match nobody, and rooms with \
                     a password admit nobody; ban again, and recreate those rooms with `synced \
                     rooms close` and `synced rooms restore --password`"
                );
            }
            Authority::random()?
        }
        Some(service) => {
            let path = Authority::path(options.authority.as_deref(), &options.file, service);
            let authority = Authority::read(&path, service)?;
            if authority.is_of_cluster() != options.directory.is_some() {
                eprintln!(
                    "warning: a cluster and a standalone server have different certificates, so \
                     the invite URL and the identities of players without tokens change"
                );
            }
            authority
        }
    };
    let start = match &options.world_dir {
        Some(folder) => standalone(&saved, &authority, folder, &options.data_dir)?,
        None => cluster(
            &saved,
            &authority,
            &options.directory.unwrap_or_default(),
            options.new_cluster,
        )?,
    };
    output::print(&format!("restored. {CONFIGURATION}\n{start}"))
}

/// Returns the command that starts the server.
fn standalone(
    saved: &Saved<'_>,
    authority: &Authority,
    folder: &Path,
    data_dir: &Path,
) -> Result<String, Failure> {
    let (game, restored) = (saved.game(), saved.restore(&NewReplicas::standalone())?);
    warn_of_other_versions(&restored, &game.name, &game.version);
    let groups = restored.held_by(ServerId(1));
    if has_entries(folder) {
        return Err(Failure::storage(format_args!(
            "{} is not empty; choose another folder with --world-dir",
            folder.display()
        )));
    }
    authority.install(data_dir, STANDALONE_KEYS)?;
    create_folder(folder, |draft| {
        authority.install_secret(draft)?;
        world_dir::create(draft, &game.name, &groups).map_err(Failure::storage)
    })?;
    Ok(format!(
        "synced serve --game {:?} --game-version {:?} --world-dir {} --data-dir {}\n",
        game.name,
        game.version,
        folder.display(),
        data_dir.display()
    ))
}

/// Returns the commands that start the servers.
fn cluster(
    saved: &Saved<'_>,
    authority: &Authority,
    path: &Path,
    mut new: NewCluster,
) -> Result<String, Failure> {
    let game = saved.game();
    if new.game.get_or_insert_with(|| Text(game.name.clone())).0 != game.name {
        return Err(Failure::configuration(format_args!(
            "--game: the backup is of the game {:?}; omit the flag",
            game.name
        )));
    }
    if new.id.is_some() && authority.is_of_cluster() {
        return Err(Failure::configuration(
            "--id: the authority has the cluster's id; omit the flag",
        ));
    }
    let version = new.game_version.get_or_insert(Text(game.version)).0.clone();
    let file = init::cluster_file(&new)?;
    // Old servers that still run have the same authority, and must count as earlier replicas. A
    // server that loses its disk takes the present second.
    let incarnation = (clock::unix_now().0 / 1_000_000).saturating_sub(1) as u32;
    let restored = saved.restore(&NewReplicas::all(initial_members(
        &file.servers.0,
        incarnation,
    )))?;
    warn_of_other_versions(&restored, &game.name, &version);
    let folder = init::create(path, file, authority, incarnation, |server| {
        restored.held_by(server)
    })?;
    init::instructions(&folder)
}

fn warn_of_other_versions(restored: &Recovery, game: &str, served: &str) {
    for (name, version) in game_versions(restored) {
        if name == game && version != served {
            eprintln!(
                "warning: some rooms have version {version:?}; configure it before you start, or \
                 players take them to {served:?}, which drops the properties that it lacks"
            );
        }
    }
}
