//! The flags of `synced cluster`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use synced_protocol::limits::MAX_GAME_BYTES;

use crate::{
    config::{
        server_list::{ClusterName, HostPort},
        values::{BoundedInt, DurabilitySetting, Text},
    },
    exit,
};

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Make the folder of a cluster: an authority, a certificate, a configuration and an empty log for each server.
    ///
    /// Run each server where it belongs with `synced serve --config FOLDER/server-N/server.toml`; only that server's own folder is
    /// needed there, and all of the rest is its operator's.
    #[command(after_help = exit::HELP)]
    Init(Init),
    /// Run all servers of a cluster on this machine until SIGTERM or SIGINT, and make the cluster first if there is none.
    ///
    /// Once one leads it prints one line, "invite URL"; players connect to the URL. Each server logs to FOLDER/server-N/log.
    #[command(after_help = exit::HELP)]
    Up(Up),
    /// Let more servers take part.
    ///
    /// Makes their folders if there are none. A server must run before it can take part: the command says how to start it.
    #[command(after_help = exit::HELP)]
    Add(Add),
    /// Let servers take part no more. They can be stopped then.
    #[command(after_help = exit::HELP)]
    Remove(Remove),
    /// Let another server lead.
    #[command(after_help = exit::HELP)]
    Transfer(Transfer),
    /// Send a server's players to the others, before it is stopped. It takes no new ones until it is started again.
    #[command(after_help = exit::HELP)]
    Drain(Drain),
    /// Begin anew with what the servers' folders still hold, after more than half of the servers have lost their memory at once.
    ///
    /// With quorum-memory a server whose machine went down without warning may not go on as if nothing had happened. If that befell
    /// more than half of them together, none can lead any more. Stop all servers, then run this where their folders are: it founds every
    /// server anew with the most advanced log that is left. What was confirmed in the last moments may be lost. The former data is kept.
    #[command(after_help = exit::HELP)]
    Recover(Recover),
}

#[derive(Debug, Args)]
pub(crate) struct Directory {
    /// The folder of the cluster
    #[arg(
        long,
        value_name = "FOLDER",
        default_value = "synced-cluster",
        global = true
    )]
    pub(crate) directory: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Init {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
}

#[derive(Debug, Args)]
pub(crate) struct NewCluster {
    /// How many servers decide: an odd number; 5 if not given
    #[arg(long, value_name = "NUMBER")]
    pub(crate) servers: Option<u16>,
    /// The game that is played, as its clients name it
    #[arg(long, value_name = "NAME")]
    pub(crate) game: Option<Text<MAX_GAME_BYTES>>,
    /// Its version, as its clients name it
    #[arg(long, value_name = "VERSION")]
    pub(crate) game_version: Option<Text<MAX_GAME_BYTES>>,
    /// The hosts on which the servers are reached, a server on each, and from the first again where there are more servers
    #[arg(
        long,
        value_name = "HOSTS",
        value_delimiter = ',',
        default_value = "127.0.0.1"
    )]
    pub(crate) hosts: Vec<String>,
    /// The UDP port for players of a host's first server, the next for its second; other servers are heard 100 above. 0 takes free
    /// ports of this machine
    #[arg(long, value_name = "PORT", default_value_t = synced_transport::DEFAULT_PORT)]
    pub(crate) base_port: u16,
    /// What the cluster is called in its certificates; random if not given
    #[arg(long, value_name = "NAME")]
    pub(crate) id: Option<ClusterName>,
    /// When a commit is safe: quorum-memory or quorum-disk
    #[arg(long, value_name = "WHEN", default_value = "quorum-memory")]
    pub(crate) durability: DurabilitySetting,
}

#[derive(Debug, Args)]
pub(crate) struct Up {
    #[command(flatten)]
    pub(crate) directory: Directory,
    #[command(flatten)]
    pub(crate) new_cluster: NewCluster,
    /// Start a server again that ended by itself
    #[arg(long)]
    pub(crate) restart: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Add {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Their numbers; the next two if not given, since an odd number must decide
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
    /// Where the other servers reach each of them; the next ports beside server 1 if not given
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "players"
    )]
    pub(crate) peer: Vec<HostPort>,
    /// Where players reach each of them
    #[arg(
        long,
        value_name = "ADDRESSES",
        value_delimiter = ',',
        requires = "peer"
    )]
    pub(crate) players: Vec<HostPort>,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Their numbers
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', required = true)]
    pub(crate) server: Vec<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct Transfer {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Who is to lead; the one that is furthest if not given
    #[arg(long, value_name = "NUMBER")]
    pub(crate) to: Option<BoundedInt<1, 65_535>>,
}

#[derive(Debug, Args)]
pub(crate) struct Drain {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Its number
    #[arg(long, value_name = "NUMBER", required = true)]
    pub(crate) server: BoundedInt<1, 65_535>,
}

#[derive(Debug, Args)]
pub(crate) struct Recover {
    #[command(flatten)]
    pub(crate) directory: Directory,
    /// Even if enough servers could lead as they are; they must never run with their former data again
    #[arg(long)]
    pub(crate) force: bool,
}
