//! The flags of `synced cluster`.

use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand};
use synced_events::RoomName;
use synced_protocol::limits::MAX_GAME_BYTES;

use super::backup::AuthorityFlags;
use crate::{
    config::{
        cluster::DEFAULT_DURABILITY,
        server_list::{ClusterName, HostPort},
        values::{BoundedInt, DurabilitySetting, Text},
    },
    exit,
};

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Create a cluster's folder: a certificate authority, and a certificate, configuration and
    /// log for each server. The cluster is empty, unless it is created from a backup.
    ///
    /// Run each server on its host with `synced serve --config FOLDER/server-N/server.toml`. A host
    /// needs only that server's folder; the other files are for the operator.
    #[command(after_help = exit::HELP)]
    Init(Init),
    /// Run all servers of a cluster on this machine until SIGTERM or SIGINT. Creates the cluster if
    /// it does not exist.
    ///
    /// Prints "invite URL" once a leader is elected. Players connect to that URL. Each server logs
    /// to FOLDER/server-N/log.
    #[command(after_help = exit::HELP)]
    Up(Up),
    /// Issue new certificates for the servers and the operator, also after they have expired.
    ///
    /// They last ten years. Copy certificate.pem and key.pem of each server to its host, where a
    /// running server loads them. The invite URL and the identities of players stay the same.
    #[command(after_help = exit::HELP)]
    Renew(Directory),
    /// Add servers to the cluster.
    ///
    /// Creates their folders if needed. A server must be running before it can be added, and the
    /// command prints how to start it.
    #[command(after_help = exit::HELP)]
    Add(Add),
    /// Remove servers from the cluster. They can be stopped afterwards.
    #[command(after_help = exit::HELP)]
    Remove(Remove),
    /// Give a stopped server other addresses, while the other servers keep running.
    ///
    /// Updates the files in the cluster's folder, and prints how to start the server. Repeat the
    /// command once the server runs, to tell the cluster.
    #[command(after_help = exit::HELP)]
    Move(MoveServer),
    /// Transfer the leadership of a room to another server.
    #[command(after_help = exit::HELP)]
    Transfer(Transfer),
    /// Move a server's players and rooms to the other servers before stopping it. The server
    /// accepts no new players or rooms until it restarts.
    #[command(after_help = exit::HELP)]
    Drain(Drain),
    /// Rebuild the cluster from the data on disk after a majority of the servers lost their state
    /// at the same time.
    ///
    /// With quorum-memory, a server whose machine crashed cannot rejoin with its old state. If a
    /// majority crashed together, no leader can be elected. Stop all servers, then run this command
    /// on a machine that has their folders. It recreates every room from its most up-to-date
    /// remaining log. It prints what each room keeps and loses. The old data is kept.
    #[command(after_help = exit::HELP)]
    Recover(Recover),
}

#[derive(Debug, Args)]
pub(crate) struct Directory {
    /// The cluster's folder
    #[arg(
        long,
        value_name = "FOLDER",
        default_value = "synced-cluster",
        global = true
    )]
    pub(crate) directory: PathBuf,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("restored_keys")
    .args(["authority", "without_authority"])
    .requires("from"))]
pub(crate) struct Init {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
    /// Restore the rooms, bans and keys from this file of `synced rooms backup`, at any addresses.
    /// The backup of a single room becomes the default room
    #[arg(long, value_name = "BACKUP")]
    pub(crate) from: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) keys: AuthorityFlags,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct NewCluster {
    /// The number of servers: 1, 3, or 5 to 64; defaults to 5
    #[arg(long, value_name = "NUMBER")]
    pub(crate) servers: Option<u16>,
    /// Use one server per CPU core of this machine, each with its own rooms. Selects one replica
    /// per room, and restarts servers that exit unexpectedly
    #[arg(long, conflicts_with_all = ["servers", "durability"])]
    pub(crate) all_cores: bool,
    /// The game name that clients must send
    #[arg(long, value_name = "NAME")]
    pub(crate) game: Option<Text<MAX_GAME_BYTES>>,
    /// The game version that clients must send
    #[arg(long, value_name = "VERSION")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The servers' hosts. Servers are assigned to them round-robin
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        default_value = "127.0.0.1"
    )]
    pub(crate) hosts: Vec<String>,
    /// The hosts at which the servers reach each other, one per server, if they differ from --hosts
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        conflicts_with = "all_cores"
    )]
    pub(crate) peer_hosts: Vec<String>,
    /// The UDP port for players of each host's first server. Further servers use the following
    /// ports, and peer ports are 100 higher. 0 picks free ports on this machine
    #[arg(long, value_name = "PORT", default_value_t = synced_transport::DEFAULT_PORT)]
    pub(crate) base_port: u16,
    /// The cluster id in the certificates; random by default
    #[arg(long, value_name = "NAME")]
    pub(crate) id: Option<ClusterName>,
    /// When a commit counts as durable: quorum-disk or quorum-memory
    #[arg(long, value_name = "WHEN", default_value_t = DurabilitySetting(DEFAULT_DURABILITY))]
    pub(crate) durability: DurabilitySetting,
}

#[derive(Debug, Args)]
pub(crate) struct Up {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
    /// Restart servers that exit unexpectedly
    #[arg(long)]
    pub(crate) restart: bool,
    /// Serve the dashboard and the HTTP API on a free local port of each server, and print the
    /// dashboard's URL
    #[arg(long)]
    pub(crate) dashboard: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Add {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// The ids of the new servers; defaults to the next id, or the next two in a cluster of one or
    /// three servers
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
    /// The peer address of each new server; defaults to the next ports on the host of server 1
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "players_address"
    )]
    pub(crate) peer_address: Vec<HostPort>,
    /// The address for players of each new server
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "peer_address"
    )]
    pub(crate) players_address: Vec<HostPort>,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// The ids of the servers to remove
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', required = true)]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct MoveServer {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// The id of the server
    #[arg(long, value_name = "NUMBER")]
    pub(crate) server: BoundedInt<1, 65_535>,
    /// Its new address for the other servers
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) peer_address: HostPort,
    /// Its new address for players
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) players_address: HostPort,
}

#[derive(Debug, Args)]
pub(crate) struct Transfer {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// The id of the new leader; defaults to the server with the most up-to-date log
    #[arg(long, value_name = "NUMBER")]
    pub(crate) to: Option<BoundedInt<1, 65_535>>,
    /// The code of the room, or `default`; defaults to the default room
    #[arg(long, value_name = "CODE")]
    pub(crate) room: Option<RoomName>,
}

#[derive(Debug, Args)]
pub(crate) struct Drain {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// The id of the server to drain
    #[arg(long, value_name = "NUMBER", required = true)]
    pub(crate) server: BoundedInt<1, 65_535>,
}

#[derive(Debug, Args)]
pub(crate) struct Recover {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Recover even if a quorum may be intact. The servers must never run with their old data again
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) flags: RecoveryFlags,
}

#[derive(Debug, Args)]
pub(crate) struct RecoveryFlags {
    /// Print what would be kept and lost, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Go on even if a transaction between rooms stays partial, or if a whole room is lost
    #[arg(long)]
    pub(crate) accept_loss: bool,
}
