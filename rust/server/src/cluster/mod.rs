//! The operator's commands: creates a cluster, runs it on one machine, changes and inspects it.

mod addresses;
mod change;
mod child;
mod folder;
pub(crate) mod hint;
mod init;
mod invite;
mod local;
mod new_servers;
mod operated;
mod operator;
mod players;
pub(crate) mod recover;
mod repair;
mod restore;
mod server_file;
mod server_status;
mod status;
mod status_line;
mod up;

pub(crate) use folder::write as replace_file;
pub(crate) use invite::url as invite_url;
pub(crate) use operated::Operated;
pub(crate) use players::{kick, pardon};
pub(crate) use repair::{despawn, respawn};
pub(crate) use restore::restore_cluster;
pub(crate) use server_file::write_private;

use crate::{
    cli::{ClusterCommand, Status},
    exit::Failure,
    name_lookup, output,
};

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

/// `synced status`.
pub(crate) fn status(options: &Status) -> Result<(), Failure> {
    status::show(options)
}
