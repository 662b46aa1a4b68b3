//! A cluster with each server on a separate emulated host.

use std::path::Path;

use super::{HOSTS_MAX, Lan};
use crate::{
    Outcome,
    cluster::{ClusterOptions, SyncedCluster},
};

/// Server N runs on host N of the emulated network. Players run outside it and can reach every
/// host.
#[derive(Debug)]
pub struct LanCluster {
    /// The servers. They are dropped before the network.
    pub cluster: SyncedCluster,
    /// The network between the servers.
    pub lan: Lan,
}

impl LanCluster {
    /// Each server's port for players. Peers use a different port.
    pub const PORT: u16 = 4870;

    /// Creates a network and a cluster in it, starts all servers and waits for a leader.
    ///
    /// # Errors
    /// Fails if this machine cannot emulate a network, or the cluster does not start.
    pub fn start(folder: &Path, options: ClusterOptions) -> Outcome<Self> {
        let hosts = u8::try_from(options.count()).unwrap_or(HOSTS_MAX);
        let lan = Lan::new(hosts)?;
        let addresses = (1..=hosts).map(|host| lan.address(host).to_string());
        let options = options.on_hosts(addresses.collect(), Self::PORT);
        let mut cluster = SyncedCluster::create(folder, &options)?;
        for host in 1..=hosts {
            let server = u16::from(host);
            let command = lan.on(host, &cluster.serve(server));
            cluster.run_with(server, command)?;
        }
        cluster.leader()?;
        Ok(Self { cluster, lan })
    }
}
