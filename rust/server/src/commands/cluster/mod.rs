//! `synced cluster`: creates a cluster, runs it on one machine, changes its members, and recovers
//! it.

mod addresses;
mod change;
mod child;
mod dashboard_link;
pub(crate) mod folder;
pub(super) mod init;
mod moving;
mod new_servers;
pub(super) mod recover;

mod renew;
mod server_file;
mod up;

use super::backup;
use crate::{cli::ClusterCommand, exit::Failure, output, runtime::name_lookup};

/// `synced cluster`.
pub(crate) fn run(command: ClusterCommand) -> Result<(), Failure> {
    match command {
        ClusterCommand::Init(options) => {
            let folder = match &options.from {
                Some(file) => backup::restore_cluster(file, &options)?,
                None => init::init(&options.directory.directory, &options.new_cluster)?,
            };
            // Peer hosts are names in the servers' own network.
            let is_visible = options.new_cluster.peer_hosts.is_empty();
            for message in name_lookup::unresolved(folder.servers().iter().filter(|_| is_visible)) {
                eprintln!("warning: {message}");
            }
            output::print(&init::instructions(&folder)?)
        }
        ClusterCommand::Renew(options) => renew::renew(&options.directory),
        ClusterCommand::Up(options) => up::up(&options),
        ClusterCommand::Add(options) => change::add(&options),
        ClusterCommand::Move(options) => moving::move_server(&options),
        ClusterCommand::Remove(options) => change::remove(&options),
        ClusterCommand::Transfer(options) => change::transfer(&options),
        ClusterCommand::Drain(options) => change::drain(&options),
        ClusterCommand::Recover(options) => recover::recover(&options),
    }
}
