//! Generates the configuration file of a server.

use synced_protocol::store::MemberAddress;

use super::{
    addresses::listen_for,
    folder::{ClusterFile, DATA_DIR, STATS_FILE, quoted},
};

/// Returns the text of `server.toml`. `is_original` is true for the cluster's initial servers.
pub(crate) fn server_toml(file: &ClusterFile, member: &MemberAddress, is_original: bool) -> String {
    let own = if is_original {
        String::new()
    } else {
        own_addresses(member)
    };
    let rooms = file.replicas.map_or_else(String::new, |replicas| {
        format!("\n[rooms]\nreplicas = {}\n", replicas.0)
    });
    format!(
        "# One server of a cluster. Paths are relative to this folder.\n# `synced serve \
         --print-default` documents all keys.\ngame = {}\ngame_version = {}\nlisten = \"{}\"\n\
         data_dir = \"{DATA_DIR}\"\nstats_file = \"{STATS_FILE}\"\n\n[cluster]\nid = \"{}\"\n\
         server = {}\nservers = {}\n{own}peer_listen = \"{}\"\nidentity_dir = \".\"\ndurability \
         = \"{}\"\n{rooms}",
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

fn own_addresses(member: &MemberAddress) -> String {
    format!(
        "peer_address = \"{}\"\nplayers_address = \"{}\"\n",
        member.peer.address, member.players
    )
}
