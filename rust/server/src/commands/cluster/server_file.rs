//! Generates the configuration file of a server.

use std::{fs::OpenOptions, io, io::Write as _, path::Path};

use synced_protocol::store::MemberAddress;

use super::{
    addresses::listen_for,
    folder::{ClusterFile, DATA_DIR, STATS_FILE, quoted},
};

pub(crate) struct ServerConfigFile<'a> {
    pub(crate) file: &'a ClusterFile,
    pub(crate) member: &'a MemberAddress,
    /// Whether the cluster was created with it.
    pub(crate) is_original: bool,
}

impl ServerConfigFile<'_> {
    pub(crate) fn to_toml(&self) -> String {
        let Self {
            file,
            member,
            is_original,
        } = self;
        let own = if *is_original {
            String::new()
        } else {
            own_addresses(member)
        };
        format!(
            "# One server of a cluster; `synced serve --print-default` tells of every key that can stand here. Paths lead from this folder.\n\
             game = {}\ngame_version = {}\nlisten = \"{}\"\ndata_dir = \"{DATA_DIR}\"\nstats_file = \"{STATS_FILE}\"\n\n\
             [cluster]\nid = \"{}\"\nserver = {}\nservers = {}\n{own}peer_listen = \"{}\"\nidentity_dir = \".\"\ndurability = \"{}\"\n",
            quoted(&file.game),
            quoted(&file.game_version),
            listen_for(&member.players),
            file.id.0,
            member.peer.server.0,
            file.servers.to_toml(),
            listen_for(&member.peer.address),
            file.durability,
        )
    }
}

fn own_addresses(member: &MemberAddress) -> String {
    format!(
        "peer_address = \"{}\"\nplayers_address = \"{}\"\n",
        member.peer.address, member.players
    )
}

/// Writes a new file that only its owner can read.
///
/// # Errors
/// What the system says; also when the file exists.
pub(crate) fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}
