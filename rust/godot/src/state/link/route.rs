//! How a client reaches its server, and what it has seen there.

use std::{collections::HashMap, path::PathBuf, time::Duration};

use synced_client::config::SessionConfig;
use synced_protocol::hlc::HlcTimestamp;
use synced_transport::{NetworkConditioner, ServerAddress, Trust, UdpHistory};

/// The arguments of a connection. They are kept, so that a room change can repeat them.
#[derive(Debug, Clone)]
pub(crate) struct Route {
    pub address: ServerAddress,
    pub trust: Trust,
    pub timeout: Duration,
    pub conditioner: Option<NetworkConditioner>,
    pub udp_history: UdpHistory,
    /// Its device key is the profile's, from which the server's is yet to be derived.
    pub config: SessionConfig,
    /// The paths of the mods that predict the server's decisions.
    pub mods: Vec<String>,
    /// The folder of the stored rooms, or `None` for a server that a game on this machine hosts.
    pub cache_dir: Option<PathBuf>,
}

/// Describes a server by the fingerprints that the client insists on, or else by all host names of
/// the address. Another server cannot be reached under the same description.
pub(crate) fn server_name(address: &ServerAddress, trust: &Trust) -> String {
    let trusted = match trust {
        Trust::Fingerprint(fingerprint) => Some(*fingerprint),
        _ => None,
    };
    let pins = address.fingerprint().into_iter().chain(trusted);
    let mut names: Vec<_> = pins.map(|pin| format!("pin {pin}")).collect();
    if names.is_empty() {
        let hosts = address.hosts().iter();
        names.extend(hosts.map(|host| format!("host {}", host.host().to_ascii_lowercase())));
    }
    names.sort_unstable();
    names.dedup();
    names.join(",")
}

/// The latest timestamp that this game has seen on each server. A later session is ordered after
/// it.
#[derive(Debug, Clone, Default)]
pub(crate) struct SeenTimes(HashMap<String, HlcTimestamp>);

impl SeenTimes {
    pub(crate) fn of(&self, route: &Route) -> HlcTimestamp {
        let seen = self.0.get(&server_name(&route.address, &route.trust));
        seen.copied().unwrap_or_default()
    }

    pub(in crate::state) fn record(&mut self, route: &Route, seen: HlcTimestamp) {
        let latest = self
            .0
            .entry(server_name(&route.address, &route.trust))
            .or_default();
        *latest = seen.max(*latest);
    }
}
