//! A cluster with each server on a host of its own.

use std::path::Path;

use super::{HOSTS_MAX, Lan};
use crate::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
};

/// Each server's port for players; peers use another one.
const PORT: u16 = 4870;

/// The cluster's server 1 is on host 1 of the network, and so on. Players are outside, and reach them all.
#[derive(Debug)]
pub struct LanCluster {
    /// The servers, which end before their network does.
    pub cluster: SyncedCluster,
    /// The network between them.
    pub lan: Lan,
}

impl LanCluster {
    /// Creates a network and a cluster in it, starts all servers and waits for a leader.
    ///
    /// # Errors
    /// When this machine cannot emulate a network, or the cluster does not start.
    pub fn start(folder: &Path, options: ClusterOptions) -> Outcome<Self> {
        let hosts = u8::try_from(options.count()).unwrap_or(HOSTS_MAX);
        let lan = Lan::new(hosts)?;
        let addresses = (1..=hosts).map(|host| lan.address(host).to_string());
        let options = options.on_hosts(addresses.collect(), PORT);
        let mut cluster = SyncedCluster::create(folder, &options)?;
        for host in 1..=hosts {
            let server = u16::from(host);
            let command = lan.on(host, &cluster.serve(server)?);
            cluster.run_with(server, command)?;
        }
        cluster.leader()?;
        Ok(Self { cluster, lan })
    }
}
