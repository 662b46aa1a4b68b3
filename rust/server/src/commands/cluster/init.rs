//! Creates a cluster.

use std::{path::Path, thread};

use synced_protocol::{
    id::{GroupId, ServerId},
    limits::MAX_SERVERS,
    store::{Durability, MemberAddress, StoredGroup},
    versions::Format,
};
use synced_storage::{Store, StoreIdentity};
use synced_transport::cluster::{CertificateAuthority, ClusterId, OPERATOR_FILES, SERVER_FILES};

use super::{
    addresses,
    folder::{ClusterFile, ClusterFolder, DATA_DIR},
    server_file::server_toml,
};
use crate::{
    auth::resume_key,
    cli::NewCluster,
    commands::authority::Authority,
    config::{
        checks,
        cluster::{RESUME_KEY_FILE, initial_members},
        layers::variable_of,
        server_list::ClusterName,
        values::{DurabilitySetting, Replicas},
    },
    exit::Failure,
    files::{cannot_write, replace_file, write_private},
    new_folder,
};

/// The default number of servers.
const SERVERS: u16 = 5;

/// Creates a cluster in a new or empty folder. Leaves nothing behind on failure.
///
/// # Errors
/// Fails if the options are invalid, or if the folder cannot be created.
pub(crate) fn init(path: &Path, new_cluster: &NewCluster) -> Result<ClusterFolder, Failure> {
    let file = cluster_file(new_cluster)?;
    let group = StoredGroup::new(GroupId(0), initial_members(&file.servers.0, 0));
    create(path, file, &Authority::random()?, 0, Format::NEWEST, |_| {
        vec![group.clone()]
    })
}

/// Like [`init`], but with these keys, and with the groups that `held_by` gives each server.
pub(crate) fn create(
    path: &Path,
    mut file: ClusterFile,
    keys: &Authority,
    incarnation: u32,
    format: Format,
    held_by: impl Fn(ServerId) -> Vec<StoredGroup>,
) -> Result<ClusterFolder, Failure> {
    refuse_taken(path)?;
    new_folder::create(path, |draft| {
        keys.install_secret(draft)?;
        let authority = if keys.has_certificate() {
            keys.install(draft)?;
            CertificateAuthority::load(draft)?
        } else {
            CertificateAuthority::create(draft, &file.id.0)?
        };
        file.id.0 = authority.cluster().clone();
        authority.operator()?.write(draft, OPERATOR_FILES)?;
        let folder = ClusterFolder::new(draft.to_owned(), file.clone());
        for member in folder.servers() {
            let server = member.peer.server;
            create_server_folder(&folder, &authority, member, Membership::Original)?;
            let identity = StoreIdentity {
                cluster: file.id.0.to_string(),
                server,
                incarnation,
                durability: file.durability.0,
                format,
            };
            let data = folder.server(server).join(DATA_DIR);
            Store::create(&data, &identity, &held_by(server)).map_err(Failure::storage)?;
        }
        folder.write_file()
    })?;
    Ok(ClusterFolder::new(path.to_owned(), file))
}

/// Returns the commands that start the servers, followed by the invitation.
pub(crate) fn instructions(folder: &ClusterFolder) -> Result<String, Failure> {
    let servers = folder.servers().iter().map(|member| {
        let config = folder.server_config(member.peer.server);
        format!("synced serve --config {}\n", config.display())
    });
    let servers: String = servers.collect();
    Ok(format!("{servers}invite {}\n", folder.invitation()?))
}

pub(crate) fn cluster_file(new_cluster: &NewCluster) -> Result<ClusterFile, Failure> {
    let count = server_count(new_cluster)?;
    let game = new_cluster
        .game
        .clone()
        .filter(|game| !game.0.is_empty())
        .ok_or_else(no_game)?;
    let mut servers = addresses::assign(&new_cluster.hosts, count, new_cluster.base_port)?;
    if new_cluster.all_cores {
        addresses::keep_peers_local(&mut servers);
    }
    addresses::set_peer_hosts(&mut servers, &new_cluster.peer_hosts)?;
    checks::servers(&servers.0)
        .map_err(|what| Failure::configuration(format_args!("--hosts: {what}")))?;
    let id = match new_cluster.id.clone() {
        Some(id) => id,
        None => ClusterName(ClusterId::random()?),
    };
    Ok(ClusterFile {
        id,
        game: game.0,
        game_version: new_cluster
            .game_version
            .clone()
            .map_or_else(String::new, |version| version.0),
        // A room with one replica has no other copy to recover from after a power loss.
        durability: if new_cluster.all_cores {
            DurabilitySetting(Durability::Disk)
        } else {
            new_cluster.durability
        },
        replicas: new_cluster.all_cores.then_some(Replicas(1)),
        servers,
    })
}

fn server_count(new_cluster: &NewCluster) -> Result<u16, Failure> {
    if !new_cluster.all_cores {
        let count = new_cluster.servers.unwrap_or(SERVERS);
        checks::number(usize::from(count))
            .map_err(|what| Failure::configuration(format_args!("--servers {count}: {what}")))?;
        return Ok(count);
    }
    if new_cluster.hosts.len() > 1 {
        return Err(Failure::configuration(
            "--all-cores uses only this machine; pass one name in --hosts, or use --servers",
        ));
    }
    let cores = thread::available_parallelism().map_or(1, usize::from);
    u16::try_from(cores.min(MAX_SERVERS)).map_err(Failure::internal)
}

fn no_game() -> Failure {
    let variable = variable_of("game");
    Failure::configuration(format_args!(
        "--game is required, since servers reject clients of other games; for example, pass \
         --game \"My Game\" ({variable} applies only to `synced serve`)"
    ))
}

fn refuse_taken(path: &Path) -> Result<(), Failure> {
    if !new_folder::is_taken(path)? {
        return Ok(());
    }
    let what = if ClusterFolder::is_at(path) {
        "already contains a cluster, which you can run with `synced cluster up`"
    } else {
        "is not empty"
    };
    Err(Failure::storage(format_args!(
        "{} {what}; choose another folder with --directory",
        path.display()
    )))
}

/// How a server becomes a member of its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Membership {
    /// The cluster is created with it.
    Original,
    /// It joins a cluster that is already running.
    Added,
}

/// Creates a server's folder with its certificate and configuration, but without data.
///
/// # Errors
/// Fails if a file already exists or cannot be written.
pub(crate) fn create_server_folder(
    folder: &ClusterFolder,
    authority: &CertificateAuthority,
    member: &MemberAddress,
    membership: Membership,
) -> Result<(), Failure> {
    let server = member.peer.server;
    let server_dir = folder.server(server);
    let hosts = hosts_of(member);
    let certificate = authority.server(server, &hosts)?;
    certificate.write(&server_dir, SERVER_FILES)?;
    let key = resume_key::read(folder.path()).map_err(Failure::storage)?;
    write_resume_key(&server_dir, &key)?;
    let text = server_toml(folder.file(), member, membership == Membership::Original);
    replace_file(&folder.server_config(server), &text)
}

/// Returns the distinct hosts of a server's addresses.
pub(super) fn hosts_of(member: &MemberAddress) -> Vec<String> {
    let mut hosts: Vec<_> = [&member.peer.address, &member.players]
        .into_iter()
        .filter_map(|address| address.rsplit_once(':'))
        .map(|(host, _)| host.trim_matches(['[', ']']).to_owned())
        .collect();
    hosts.dedup();
    hosts
}

fn write_resume_key(folder: &Path, key: &[u8]) -> Result<(), Failure> {
    let path = folder.join(RESUME_KEY_FILE);
    write_private(&path, key).map_err(|error| cannot_write(&path, error))
}
