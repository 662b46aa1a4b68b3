//! How a client reaches its server, and what it has seen there.

use std::{collections::HashMap, path::PathBuf, time::Duration};

use synced_client::config::SessionConfig;
use synced_protocol::hlc::HlcTimestamp;
use synced_transport::{
    CarrierPath, FirstContact, NetworkConditioner, ServerAddress, Trust, UdpHistory,
};

use crate::engine::profile::Profile;

/// The arguments of a connection. They are kept, so that a room change can repeat them.
#[derive(Debug, Clone)]
pub(crate) struct Route {
    pub address: ServerAddress,
    pub trust: Trust,
    /// Whether an invitation has chosen the server. Its fingerprint is then a stranger's word.
    pub is_foreign: bool,
    pub contact: FirstContact,
    pub timeout: Duration,
    pub conditioner: Option<NetworkConditioner>,
    pub udp_history: UdpHistory,
    /// Replaces the hosts of `address`.
    pub carrier: Option<CarrierPath>,
    pub config: SessionConfig,
    /// `None` for a player without an identity.
    pub profile: Option<Profile>,
    /// The paths of the mods that predict the server's decisions.
    pub mods: Vec<String>,
    /// The folder of the stored rooms, or `None` for a server that a game on this machine hosts.
    pub cache_dir: Option<PathBuf>,
    /// The size limit of the stored rooms.
    pub cache_bytes: usize,
}

impl Route {
    /// Whether the hello carries a secret that an impostor could use at the real server.
    pub(crate) fn has_secret(&self) -> bool {
        !self.config.token.0.is_empty()
            || !self.config.room.password().is_empty()
            || self.config.host_token.is_some()
    }

    /// Checks that the running session may send a secret, which `what` names.
    ///
    /// # Errors
    /// Returns a message if the server is not verified, or not the game's choice.
    pub(crate) fn check_secret(&self, what: &str) -> Result<(), String> {
        if self.is_foreign {
            return Err(format!(
                "{what} is not sent to {}, because an invitation has led there. If that is the \
                 game's own server, pass it as the option \"server_url\"",
                self.address
            ));
        }
        self.trust.verifies().then_some(()).ok_or_else(|| {
            format!(
                "{what} is not sent to {}, because that server is not verified. Connect with its \
                 whole invite URL",
                self.address
            )
        })
    }

    pub(crate) fn server_name(&self) -> Option<String> {
        server_name(&self.address, &self.trust, &self.contact)
    }
}

/// Describes a server by the fingerprints that the client insists on, or else by all host names of
/// the address. Another server cannot be reached under the same description, so an unverified
/// server has none until it has answered.
pub(crate) fn server_name(
    address: &ServerAddress,
    trust: &Trust,
    contact: &FirstContact,
) -> Option<String> {
    let trusted = match trust {
        Trust::Fingerprint(fingerprint) => Some(*fingerprint),
        Trust::FirstUse { .. } => Some(contact.fingerprint()?),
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
    Some(names.join(","))
}

/// The latest timestamp that this game has seen on each server. A later session is ordered after
/// it.
#[derive(Debug, Clone, Default)]
pub(crate) struct SeenTimes(HashMap<String, HlcTimestamp>);

impl SeenTimes {
    pub(crate) fn of(&self, route: &Route) -> HlcTimestamp {
        let seen = route.server_name().and_then(|name| self.0.get(&name));
        seen.copied().unwrap_or_default()
    }

    pub(in crate::state) fn record(&mut self, route: &Route, seen: HlcTimestamp) {
        if let Some(name) = route.server_name() {
            let latest = self.0.entry(name).or_default();
            *latest = seen.max(*latest);
        }
    }
}
