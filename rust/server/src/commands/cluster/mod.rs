//! The operator's commands: creates a cluster, runs it on one machine, changes and inspects it.

mod addresses;
mod change;
mod child;
pub(crate) mod folder;
pub(crate) mod hint;
mod init;
pub(crate) mod invite;
mod local;
mod new_servers;
pub(crate) mod recover;
pub(crate) mod restore;
pub(crate) mod server_file;
mod up;

use crate::{cli::ClusterCommand, exit::Failure, output, runtime::name_lookup};

/// `synced cluster`.
pub(crate) fn run(command: ClusterCommand) -> Result<(), Failure> {
    match command {
        ClusterCommand::Init(options) => {
            let folder = init::init(&options.directory.directory, &options.new_cluster)?;
            for complaint in name_lookup::unresolved(folder.file.servers.0.iter()) {
                eprintln!("warning: {complaint}");
            }
            output::print(&init::instructions(&folder)?)
        }
        ClusterCommand::Up(options) => up::up(&options),
        ClusterCommand::Add(options) => change::add(&options),
        ClusterCommand::Remove(options) => change::remove(&options),
        ClusterCommand::Transfer(options) => change::transfer(&options),
        ClusterCommand::Drain(options) => change::drain(&options),
        ClusterCommand::Recover(options) => recover::recover(&options),
    }
}
